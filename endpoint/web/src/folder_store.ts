// SPDX-License-Identifier: BSD-3-Clause
// A store in a folder, with a file for each record. Short operations are synchronous, because the thread pool
// costs more than they do.
import fs from "node:fs";
import {mkdir, readdir, readFile, rm, unlink} from "node:fs/promises";
import {join, resolve} from "node:path";
import {promisify} from "node:util";

import {ownError, storageError} from "./events.js";
import {FileSpool, LARGE, openFile} from "./folder_files.js";
import {codeOf, FolderLocks} from "./folder_locks.js";
import {BUSY, type Change, type OwnStore, READ_FILE, READ_NOW, REVISION, SPOOL, TAKEN_OVER} from "./records.js";

const SHORT = 1 << 18; // bytes
const flush = promisify(fs.fsync), writeLong = promisify(fs.writeFile);

async function sync(path: string, data?: Uint8Array): Promise<void> {
  const file = fs.openSync(path, data ? "w" : "r", 0o600);
  try {
    if (data && data.length > SHORT) await writeLong(file, data); // a blocked process would lose its locks
    else if (data) fs.writeFileSync(file, data);
    await flush(file);
  } catch (error) {
    if (data) fs.ftruncateSync(file); // a part of a large file would keep the disk full
    throw error;
  } finally {
    fs.closeSync(file);
  }
}

/** Writes in place. Truncating to 0 first would make ext4 flush the file. */
function overwrite(path: string, data: Uint8Array): void {
  const file = fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_CREAT, 0o600);
  try {
    fs.ftruncateSync(file, fs.writeSync(file, data));
  } finally {
    fs.closeSync(file);
  }
}

/** Replaces or removes a record. Only a rename touches the record: see folder_locks.ts. */
async function change(record: string, data: Change[1], draft: string): Promise<void> {
  try {
    if (data) {
      await (data instanceof FileSpool ? data.moveTo(draft) : sync(draft, data as Uint8Array));
      fs.renameSync(draft, record);
    } else if (fs.existsSync(record)) {
      fs.renameSync(record, draft);
      await unlink(draft);
    }
  } catch (error) {
    throw codeOf(error) === "ENOENT" ? TAKEN_OVER : error;
  }
}

function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== "ENOENT") throw error;
}

export async function openFolder(path: string | undefined): Promise<OwnStore> {
  if (!path) throw ownError("invalid", "BAD_ARGUMENT", "the option store is missing: name a folder for the keys");
  const folder = resolve(path, "records"), locks = resolve(path, "locks"), spools = resolve(path, "incoming");
  try {
    for (const one of [folder, locks]) await mkdir(one, {recursive: true, mode: 0o700});
  } catch (error) {
    throw storageError(error, `cannot make the store ${path} (${codeOf(error)}): name a writable folder`);
  }
  const sockets = new FolderLocks(locks);
  return {
    list: async () => (await readdir(folder)).filter(name => /^[a-z0-9.-]+$/.test(name)),
    async read(name) {
      try {
        const file = join(folder, name), isShort = name === REVISION || fs.statSync(file).size <= SHORT;
        return isShort ? fs.readFileSync(file) : await readFile(file);
      } catch (error) {
        return ignoreMissing(error);
      }
    },
    [READ_NOW](name) {
      try {
        return fs.statSync(join(folder, name), {throwIfNoEntry: false}) && fs.readFileSync(join(folder, name));
      } catch (error) {
        return ignoreMissing(error);
      }
    },
    [SPOOL]: size => size > LARGE ? new FileSpool(spools, size) : undefined,
    [READ_FILE]: (name, toFile) => openFile(join(folder, name), toFile).catch(ignoreMissing),
    async write(changes) {
      for (const [name, data] of changes) {
        if (name === REVISION) { // a late one only makes all clients read the store again
          overwrite(join(folder, name), data as Uint8Array);
          continue;
        }
        await change(join(folder, name), data, sockets.draft());
        await sync(folder);
      }
    },
    async tryLock(name) {
      const lock = await sockets.tryLock(name);
      // Only the holder of this lock makes spools, so these are left from a crash.
      if (lock && name === "receive") await rm(spools, {recursive: true, force: true}).catch(() => {});
      return lock;
    },
    [BUSY]: isBusy => sockets.keep(isBusy),
  };
}
