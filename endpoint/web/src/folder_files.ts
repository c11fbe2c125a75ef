// SPDX-License-Identifier: BSD-3-Clause
// Moves large files into and out of a store's folder without holding them in memory.
import {randomUUID} from "node:crypto";
import fs from "node:fs";
import {join} from "node:path";
import {promisify} from "node:util";

import type {Spool} from "./records.js";

/** A file of up to this size passes through memory. */
export const LARGE = 1 << 20;
const RESERVE = 4 << 20; // of the disk, so that a download does not stop the client's other writes
const DESCRIPTORS = process.platform === "linux" ? "/proc/self/fd" : "/dev/fd";

export class FileSpool implements Spool {
  private readonly path: string;
  private readonly descriptor: number;

  constructor(folder: string, size: number) {
    fs.mkdirSync(folder, {recursive: true, mode: 0o700});
    const {bavail, blocks, bsize} = fs.statfsSync(folder); // an unlimited file system has no blocks
    if (blocks > 0 && bavail * bsize < size + RESERVE) throw Object.assign(new Error("no space"), {code: "ENOSPC"});
    this.path = join(folder, randomUUID());
    this.descriptor = fs.openSync(this.path, "wx", 0o600);
  }

  append(bytes: Uint8Array): void {
    fs.writeFileSync(this.descriptor, bytes);
  }

  async moveTo(path: string): Promise<void> {
    await promisify(fs.fsync)(this.descriptor);
    fs.renameSync(this.path, path);
  }

  close(): void {
    fs.close(this.descriptor, () => {});
    fs.rm(this.path, {force: true}, () => {});
  }
}

/** Keeps a file readable after its record is removed, until the garbage collector frees this object. */
interface Source {
  descriptor: number;
}

const closer = new FinalizationRegistry<number>(descriptor => fs.close(descriptor, () => {}));
const sources = new WeakMap<ReadableStream, Source>();
// postMessage calls this method. Node aborts if another thread reads a Blob that a file backs.
const CLONE = Object.getOwnPropertySymbols(File.prototype).find(one => one.description === "messaging_clone_symbol")!;

function load({descriptor}: Source, offset: number, size: number): Uint8Array<ArrayBuffer> {
  const data = new Uint8Array(size);
  if (fs.readSync(descriptor, data, {position: offset}) < size) throw new Error("the stored file has become shorter");
  return data;
}

/** Makes a Blob, its slices and its streams keep their source open. A clone gets a copy in memory. */
function bind<T extends Blob>(
  blob: T, source: Source, offset: number, toCopy: (data: Uint8Array<ArrayBuffer>) => Blob,
): T {
  const slice = (start = 0, end?: number, type?: string) => {
    const part = Blob.prototype.slice.call(blob, start, end, type);
    const skipped = blob.size - Blob.prototype.slice.call(blob, start).size;
    return bind(part, source, offset + skipped, data => new Blob([data], {type}));
  };
  const stream = () => {
    const parts = Blob.prototype.stream.call(blob);
    sources.set(parts, source);
    return parts;
  };
  const clone = () => (toCopy(load(source, offset, blob.size)) as unknown as Record<symbol, () => unknown>)[CLONE]();
  return Object.defineProperties(blob, {slice: {value: slice}, stream: {value: stream}, [CLONE]: {value: clone}});
}

/** Returns a File that reads a large file from the disk on demand. */
export async function openFile(path: string, toFile: (data: Uint8Array | Blob) => File): Promise<File> {
  if (fs.statSync(path).size <= LARGE) return toFile(fs.readFileSync(path));
  const source = {descriptor: fs.openSync(path, "r")};
  closer.register(source, source.descriptor);
  return bind(toFile(await fs.openAsBlob(`${DESCRIPTORS}/${source.descriptor}`)), source, 0, toFile);
}
