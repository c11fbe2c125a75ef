// SPDX-License-Identifier: BSD-3-Clause
// The files that are being sent or received, by the handles of wasm/memory_files.c.
import {type OwnStore, SPOOL, type Spool} from "./records.js";

export class Files {
  private readonly outgoing = new Map<number, Uint8Array>();
  private readonly incoming = new Map<number, {data: Uint8Array | Spool; size: number; written: number}>();
  private last = 0;

  constructor(private readonly store: OwnStore) {}

  /** Loads an outgoing file. `arrayBuffer` would hold it twice. */
  async add(file: Blob): Promise<number> {
    const data = new Uint8Array(file.size), reader = file.stream().getReader();
    for (let at = 0, part; (part = (await reader.read()).value); at += part.length) data.set(part, at);
    this.outgoing.set(++this.last, data);
    return this.last;
  }

  size(handle: number): number {
    return this.outgoing.get(handle)?.length ?? 0;
  }

  read(handle: number, offset: number, out: Uint8Array): boolean {
    const part = this.outgoing.get(handle)?.subarray(offset, offset + out.length);
    if (part?.length !== out.length) return false;
    out.set(part);
    return true;
  }

  /** Begins an incoming file. Returns -1 without memory. Throws if the store fails, as `write` does. */
  open(size: number): number {
    const spool = this.store[SPOOL]?.(size);
    try {
      this.incoming.set(++this.last, {data: spool ?? new Uint8Array(size), size, written: 0});
      return this.last;
    } catch {
      return -1;
    }
  }

  write(handle: number, offset: number, bytes: Uint8Array): boolean {
    const file = this.incoming.get(handle);
    if (file?.written !== offset || offset + bytes.length > file.size) return false;
    if (file.data instanceof Uint8Array) file.data.set(bytes, offset);
    else file.data.append(bytes);
    file.written += bytes.length;
    return true;
  }

  /** Hands an incoming file over. The caller closes its spool. */
  take(handle: number): Uint8Array | Spool | undefined {
    const data = this.incoming.get(handle)?.data;
    this.incoming.delete(handle);
    return data;
  }

  drop(handle: number): void {
    const data = this.take(handle);
    if (!(data instanceof Uint8Array)) data?.close();
    this.outgoing.delete(handle);
  }

  dropIncoming(): void {
    for (const handle of this.incoming.keys()) this.drop(handle);
  }
}
