// SPDX-License-Identifier: BSD-3-Clause
// The package's public types.

/** Keeps named records, which hold secret keys. A name consists of a-z, 0-9, "." and "-". */
export interface Store {
  list(): Promise<string[]>;
  read(name: string): Promise<Uint8Array | undefined>;
  /** Replaces or removes records durably, each one atomically. After a crash, the first few may count alone. */
  write(changes: [name: string, data: Uint8Array | undefined][]): Promise<void>;
  /** Takes a lock among all users of the store, and returns its release. Returns undefined if it is taken. */
  tryLock(name: string): Promise<(() => Promise<void>) | undefined>;
}

export type FileMode = "fetch" | "ask";

export interface Options<Mode extends FileMode = "fetch"> {
  /** The user's relay as HOST[:PORT]. The store remembers it. */
  relay?: string;
  /** The relay's key, as `relayctl status` prints it. */
  key?: string;
  /** A relay for when the first one is gone. */
  secondRelay?: {relay: string; key: string};
  /** Allows other relays than the stored ones. Contacts and the other devices follow. */
  move?: boolean;
  /** Makes this store a further device of the user's identity, whose relays it takes over. */
  join?: Join;
  /** Is called if the store has no identity. Without a result, `open` makes a new identity. */
  restore?: () => Export | undefined | Promise<Export | undefined>;
  /** In a browser, the URL of blindrelay.wasm. Default: beside browser.js. */
  wasm?: string | URL;
  /** The application's id, such as "org.example.chat". */
  app?: string;
  /** A folder in Node, the name of an IndexedDB database in a browser, or your own store. */
  store?: string | Store;
  /** The contents of a file of tokens, for the first `open` of a store. See `addTokens`. */
  tokens?: string;
  /** Drops the messages of senders who are no contacts. */
  known?: boolean;
  /** With "ask", `receive` yields an offer for each file, and fetches none. Default: "fetch". */
  files?: Mode;
  /** Is called when the user's relays come or go, while a `receive` loop runs or waits. */
  onOnline?: (online: boolean) => void;
  /** Is called when this client has moved a queued or unsure message to a relay. */
  onSent?: (sent: Sent) => void;
  /**
   * The size of the largest file that is fetched unasked, in bytes. Default: 256 MiB. With your own `Store`, the
   * default for a stranger's file is 16 MiB.
   */
  limit?: number;
  /** Seconds for which a silent relay is tried. Default: 10. */
  timeout?: number;
  /** Takes sentences that the user should read, each with its reason code. */
  onNotice?: (text: string, reason: string) => void;
  /** Replaces the sentences of these reason codes. A sentence may name its code's fields in braces. */
  sentences?: Record<string, string>;
}

export interface Export {
  /** The encrypted identity, contacts and names. */
  data: string;
  /** Opens this export and the later ones. Only the first export has it, and one with `newCode`. */
  recoveryCode?: string;
}

export interface Join {
  /** The user's own card, from the first device. */
  card: string;
  /**
   * Takes the code for `addDevice` on the first device, and the number that `checkDevice` must return there.
   * `open` then waits for ten minutes at most.
   */
  onCode: (code: string, id: string, safetyNumber: string) => void;
  signal?: AbortSignal;
}

export interface Device {
  /** "first", or eight hex digits. */
  id: string;
  /** It is this device. */
  current: boolean;
}

export interface TransferOptions {
  signal?: AbortSignal;
  onProgress?: (done: number, total: number) => void;
}

export interface SendOptions extends TransferOptions {
  /** A random UUID. If you send a message again with its id, the recipient gets it once. */
  id?: string;
}

export interface QueueOptions extends SendOptions {
  /** Puts a text or bytes into the outbox if no relay takes them now. `receive` sends them later. */
  queue?: boolean;
}

export interface ReceiveOptions {
  /** Ends the loop. */
  signal?: AbortSignal;
  /** Fetches once, and ends after the messages that have come. */
  once?: boolean;
}

export interface Contact {
  name: string;
  card: string;
  identity: string;
  safetyNumber: string;
  blocked: boolean;
}

export interface Name {
  /** Such as "@alice", for users of the same relay. */
  name: string;
  /** For users of any relay. */
  address: string;
  until: Date;
}

export interface Sender {
  /** The identity key, which the letter proves. */
  identity: string;
  /** The contact's name. A stranger has none. */
  name?: string;
  /** The card for an answer. A stranger has one only if it has sent it. */
  card?: string;
  /** The @name that a stranger has proven. */
  provenName?: string;
}

export interface Sent {
  id: string;
  /** The contact's name. */
  to: string;
  state: "stored" | "unsure" | "refused" | "received" | "expired";
  /** When the relay deletes the letter. */
  until: Date;
}

/** A message that waits in the outbox. */
export type Queued = Omit<Sent, "state"> & {state: "queued"};

/** A file that waits at the relay. */
export interface Offer {
  id: string;
  from: Sender;
  name: string;
  /** What the sender claims, such as "image/jpeg", or "". */
  mediaType: string;
  size: number;
  /** When the relay deletes the file. */
  until: Date;
}

export type Content =
  | {type: "text"; text: string; bytes?: undefined; file?: undefined}
  | {type: "bytes"; bytes: Uint8Array & {buffer: ArrayBuffer}; text?: undefined; file?: undefined}
  | {type: "file"; file: File; mediaType?: string; text?: undefined; bytes?: undefined};
export type Message = Content & {id: string; from: Sender; time: Date};
export type Receipt = Sent & {type: "receipt"};
export type Offered = Offer & {type: "offer"; time: Date};
export type Received<Mode extends FileMode = "fetch"> = (Message | Receipt | (Mode extends "ask" ? Offered : never)) & {
  /** Removes it from the store now. The loop's next turn does that, too. */
  done(): Promise<void>;
};

export class BlindrelayError extends Error {
  override readonly name = "BlindrelayError";

  constructor(
    readonly code: "failed" | "invalid" | "unreachable" | "tokens" | "peer" | "stopped",
    message: string,
    /** The id of a message that the relay may have. `receive` goes on with it, so do not send it again. */
    readonly unsure?: string,
    /** The reason code of the cause, such as "MAILBOX_FULL". */
    readonly reason = "UNSPECIFIED",
    /** The fields of that code, such as `name`. */
    readonly details: Readonly<Record<string, unknown>> = {},
  ) {
    super(message);
  }
}
