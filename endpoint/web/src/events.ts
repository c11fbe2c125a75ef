// SPDX-License-Identifier: BSD-3-Clause
// The events and results of endpoint/client.h, and their public forms.
import {BlindrelayError, type Contact, type Name, type Sent} from "./types.js";

export enum EventType {
  Notice = 1, Done = 3, Item, Text = 6, File, Receipt = 10, Progress = 15, Bytes = 21, Card, Waking = 24, Device,
}

/** The fields of all events. endpoint_client(3) tells which event has which. */
export interface Fields {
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
  id: string;
  identity_key: string;
  key: string;
  kind: string;
  may_have_arrived?: boolean;
  name: string;
  partial?: boolean;
  path: string;
  safety_number: string;
  state?: Sent["state"];
  text?: string;
  to: string;
  until: number;
  written?: number;
}

const ADVICE: [RegExp, string][] = [
  [/run relaycall listen, answer or mail/, "go online"],
  [/; run the same command again to resume/, ""],
  [/(get tokens with )?relaycall token, and (add )?--tokens FILE|add --tokens FILE/, "add some"],
  [/relaycall contacts accept \S+ CARD/, "replaceContact()"],
  [/relaycall contacts remove \S+/, "changeContact()"],
  [/relaycall contacts\b/, "contacts()"],
  [/relaycall mail\b/, "receive()"],
  [/relaycall sent\b/, "sent()"],
  [/; `relaycall id` prints one/, ": copy it again"],
  [/ \(relaycall send --later\)/, ""],
  [/--(limit|known)/, "the option $1"],
  [/number 0 or 1, and up to four /, ""],
  [/ without a card: endpoint_client.*/, ": use remove, block, unblock or a privacy setting"],
  [/identity is already stored under that name/, "$&; remove that contact first to rename it"],
  [/call br_relay first/, "give the options relay and key"],
  [/run relaycall devices remove first/, 'call removeDevice("first")'],
  [/(run|use) relaycall devices join( with your card| again, or remove identity)?/, "open with the option join"],
  [/relaycall devices\b/, "devices()"],
  [/a new file with --identity/, "another store"],
  [/run relaycall name claim/, "claim"],
];

/** Replaces advice for users of relaycall. */
export function reword(text: string): string {
  return ADVICE.reduce((result, [pattern, advice]) => result.replace(pattern, advice), text);
}

export function failure(code: number, text: string, outcome?: Fields): BlindrelayError {
  const codes = ["failed", "invalid", "unreachable", "peer", "stopped"] as const;
  const word = code === 3 && / (requires|refuses) a token/.test(text) ? "tokens" : codes[code - 1];
  return new BlindrelayError(word, reword(text), outcome?.may_have_arrived ? outcome.id : undefined);
}

export function toSent({id, to, state = "stored", until}: Fields): Sent {
  return {id, to, state, until: new Date(until * 1000)};
}

export function toName({name, address, until}: Fields): Name {
  return {name, address, until: new Date(until * 1000)};
}

export function toContact({name, contact, identity_key, safety_number, blocked}: Fields): Contact {
  return {name, card: contact, identity: identity_key, safetyNumber: safety_number, blocked};
}
