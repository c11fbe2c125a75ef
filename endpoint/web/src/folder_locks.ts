// SPDX-License-Identifier: BSD-3-Clause
// Locks that end with their process, because Node has no flock. Each contender publishes a listening socket as
// NAME_ID, and then looks for those of others. Of two contenders, at least one sees the other and withdraws.
import {randomBytes} from "node:crypto";
import {once} from "node:events";
import fs from "node:fs";
import {rm} from "node:fs/promises";
import {connect, createServer} from "node:net";

import type {Store} from "./types.js";

const SPARE = "spare"; // the NAME of a socket that locks nothing

export const codeOf = (error: unknown) => (error as {code: string}).code;

/** Returns true if a process listens at the socket. Removes the socket of a dead one. */
async function isAlive(path: string): Promise<boolean> {
  const socket = connect(path);
  const failure = await once(socket, "connect").then(() => "", codeOf);
  socket.destroy();
  if (failure !== "ECONNREFUSED" && failure !== "ENOENT") return true;
  await rm(path, {force: true});
  return false;
}

class Contender {
  private readonly id = randomBytes(8).toString("hex");
  private readonly server = createServer(socket => socket.destroy()).unref();
  private readonly handle: number;
  private readonly base: string;
  private file = this.id;
  private count = 0;

  constructor(folder: string) {
    this.handle = fs.openSync(folder, "r");
    // A socket's path has to be short.
    this.base = process.platform === "linux" ? `/proc/self/fd/${this.handle}/` : `${folder}/`;
  }

  async contend(name: string): Promise<boolean> {
    const isNew = !this.server.listening;
    if (isNew) await once(this.server.listen({path: this.base + this.file, exclusive: true}), "listening");
    this.publish(name);
    for (const other of fs.readdirSync(this.base)) {
      if (isNew && other.startsWith(`${SPARE}_`)) await isAlive(this.base + other);
      if (other !== this.file && other.startsWith(`${name}_`) && await isAlive(this.base + other)) return false;
    }
    return true;
  }

  publish(name: string): void {
    // A rival that has found the last name gone is about to remove it, so no name comes twice.
    const file = `${name}_${this.id}${(this.count++).toString(36)}`;
    fs.renameSync(this.base + this.file, this.base + file);
    this.file = file;
  }

  close(): void {
    try {
      fs.unlinkSync(this.base + this.file);
    } catch {
      // The next contender removes a dead socket.
    }
    this.server.close();
    fs.closeSync(this.handle);
  }
}

export class FolderLocks {
  private keeps = false;
  private spare?: Contender;

  constructor(private readonly folder: string) {}

  /** Sets whether a released socket stays for the next lock. A new one costs more than the work under most locks. */
  keep(keeps: boolean): void {
    this.keeps = keeps;
    if (keeps) return;
    this.spare?.close();
    this.spare = undefined;
  }

  async tryLock(name: string): ReturnType<Store["tryLock"]> {
    const contender = this.spare ?? new Contender(this.folder);
    let holds = false;
    this.spare = undefined;
    try {
      holds = await contender.contend(name);
    } finally {
      if (!holds) contender.close();
    }
    return holds ? () => Promise.resolve(this.release(contender)) : undefined;
  }

  private release(contender: Contender): void {
    if (!this.keeps || this.spare) return contender.close();
    try {
      contender.publish(SPARE);
      this.spare = contender;
    } catch {
      contender.close();
    }
  }
}
