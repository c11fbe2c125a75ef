// SPDX-License-Identifier: BSD-3-Clause
// Keeps arrived messages in the store until the application has handled them. A message is written in the turn
// that opens its letter, so it is durable before the relay deletes the letter and before its receipt leaves.
import {EventType, type Fields, toSent} from "./events.js";
import type {Files} from "./files.js";
import type {Platform} from "./platform.js";
import {type Records, UNCACHED} from "./records.js";
import type {Contact, Content, Received} from "./types.js";

const CARDS_MAX = 1024;

export type FindContact = (identity: string) => Promise<Contact | undefined>;

interface Entry extends Fields {
  type: EventType;
  written: number;
}

export class Inbox {
  /** Runs when a message is added. */
  onAdded = () => {};

  constructor(private readonly platform: Platform, private readonly records: Records) {}

  /** Takes an event, within a transaction. */
  add(type: EventType, fields: Fields, files: Files): void {
    if (type === EventType.Card) {
      this.records.setJson("cards", [...this.cards().set(fields.identity_key, fields.card)].slice(-CARDS_MAX));
    }
    if (![EventType.Text, EventType.Bytes, EventType.File, EventType.Receipt].includes(type)) return;
    if (fields.state === "received") this.confirm(fields.to, true);
    if (fields.kind === "card") return; // the application has not sent it
    const {first, end} = this.range();
    const card = this.cards().get(fields.identity_key);
    if (type === EventType.File) this.records.set(`${UNCACHED}${end}.file`, files.get(parseInt(fields.path))?.data);
    this.records.setJson(`${UNCACHED}${end}`, {written: Date.now() / 1000, ...fields, type, card});
    this.records.setJson("inbox", {first, end: end + 1});
    this.onAdded();
  }

  /** Returns the names of the contacts that have sent a receipt. */
  confirmed(): string[] {
    return this.records.getJson("confirmed", []);
  }

  confirm(name: string, has: boolean): void {
    const all = this.confirmed(), others = all.filter(one => one.toLowerCase() !== name.toLowerCase());
    if (has === (others.length === all.length)) this.records.setJson("confirmed", has ? [...all, name] : others);
  }

  /** Returns the oldest message. Only the holder of the lock "receive" may ask. */
  async first(find: FindContact): Promise<Received | undefined> {
    const {first, end} = await this.records.transact(() => this.range());
    if (first >= end) return undefined;
    const done = () => this.records.transact(() => this.remove(first));
    const data = await this.records.store.read(`${UNCACHED}${first}`);
    if (!data) return done().then(() => this.first(find)); // a crash has interrupted its removal
    const entry = JSON.parse(new TextDecoder().decode(data)) as Entry;
    if (entry.type === EventType.Receipt) return {type: "receipt", ...toSent(entry), done};
    const contact = await find(entry.identity_key);
    const from = {identity: entry.identity_key, name: contact?.name, card: contact?.card ?? entry.card};
    return {...await this.content(entry, first), id: entry.id, from, time: new Date(entry.written * 1000), done};
  }

  private async content(entry: Entry, number: number): Promise<Content> {
    if (entry.type === EventType.File) {
      const data = await this.records.store.read(`${UNCACHED}${number}.file`);
      if (!data) throw new Error(`the store lacks ${UNCACHED}${number}.file: remove the record ${UNCACHED}${number}`);
      return {type: "file", file: this.platform.file(data, entry.path.replace(/^\d+\//, ""))};
    }
    if (entry.text !== undefined) return {type: "text", text: entry.text};
    const bytes = Uint8Array.from(atob(entry.base64), character => character.charCodeAt(0));
    if (entry.type === EventType.Bytes) return {type: "bytes", bytes};
    return {type: "text", text: new TextDecoder().decode(bytes)};
  }

  private remove(number: number): void {
    const {first, end} = this.range();
    if (first !== number) return;
    this.records.set(`${UNCACHED}${number}`, undefined);
    this.records.set(`${UNCACHED}${number}.file`, undefined);
    this.records.setJson("inbox", {first: first + 1, end});
  }

  private range() {
    return this.records.getJson("inbox", {first: 0, end: 0});
  }

  /** Returns the cards that strangers have sent, by identity key. */
  private cards(): Map<string, string> {
    return new Map(this.records.getJson<[string, string][]>("cards", []));
  }
}
