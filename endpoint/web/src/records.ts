// SPDX-License-Identifier: BSD-3-Clause
// Gives synchronous code the records of an asynchronous store. A transaction locks the store, works on a copy
// in memory, and writes its changes in their order. The record "revision" tells when that copy is outdated.
import {ownError} from "./events.js";
import type {Store} from "./types.js";
import {Queue, sleep} from "./waiting.js";

/** Begins the names of records that are not kept in memory. */
const UNCACHED = "message-";

/** Returns the name of the record with the file of a message in the inbox. */
export const fileRecord = (number: number) => `${UNCACHED}${number}.file`;

/** Only running clients compare this record, so it need not survive a power cut. */
export const REVISION = "revision";

/** Names the function that tells one of our own stores whether operations run, and so more transactions follow. */
export const BUSY = Symbol();
/** Names the synchronous read of one of our own stores. With it, the pages of the outbox need no copy in memory. */
export const READ_NOW = Symbol();
/** Names the function that begins a large file in one of our own stores. It leaves a small file to memory. */
export const SPOOL = Symbol();
/** Names the function that makes a File of a record without loading a large one. That File outlasts the record. */
export const READ_FILE = Symbol();
export interface OwnStore extends Store {
  [SPOOL]?: (size: number) => Spool | undefined;
  [READ_FILE]?: (name: string, toFile: (data: Uint8Array | Blob) => File) => Promise<File | undefined>;
  [READ_NOW]?: (name: string) => Uint8Array | undefined;
  [BUSY]?: (isBusy: boolean) => void;
  /** Takes only the spools that this store has made. */
  write(changes: Change[]): Promise<void>;
  tryLock(name: string): Promise<Lock | undefined>;
}

export type Change = [name: string, data: Uint8Array | Spool | undefined];

/** Collects a file outside of the program's memory, until a write makes it a record. */
export interface Spool {
  /** Copies the bytes. */
  append(bytes: Uint8Array): void;
  /** Frees all that has not become a record. */
  close(): void;
}

/** Releases a lock. Another tab or process takes it over if this one is frozen. */
export interface Lock {
  (): Promise<void>;
  lost?: AbortSignal;
  /** Returns false if the lock is lost, also before the signal has come. */
  holds?(): Promise<boolean>;
}

/** The failure of a write that has come too late. The store is as after a crash. */
export const TAKEN_OVER = ownError("stopped", "TAKEN_OVER",
  "another client has taken the store over while this one was frozen: try again, and give a message its former id");

export class Records {
  private readonly queue = new Queue();
  private readonly cache = new Map<string, Uint8Array>();
  private changes: Change[] = [];
  private revision?: string;
  private wanted?: string;
  private loaded?: {name: string; data?: Uint8Array};

  constructor(readonly store: OwnStore) {}

  get(name: string): Uint8Array | undefined {
    if (!this.isReadNow(name)) return name === this.loaded?.name ? this.loaded.data : this.cache.get(name);
    const change = this.changes.filter(([changed]) => changed === name).at(-1);
    return change ? change[1] as Uint8Array | undefined : this.store[READ_NOW]!(name);
  }

  private isReadNow(name: string): boolean {
    return READ_NOW in this.store && /^(sent|archive|reply-keys)-\d/.test(name);
  }

  /** Returns true if `get` cannot tell, because the record is not in memory. */
  lacks(name: string): boolean {
    if (!name.startsWith(UNCACHED) || name === this.loaded?.name) return false;
    this.wanted = name;
    return true;
  }

  /** Runs `read` until it lacks no record. A message never changes, so loading one needs no lock. */
  async withMessages<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      this.wanted = undefined;
      try {
        return await read().finally(() => this.loaded = undefined);
      } catch (error) {
        if (!this.wanted) throw error;
        this.loaded = {name: this.wanted, data: await this.store.read(this.wanted)};
      }
    }
  }

  /** Stores the file of a message before all other changes, so that no crash leaves the message without it. */
  setFile(number: number, data: Uint8Array | Spool | undefined): void {
    this.changes.unshift([fileRecord(number), data]);
  }

  set(name: string, data: Uint8Array | undefined): void {
    this.changes.push([name, data]);
    if (!data && name.startsWith(UNCACHED)) this.changes.push([`${name}.file`, undefined]);
    if (data && !name.startsWith(UNCACHED) && !this.isReadNow(name)) this.cache.set(name, data);
    else this.cache.delete(name);
  }

  getJson<T>(name: string, missing: T): T {
    const data = this.get(name);
    return data ? JSON.parse(new TextDecoder().decode(data)) as T : missing;
  }

  setJson(name: string, value: unknown): void {
    this.set(name, new TextEncoder().encode(JSON.stringify(value)));
  }

  /** Runs `work`, which alone may use the functions above. Resolves when its changes are durable. */
  transact<T>(work: () => T): Promise<T> {
    return this.queue.run(async () => {
      for (;;) {
        let lock;
        while (!(lock = await this.store.tryLock("records"))) await sleep(Math.random() * 20);
        try {
          await this.load();
          if (await lock.holds?.() ?? true) {
            const result = work();
            // A synchronous read may have seen the records of the next holder.
            if (READ_NOW in this.store && !await lock.holds!()) throw TAKEN_OVER;
            await this.save();
            return result;
          }
          this.revision = undefined;
        } catch (error) {
          this.revision = undefined;
          throw error;
        } finally {
          for (const [, data] of this.changes.splice(0)) if (data && "append" in data) data.close();
          await lock();
        }
      }
    });
  }

  private async load(): Promise<void> {
    const revision = new TextDecoder().decode(await this.store.read(REVISION));
    if (revision === this.revision) return;
    this.cache.clear();
    for (const name of await this.store.list()) {
      const data = name.startsWith(UNCACHED) || this.isReadNow(name) ? undefined : await this.store.read(name);
      if (data) this.cache.set(name, data);
    }
    this.revision = revision;
  }

  // The revision goes first, so that others also notice half of the changes.
  private async save(): Promise<void> {
    if (this.changes.length === 0) return;
    this.revision = `${Date.now()} ${Math.random()}`;
    await this.store.write([[REVISION, new TextEncoder().encode(this.revision)], ...this.changes]);
  }
}
