// SPDX-License-Identifier: BSD-3-Clause
// The client that applications use. docs/users/applications.md is its manual.
import {Downloads} from "./downloads.js";
import {Engine, type Settings} from "./engine.js";
import {ADVICE, CLOSED, type Fields, ownError, toContact, toName, toSent, toSentOrQueued} from "./events.js";
import type {Platform} from "./platform.js";
import {Receiver} from "./receiver.js";
import {Records} from "./records.js";
import type {
  BlindrelayError, Contact, Device, Export, FileMode, Join, Name, Offer, Options, Queued, QueueOptions, ReceiveOptions,
  Received, SendOptions, Sent, Store, TransferOptions,
} from "./types.js";
import {Queue} from "./waiting.js";

type Body = string | Uint8Array | ArrayBuffer | Blob;

const BR_LATER = 2;
const BR_QUEUE = 32;
const LETTER_MAX = 14_580;
const FILE_MAX = 2 ** 30;
const TOKENS_HEAD = "blindrelay-tokens 1";

function demand(holds: unknown, message: string, reason = "BAD_ARGUMENT"): asserts holds {
  if (!holds) throw ownError("invalid", reason, message);
}

/** Returns a name, card or setting for C, which would take a number for a pointer. */
function word(value: unknown, what: string): string {
  demand(typeof value === "string" && !value.includes("\0"), `${what} is missing or not a plain string: give one`);
  return value.trim();
}

/** Checks the content of a message, and copies what the caller could change. */
function checked(content: unknown): string | Uint8Array | Blob {
  if (content instanceof Blob) {
    demand(content.size <= FILE_MAX, "the file is larger than 1 GiB: send it in parts", "FILE_TOO_LARGE");
    return content;
  }
  const isText = typeof content === "string";
  demand(!isText || !content.includes("\0"), "the text has a NUL character: send it as bytes");
  const view = isText ? new TextEncoder().encode(content) : content instanceof ArrayBuffer ? new DataView(content)
    : content;
  demand(ArrayBuffer.isView(view), "the content has a wrong type: give a string, a Uint8Array or a File");
  demand(view.byteLength <= LETTER_MAX, "a letter holds 14,580 bytes at most: send a File", "LETTER_TOO_LONG");
  return isText ? content : new Uint8Array(view.buffer, view.byteOffset, view.byteLength).slice();
}

function settingsOf({app, files = "fetch", known, limit = 256 << 20, timeout = 10}: Options<FileMode>): Settings {
  demand(Number.isInteger(limit) && limit >= 0 && limit <= FILE_MAX, "the option limit is wrong: give 0 to 2 ** 30");
  demand(files === "fetch" || files === "ask", 'the option files is wrong: give "fetch" or "ask"');
  return {app, known, limit, timeout, inbox: true, introduce: true, "on-demand": true};
}

export class Client<Mode extends FileMode = "fetch"> {
  readonly #platform: Platform;
  readonly #downloads: Downloads;
  readonly #records: Records;
  readonly #engine: Engine;
  readonly #receiver: Receiver;
  readonly #onNotice: (text: string, reason: string) => void;
  readonly #sends = new Queue(1000); // the engine takes 1,024 operations
  readonly #uploads = new Map<string, Queue>(); // so that one file for each recipient is in memory
  #own!: Fields;
  #identity?: Uint8Array; // the record that #own was made from
  #displaced?: {error: BlindrelayError; identity: string}; // what `open` has found, and for which record
  #closed = false;
  #isNew = false;

  private constructor(platform: Platform, store: Store, options: Options<Mode>) {
    const sentences = Object.entries({...ADVICE, ...options.sentences})
      .map(([reason, sentence]) => [reason, word(sentence, `the sentence of ${reason}`)] as const);
    this.#platform = platform;
    this.#records = new Records(store);
    this.#onNotice = options.onNotice ?? (() => {});
    this.#engine = new Engine(platform, this.#records, settingsOf(options), Object.fromEntries(sentences));
    this.#engine.onDequeued = fields => options.onSent?.(toSent(fields));
    this.#downloads = new Downloads(this.#engine, this.#records, this.#onNotice, options.limit !== undefined);
    this.#receiver = new Receiver(platform, this.#engine, this.#records, this.#downloads, options);
  }

  /** @internal */
  static async open<Mode extends FileMode>(platform: Platform, options: Options<Mode>): Promise<Client<Mode>> {
    const app = options.app === undefined ? undefined : word(options.app, "the option app").toLowerCase();
    const store = typeof options.store === "object" ? options.store : await platform.store(options.store, app);
    const client = new Client(platform, store, {...options, app});
    await client.#engine.start();
    try {
      await client.#engine.turn(() => client.#migrate());
      const hasTokens = await client.#engine.turn(() => client.#records.get("tokens"));
      if (options.tokens !== undefined && !hasTokens) await client.addTokens(options.tokens);
      if (options.join) await client.#join(options.join);
      else await client.#restore(options);
      await client.#engine.turn(() => client.#setRelays(options.join ? {} : options));
      client.#engine.onTurn = () => client.#followCard();
      await client.#publish(!!options.join);
    } catch (error) {
      await client.close();
      throw error;
    }
    return client;
  }

  /** The user's contact card. Others need it to write. It changes when a device is removed. */
  get card(): string {
    return this.#own.contact;
  }

  /** The user's first relay, as options for another user's `open`. It changes with a move. */
  get relay(): {relay: string; key: string} {
    const [{addresses, key}] = this.#own.relays;
    return {relay: addresses.join(" "), key};
  }

  /**
   * True if the identity is new: at the first start, or because the store was cleared. That includes an identity
   * which a failed `open` has made.
   */
  get isNew(): boolean {
    return this.#isNew;
  }

  /** The number that contacts see for this card. People compare it in person or on the phone. */
  get safetyNumber(): string {
    return this.#own.safety_number;
  }

  /** Tells if a relay of the user answers. Only a `receive` loop finds that out. */
  get online(): boolean | undefined {
    return this.#receiver.online;
  }

  /**
   * Sends a letter to a contact's name, or to a card or an @name, which becomes a contact. Resolves when a relay
   * or the outbox has stored it. Texts and bytes for one contact leave in the order of the calls.
   */
  send(to: string, content: Body, options?: SendOptions & {queue?: false}): Promise<Sent>;
  send(to: string, content: Body, options: QueueOptions): Promise<Sent | Queued>;
  async send(to: string, content: Body, options: QueueOptions = {}): Promise<Sent | Queued> {
    const body = checked(content), flags = BR_LATER | (options.queue ? BR_QUEUE : 0);
    // Without a time-out, a message gets one try before it is queued.
    const settings = body instanceof Blob ? {"media-type": body.type} : options.queue ? {timeout: undefined} : {};
    const begin = {...options, settings: {...settings, "message-id": options.id}, onNotice: this.#onNotice};
    const wasClosed = this.#closed;
    to = word(to, "the recipient");
    const run = (name: string, ...values: (string | number | Uint8Array)[]) => this.#sends.run(async () => {
      if (options.queue ? wasClosed : this.#closed) throw CLOSED;
      if (this.#displaced) await this.#refuseDisplaced();
      return toSentOrQueued(await this.#engine.run(name, [to, ...values], begin));
    });
    if (typeof body === "string") return run("br_send_text", body, flags);
    if (!(body instanceof Blob)) return run(options.queue ? "br_queue_bytes" : "br_send_bytes", body, body.length);
    const uploads = this.#uploads.get(to) ?? new Queue();
    this.#uploads.set(to, uploads);
    return uploads.run(async () => {
      const handle = await this.#engine.files.add(body);
      return run("br_send_file", `${handle}/${(body as File).name || "file"}`, flags)
        .finally(() => this.#engine.files.drop(handle));
    });
  }

  /** Yields messages and receipts. Of all loops on one store, one runs and the others wait. */
  async *receive(options: ReceiveOptions = {}): AsyncGenerator<Received<Mode>, void> {
    if (this.#displaced) await this.#refuseDisplaced();
    yield* this.#receiver.receive(options) as AsyncGenerator<Received<Mode>, void>;
  }

  /** Makes this client's running loop try the relay now, and the files that the store has refused. */
  retry(): Promise<void> {
    this.#downloads.failures.clear();
    this.#receiver.retryFiles();
    return this.#receiver.retry();
  }

  /** Lists the files that wait at the relay. */
  files(): Promise<Offer[]> {
    return this.#downloads.list();
  }

  /** Streams a waiting file. Only the stream's end proves that the file is whole. */
  stream(id: string, options: TransferOptions = {}): ReadableStream<Uint8Array> {
    return this.#downloads.stream(word(id, "the id"), options);
  }

  /** Loads a waiting file into memory. It stays at the relay until `discard`. */
  async download(id: string, options: TransferOptions = {}): Promise<File> {
    const offer = (await this.files()).find(one => one.id === id), parts = [];
    const reader = this.stream(id, options).getReader();
    for (let part; (part = (await reader.read()).value);) parts.push(new Blob([part as BlobPart]));
    return this.#platform.file(parts, offer?.name ?? "file");
  }

  /** Gives a waiting file up. `receive` deletes it at the relay, and sends the receipt. */
  async discard(id: string): Promise<void> {
    await this.#engine.run("br_discard", [word(id, "the id")]);
  }

  /** Lists the sent messages with their states. */
  async sent(): Promise<Sent[]> {
    return (await this.#outbox()).filter(one => one.state !== "queued");
  }

  /** Lists the messages that wait for a relay. */
  async queued(): Promise<Queued[]> {
    return (await this.#outbox()).filter(one => one.state === "queued");
  }

  contacts(): Promise<Contact[]> {
    return this.#engine.turn(() => this.#engine.call("web_contacts").map(toContact));
  }

  addContact(name: string, card: string): Promise<void> {
    return this.#engine.turn(() => this.#change(name, "add", word(card, "the card")));
  }

  /** Gives a contact another card. Compare the safety number first. */
  replaceContact(name: string, card: string): Promise<void> {
    return this.#engine.turn(() => this.#change(name, "accept", word(card, "the card")));
  }

  /** Removes or blocks a contact, or changes its privacy setting. */
  changeContact(name: string, action: "remove" | "block" | "unblock" | "direct" | "relay" | "hidden"): Promise<void> {
    return this.#engine.turn(() => this.#change(name, action));
  }

  /** Takes a free or offered name. `receive` renews it. */
  async claimName(name: string): Promise<Name> {
    return toName(await this.#name("claim", name));
  }

  /** Offers a name to a contact or a card. It stays the user's until the other one claims it. */
  async giveName(name: string, to: string): Promise<void> {
    await this.#name("give", name, word(to, "the recipient"));
  }

  async releaseName(name: string): Promise<void> {
    await this.#name("release", name);
  }

  /** Stores the owner of a name as a contact. Only the first call asks a relay. */
  async findName(name: string): Promise<Contact> {
    const stored = (as: string) => this.#engine.turn(() => toContact(this.#engine.call("web_contact", as)[0]));
    const find = async () => stored((await this.#name("find", name)).contact);
    return word(name, "the name").startsWith("@") ? stored(name.trim()).catch(find) : find();
  }

  names(): Promise<Name[]> {
    return this.#engine.turn(() => this.#engine.call("web_names").map(toName));
  }

  devices(): Promise<Device[]> {
    return this.#devices("list");
  }

  /** Returns a code's safety number. Before `addDevice`, let the user compare it with that of the new device. */
  async checkDevice(code: string): Promise<string> {
    let number = "";
    await this.#engine.run("br_devices", ["check", word(code, "the code")], {
      onDevice: one => number = one.safety_number,
    });
    return number;
  }

  /** Gives the identity and the contacts to the device that shows this code. Take codes only from the user's own. */
  async addDevice(code: string): Promise<Device> {
    return (await this.#devices("add", word(code, "the code")))[0];
  }

  /** Removes a device, and replaces the keys and the card. With "first", this device takes that place. */
  async removeDevice(id: string): Promise<void> {
    await this.#devices("remove", word(id, "the id"));
    await this.#notePublished();
  }

  /** Removes all other devices. The recovery code outranks a stolen first device. */
  async recover(recoveryCode: string): Promise<void> {
    await this.#devices("recover", word(recoveryCode, "the recovery code"));
    await this.#notePublished();
  }

  /** Returns an encrypted copy of the account for the option `restore`. It holds no messages. */
  async export({newCode = false} = {}): Promise<Export> {
    const [item] = await this.#engine.turn(() => this.#engine.call("web_export", Number(newCode)));
    return {data: item.export, recoveryCode: item.recovery_code};
  }

  /** Stops fetching letters at the relays that the user has left. */
  async forgetRelays(): Promise<void> {
    await this.#engine.turn(() => this.#engine.call("br_forget_relays"));
  }

  /** Returns the `applicationServerKey` for a Web Push subscription. */
  async wakeKey(): Promise<string> {
    return (await this.#engine.run("br_wake_key", [])).key;
  }

  /** Gives the relays a push subscription, or removes it. A new one gets a test push, which `woken` confirms. */
  async wake(subscription: object | null): Promise<void> {
    demand(typeof subscription === "object", "the subscription is no object: give a PushSubscription, or null");
    const json = subscription ? JSON.stringify(subscription) : undefined;
    await this.#engine.run("br_wake", [json], {onNotice: this.#onNotice});
  }

  /** Takes the payload of each push. Call `receive` afterwards. */
  async woken(payload: string): Promise<void> {
    await this.#engine.run("br_woken", [word(payload, "the payload")]);
  }

  /** Stores the contents of a file from `relaycall token take`, for a relay that admits by token. */
  addTokens(text: string): Promise<void> {
    return this.#engine.turn(() => {
      const lines = (all: string) => all.split("\n").map(line => line.trim()).filter(line => line);
      const added = lines(word(text, "the text")), kept = lines(new TextDecoder().decode(this.#records.get("tokens")));
      demand(added[0] === TOKENS_HEAD, "this is not a token file: get one with relaycall token take", "BAD_TOKEN_FILE");
      this.#records.set("tokens", new TextEncoder().encode([...new Set([...added, ...kept]), ""].join("\n")));
    });
  }

  /** Ends all loops and unfinished transfers. Messages with the option `queue` go into the outbox. */
  close(): Promise<void> {
    this.#closed = true;
    this.#receiver.close();
    return this.#engine.close();
  }

  #outbox(): Promise<(Sent | Queued)[]> {
    return this.#engine.turn(() => this.#engine.call("web_outbox").map(toSentOrQueued));
  }

  #migrate(): void {
    if (this.#records.get("confirmed")) { // of release 0.3
      this.#engine.call("web_confirm", this.#records.getJson<string[]>("confirmed", []).join(" "));
      this.#records.set("confirmed", undefined);
    }
  }

  #setRelays({relay, key, secondRelay, move}: Options<Mode>): void {
    const published = this.#records.getJson<string>("published", ""), identity = this.#records.get("identity");
    const store = (number: number, given: Options, option: string) => this.#engine.call("br_relay", number,
      word(given.relay, `${option}relay`).replace(/^https:\/\/|\/$/gi, ""), word(given.key, `${option}key`));
    const before = published && this.#engine.call("web_card")[0].contact, text = this.#identityText();
    try {
      if (relay !== undefined || key !== undefined) store(0, {relay, key}, "the option ");
      if (secondRelay) store(1, secondRelay, "secondRelay.");
      [this.#own] = this.#engine.call("web_card");
      demand(move || !before || [before, published].includes(this.card),
        "the store has other relays or keys: leave them out, or set the option move",
        "RELAYS_DIFFER");
      if (this.#identityText() !== text) this.#records.setJson("chosen", this.card);
      if (!identity) this.#records.setJson("published", "");
      this.#isNew = this.#isUnused();
    } catch (error) {
      this.#records.set("identity", identity);
      throw error;
    }
  }

  /** Returns true if `open` has made the store's identity, and has never returned it. */
  #isUnused(): boolean {
    return this.#records.getJson<string | null>("published", null) === "";
  }

  /** Removes an unused identity, which would keep `restore` and `join` out. */
  #dropUnused(): void {
    if (!this.#isUnused()) return;
    for (const name of ["letters", "account", "chosen", "identity", "published"]) this.#records.set(name, undefined);
  }

  #followCard(): void {
    const identity = this.#records.get("identity");
    if (!identity || identity === this.#identity) return;
    this.#identity = identity;
    [this.#own] = this.#engine.call("web_card");
  }

  #identityText(): string {
    return new TextDecoder().decode(this.#records.get("identity"));
  }

  /**
   * Leaves prekeys at relays that lack this device's, because no letter can be written without them. After new keys,
   * the C client does that itself. Only a relay that the options have chosen must answer: other failures are repaired
   * with the client.
   */
  async #publish(hasJoined: boolean): Promise<void> {
    const [published, chosen] = await this.#engine.turn(() =>
      ["published", "chosen"].map(name => this.#records.getJson<string>(name, "")));
    if (published === this.card) return;
    const isChosen = chosen === this.card;
    try {
      if (!published || isChosen || hasJoined) await this.#engine.run("br_sync", []);
    } catch (thrown) {
      const error = thrown as BlindrelayError;
      if (error.reason === "DEVICE_DISPLACED") {
        this.#displaced = {error, identity: await this.#engine.turn(() => this.#identityText())};
      } else if (isChosen || !["unreachable", "tokens"].includes(error.code)) {
        throw error;
      }
      return queueMicrotask(() => this.#onNotice(error.message, error.reason));
    }
    await this.#notePublished();
  }

  #notePublished(): Promise<void> {
    return this.#engine.turn(() => this.#records.setJson("published", this.card));
  }

  /** Throws until a client of this store has taken the first place or joined, which both change the identity. */
  #refuseDisplaced(): Promise<void> {
    return this.#engine.turn(() => {
      if (this.#displaced?.identity === this.#identityText()) throw this.#displaced.error;
      this.#displaced = undefined;
    });
  }

  async #restore({restore}: Options<Mode>): Promise<void> {
    if (await this.#engine.turn(() => this.#records.get("identity") && !this.#isUnused())) return;
    const saved = await restore?.();
    if (!saved) return;
    await this.#engine.turn(() => {
      this.#dropUnused();
      this.#engine.call("br_import", word(saved.data, "data"), word(saved.recoveryCode, "recoveryCode"));
    });
  }

  async #join({card, onCode, signal}: Join): Promise<void> {
    demand(typeof onCode === "function", "join.onCode is missing: give a function that shows the code");
    await this.#engine.turn(() => this.#dropUnused());
    await this.#engine.run("br_devices", ["join", word(card, "join.card")], {
      signal, onNotice: this.#onNotice,
      onDevice: one => one.device_code && onCode(one.device_code, one.device, one.safety_number),
    });
  }

  async #devices(action: string, argument?: string): Promise<Device[]> {
    const devices: Device[] = [];
    await this.#engine.run("br_devices", [action, argument], {
      onNotice: this.#onNotice, onDevice: ({device, current}) => devices.push({id: device, current}),
    });
    return devices;
  }

  #name(action: string, name: string, to?: string) {
    return this.#engine.run("br_name", [action, word(name, "the name"), to], {onNotice: this.#onNotice});
  }

  #change(name: string, action: string, card?: string): void {
    this.#engine.call("br_contact_change", word(name, "the name"), word(action, "the action"), card);
  }
}
