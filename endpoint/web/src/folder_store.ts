// SPDX-License-Identifier: BSD-3-Clause
// A store in a folder, with a file for each record. Short operations are synchronous, because the thread pool
// costs more than they do.
import {randomBytes} from "node:crypto";
import {once} from "node:events";
import fs from "node:fs";
import {mkdir, readdir, readFile, rm} from "node:fs/promises";
import {connect, createServer} from "node:net";
import {join, resolve} from "node:path";
import {promisify} from "node:util";

import {ownError, storageError} from "./events.js";
import {REVISION} from "./records.js";
import type {Store} from "./types.js";

const codeOf = (error: unknown) => (error as {code: string}).code;
const flush = promisify(fs.fsync);

async function sync(path: string, data?: Uint8Array): Promise<void> {
  const file = fs.openSync(path, data ? "w" : "r", 0o600);
  try {
    if (data) fs.writeFileSync(file, data);
    await flush(file);
  } finally {
    fs.closeSync(file);
  }
}

/** Writes in place. Truncating to 0 first would make ext4 flush the file. */
function overwrite(path: string, data: Uint8Array): void {
  const flag = (fs.constants.O_WRONLY | fs.constants.O_CREAT) as unknown as string;
  fs.writeFileSync(path, data, {flag, mode: 0o600});
  fs.truncateSync(path, data.length);
}

/** Returns true if a process listens at the socket. Removes the socket of a dead one. */
async function isAlive(path: string): Promise<boolean> {
  const socket = connect(path);
  const failure = await once(socket, "connect").then(() => "", codeOf);
  socket.destroy();
  if (failure !== "ECONNREFUSED" && failure !== "ENOENT") return true;
  await rm(path, {force: true});
  return false;
}

/**
 * Takes a lock that ends with its process, because Node has no flock. Each contender publishes a listening socket
 * and then looks for those of others. Of two contenders, at least one sees the other and withdraws.
 */
async function tryLock(folder: string, name: string): ReturnType<Store["tryLock"]> {
  const handle = fs.openSync(folder, "r"), id = randomBytes(8).toString("hex"), own = `${name}_${id}`;
  const base = process.platform === "linux" ? `/proc/self/fd/${handle}` : folder; // a socket's path is short
  const server = createServer(socket => socket.destroy()).unref();
  const release = () => {
    if (fs.existsSync(join(base, own))) fs.unlinkSync(join(base, own));
    server.close();
    fs.closeSync(handle);
    return Promise.resolve();
  };
  let holds = false;
  try {
    await once(server.listen({path: join(base, id), exclusive: true}), "listening");
    fs.renameSync(join(base, id), join(base, own));
    for (const other of fs.readdirSync(base)) {
      if (other !== own && other.startsWith(`${name}_`) && await isAlive(join(base, other))) return undefined;
    }
    holds = true;
    return release;
  } finally {
    if (!holds) await release();
  }
}

export async function openFolder(path: string | undefined): Promise<Store> {
  if (!path) throw ownError("invalid", "BAD_ARGUMENT", "the option store is missing: name a folder for the keys");
  const folder = resolve(path, "records"), locks = resolve(path, "locks"), part = join(folder, "_new");
  try {
    for (const one of [folder, locks]) await mkdir(one, {recursive: true, mode: 0o700});
  } catch (error) {
    throw storageError(error, `cannot make the store ${path} (${codeOf(error)}): name a writable folder`);
  }
  return {
    list: async () => (await readdir(folder)).filter(name => /^[a-z0-9.-]+$/.test(name)),
    async read(name) {
      try {
        return name === REVISION ? fs.readFileSync(join(folder, name)) : await readFile(join(folder, name));
      } catch (error) {
        if (codeOf(error) !== "ENOENT") throw error;
        return undefined;
      }
    },
    async write(changes) {
      for (const [name, data] of changes) {
        if (name === REVISION) {
          overwrite(join(folder, name), data!);
          continue;
        }
        if (data) await sync(part, data);
        if (data) fs.renameSync(part, join(folder, name));
        else await rm(join(folder, name), {force: true});
        await sync(folder);
      }
    },
    tryLock: name => tryLock(locks, name),
  };
}
