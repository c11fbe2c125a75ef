// SPDX-License-Identifier: BSD-3-Clause
// Calls the module's functions, and reads its memory.

export type Argument = number | bigint | string | Uint8Array | undefined;

const decoder = new TextDecoder();

export class Wasm {
  private memory: Uint8Array = new Uint8Array();

  constructor(private readonly exports: WebAssembly.Exports) {}

  /** Returns a view, which the next call may detach. */
  bytes(at: number, size?: number): Uint8Array<ArrayBuffer> {
    return new Uint8Array((this.exports.memory as WebAssembly.Memory).buffer, at >>> 0, size);
  }

  text(at: number): string {
    if (this.memory.length === 0) this.memory = this.bytes(0); // it has grown
    return at ? decoder.decode(this.memory.subarray(at >>> 0, this.memory.indexOf(0, at >>> 0))) : "";
  }

  /** Passes strings and arrays as pointers to copies, and undefined as NULL. */
  call(name: string, ...values: Argument[]): number {
    const copies: [number, number][] = [];
    const raw = values.map(value => {
      if (typeof value === "string") value = new TextEncoder().encode(value);
      if (typeof value !== "object") return value ?? 0;
      const at = this.call("malloc", value.length + 1);
      if (!at) throw new RangeError("there is no memory");
      this.bytes(at, value.length + 1).fill(0, -1).set(value);
      copies.push([at, value.length]);
      return at;
    });
    const result = (this.exports[name] as (...values: (number | bigint)[]) => number)(...raw);
    for (const [at, size] of copies) {
      this.bytes(at, size).fill(0);
      this.call("free", at);
    }
    return result;
  }
}
