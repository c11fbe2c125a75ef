// SPDX-License-Identifier: BSD-3-Clause
// The events and results of endpoint/client.h, and their public forms.
import {BlindrelayError, type Contact, type Name, type Offer, type Queued, type Sender, type Sent} from "./types.js";

export enum EventType {
  Notice = 1, Done = 3, Item, Text = 6, File, Receipt = 10, Progress = 15, Bytes = 21, Waking = 24, Device, Inbox = 29,
  FileOffer, Online = 32, Dequeued,
}

/** The fields of all events. endpoint_client(3) tells which event has which. */
export interface Fields {
  relays: {addresses: string[]; key: string}[];
  address: string;
  base64: string;
  blocked: boolean;
  bytes: number;
  card: string;
  code: number;
  contact: string;
  current: boolean;
  device: string;
  device_code?: string;
  done: number;
  export: string;
  file: string;
  id: string;
  identity_key: string;
  key: string;
  may_have_arrived?: boolean;
  media_type?: string;
  name: string;
  number: number;
  online: boolean;
  partial?: boolean;
  path: string;
  proven_name?: string;
  reason: string;
  recovery_code: string;
  result?: string;
  safety_number: string;
  state?: Sent["state"];
  text?: string;
  to: string;
  type: EventType;
  until: number;
  written: number;
}

/** The sentences that name this package's methods and options, by reason code. */
export const ADVICE: Record<string, string> = {
  BAD_CONTACT_ACTION: 'there is no action "{action}": use remove, block, unblock or a privacy setting',
  BAD_RELAY: "{what}: give relay addresses as HOST[:PORT]",
  NO_RELAY: "{what}: give the options relay and key",
  CONTACT_EXISTS: "{what}: the card's identity is already stored under that name; remove that contact to rename it",
  CONTACT_MOVED: "{what}, and this card names another place: only if {name} gave you the card, call replaceContact()",
  DEVICE_DISPLACED: '{what}: open with the option join, or call recover() or removeDevice("first")',
  DEVICE_UNLISTED: "{what}: open with the option join",
  FILE_UNKNOWN: "{what}: files() lists the ids",
  FIRST_DEVICE_AWAY: '{what}: fetch letters on that device, or call removeDevice("first")',
  IDENTITY_CHANGED: "{what}: compare the new card's safety number with {name}. If it matches, call replaceContact()",
  JOIN_UNFINISHED: "{what}: open with the option join",
  LETTER_EXPIRED: "{what}; see sent()",
  MAY_BE_STORED: "{cause}; the letter may have reached the relay, so retry with receive(), not with send()",
  NOT_FIRST_DEVICE: '{what}: use that device. If it is lost, call removeDevice("first")',
  QUEUE_NO_FILES: "a file cannot be queued: leave out the option queue",
  RESUMABLE: "{cause}",
  TOKEN_WANTED: "{what}: add some with addTokens()",
  UNKNOWN_CONTACT: "{what}: list your contacts with contacts()",
  UNKNOWN_DEVICE: "{what}: devices() lists the ids",
  UNKNOWN_RECIPIENT: "{what}: list your contacts with contacts(), or give a card, which begins with {scheme}",
};

/** Makes the error of a result of client.h. `fields` are those of the failure's events. */
export function failure(code: number, text: string, fields: Fields): BlindrelayError {
  const codes = ["failed", "invalid", "unreachable", "peer", "stopped"] as const;
  const word = code === 3 && fields.reason.startsWith("TOKEN_") ? "tokens" : codes[code - 1];
  return new BlindrelayError(word, text, fields.may_have_arrived ? fields.id : undefined, fields.reason, {...fields});
}

/** Makes an error whose cause is outside of the C client. */
export function ownError(code: BlindrelayError["code"], reason: string, message: string): BlindrelayError {
  return new BlindrelayError(code, message, undefined, reason);
}

export const CLOSED = ownError("stopped", "CLOSED", "the client is closed: open another one");

export function toSent({id, to, state = "stored", until}: Fields): Sent {
  return {id, to, state, until: new Date(until * 1000)};
}

export function toSentOrQueued(fields: Fields): Sent | Queued {
  return (fields.state ?? fields.result) === "queued" ? {...toSent(fields), state: "queued"} : toSent(fields);
}

export function toSender({identity_key, name, card, proven_name}: Fields): Sender {
  return {identity: identity_key, name, card, provenName: proven_name};
}

export function toOffer(fields: Fields): Offer {
  const {id, file, media_type = "", bytes, until} = fields;
  return {id, from: toSender(fields), name: file, mediaType: media_type, size: bytes, until: new Date(until * 1000)};
}

export function toName({name, address, until}: Fields): Name {
  return {name, address, until: new Date(until * 1000)};
}

export function toContact({name, contact, identity_key, safety_number, blocked}: Fields): Contact {
  return {name, card: contact, identity: identity_key, safetyNumber: safety_number, blocked};
}

/** Makes the error for an exception of a store. */
export function storageError(cause: unknown, message: string): BlindrelayError {
  const {code, name} = Object(cause) as {code?: string; name?: string}, kind = `${code} ${name}`;
  const isFull = /ENOSPC|EDQUOT|QuotaExceeded/.test(kind), isDenied = /EACCES|EPERM|EROFS/.test(kind);
  return ownError("failed", isFull ? "STORAGE_FULL" : isDenied ? "STORAGE_DENIED" : "STORAGE", message);
}
