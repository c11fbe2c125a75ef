// SPDX-License-Identifier: BSD-3-Clause
// Locks that end with their process, because Node has no flock. Each contender publishes a listening socket as
// NAME_ID.N, and then looks for those of others. Of two contenders, at least one sees the other and withdraws.
//
// A contender evicts a rival that accepts no connection for 3 s. That rival may resume between any two system calls,
// so no check can keep it from writing. Instead, each change of a record is a rename from or into the holder's folder
// drafts_ID. The eviction removes that folder before the socket, and the kernel then refuses each late rename.
import {randomBytes} from "node:crypto";
import {once} from "node:events";
import fs from "node:fs";
import {connect, createServer} from "node:net";

import {type Lock, TAKEN_OVER} from "./records.js";
import {sleep} from "./waiting.js";

const SPARE = "spare"; // the NAME of a socket that locks nothing
const DRAFTS = "drafts_";
const PATIENCE_STEPS = 6; // a contender counts steps instead of time, because it may be stopped itself
const STEP_MS = 500;

export const codeOf = (error: unknown) => (error as {code: string}).code;

/** Returns the ID of a socket. */
const idOf = (file: string) => /_(\w+)\./.exec(file)?.[1];

/** Finds the state of a socket's process. Without `waits`, a stopped one counts as alive. */
async function probe(path: string, waits: boolean): Promise<"alive" | "silent" | "gone"> {
  const socket = connect(path), answer = new AbortController();
  try {
    const failure = await once(socket, "connect").then(() => "", codeOf);
    if (failure === "ENOENT") return "gone";
    if (failure === "ECONNREFUSED") return "silent";
    if (!waits || (failure && failure !== "EAGAIN")) return "alive"; // EAGAIN: its backlog is full
    if (!failure) socket.on("error", () => {}).on("close", () => answer.abort("closed"));
    for (let i = 0; i < PATIENCE_STEPS && !answer.signal.aborted; i++) await sleep(STEP_MS, answer.signal);
    return !fs.existsSync(path) ? "gone" : answer.signal.aborted ? "alive" : "silent";
  } finally {
    socket.destroy();
  }
}

class Contender {
  readonly lost = new AbortController();
  private readonly id = randomBytes(8).toString("hex");
  private readonly server = createServer(socket => {
    socket.destroy();
    this.holds();
  }).unref();
  private readonly handle: number;
  private readonly base: string;
  private file = this.id;
  private count = 0;
  private failure?: Error; // of making the drafts' folder

  constructor(private readonly folder: string) {
    this.handle = fs.openSync(folder, "r");
    // A socket's path has to be short.
    this.base = process.platform === "linux" ? `/proc/self/fd/${this.handle}/` : `${folder}/`;
  }

  async contend(name: string): Promise<boolean> {
    const isNew = !this.server.listening;
    if (isNew) await once(this.server.listen({path: this.base + this.file, exclusive: true}), "listening");
    if (name === "records") this.makeDrafts(); // first, or it could undo an eviction
    this.publish(name);
    const files = fs.readdirSync(this.base);
    for (const other of files.filter(file => !file.includes(this.id))) {
      if (other.startsWith(`${name}_`) && !await this.evict(other, true)) return false;
      if (isNew && other.startsWith(`${SPARE}_`)) await this.evict(other, false);
      if (isNew && other.startsWith(DRAFTS)) { // a copy of the store has the drafts, but no sockets
        const id = other.slice(DRAFTS.length);
        if (!files.some(file => file !== other && file.includes(id))) this.removeDrafts(id);
      }
    }
    return true;
  }

  holds(): boolean {
    if (!fs.existsSync(this.base + this.file)) this.lost.abort();
    return !this.lost.signal.aborted;
  }

  draft(): string {
    if (!this.holds()) throw TAKEN_OVER;
    if (this.failure) throw this.failure;
    return `${this.folder}/${DRAFTS}${this.id}/record`;
  }

  publish(name: string): void {
    // A rival that has found the last name gone is about to remove it, so no name comes twice.
    const file = `${name}_${this.id}.${(this.count++).toString(36)}`;
    fs.renameSync(this.base + this.file, this.base + file);
    this.file = file;
  }

  close(): void {
    try {
      this.removeDrafts(this.id);
      fs.unlinkSync(this.base + this.file);
    } catch {
      // The next contender removes a dead socket.
    }
    this.server.close();
    fs.closeSync(this.handle);
  }

  /** Removes the socket of a silent process. Returns false if the socket stays. */
  private async evict(file: string, waits: boolean): Promise<boolean> {
    const state = await probe(this.base + file, waits), id = idOf(file);
    if (state !== "silent") return state === "gone";
    if (id && !this.removeDrafts(id)) return false;
    fs.rmSync(this.base + file, {force: true});
    return true;
  }

  private makeDrafts(): void {
    this.failure = undefined;
    try {
      fs.mkdirSync(this.base + DRAFTS + this.id, {recursive: true, mode: 0o700});
    } catch (error) {
      this.failure = error as Error; // a full disk can still be read
    }
  }

  /** Returns false if the owner has just written a draft. */
  private removeDrafts(id: string): boolean {
    const drafts = this.base + DRAFTS + id;
    try {
      if (fs.existsSync(`${drafts}/record`)) fs.rmSync(`${drafts}/record`, {force: true});
      fs.rmdirSync(drafts);
    } catch (error) {
      if (codeOf(error) === "ENOTEMPTY") return false;
      if (codeOf(error) !== "ENOENT") throw error;
    }
    return true;
  }
}

export class FolderLocks {
  private keeps = false;
  private spare?: Contender;
  private writer?: Contender;
  private readonly holders = new Set<Contender>();

  constructor(private readonly folder: string) {}

  /** Sets whether a released socket stays for the next lock. A new one costs more than the work under most locks. */
  keep(keeps: boolean): void {
    this.keeps = keeps;
    if (keeps) return;
    this.spare?.close();
    this.spare = undefined;
  }

  /** Returns the path through which the holder of "records" moves records. After an eviction, it gives ENOENT. */
  draft(): string {
    return this.writer!.draft();
  }

  async tryLock(name: string): Promise<Lock | undefined> {
    for (const holder of this.holders) holder.holds(); // signals a loss before the next transaction
    const contender = this.spare ?? new Contender(this.folder);
    let holds = false;
    this.spare = undefined;
    try {
      holds = await contender.contend(name);
    } finally {
      if (!holds) contender.close();
    }
    if (!holds) return undefined;
    if (name === "records") this.writer = contender;
    this.holders.add(contender);
    return Object.assign(() => Promise.resolve(this.release(contender)),
      {lost: contender.lost.signal, holds: () => Promise.resolve(contender.holds())});
  }

  private release(contender: Contender): void {
    this.holders.delete(contender);
    if (!this.keeps || this.spare) return contender.close();
    try {
      contender.publish(SPARE);
      this.spare = contender;
    } catch {
      contender.close();
    }
  }
}
