// SPDX-License-Identifier: BSD-3-Clause
// What differs between browsers and Node.
import type {Store} from "./types.js";

export interface HttpRequest {
  method: string;
  url: URL;
  headers: Record<string, string>;
  body?: Uint8Array;
  /** The SHA-256 of the only TLS key to accept. */
  tlsKey?: Uint8Array;
  signal: AbortSignal;
  /** Only requests with the same signal may share a socket, and its abort closes that. A browser cannot follow this. */
  connection: AbortSignal;
}

/** Takes an answer as it comes. */
export interface HttpReader {
  head(status: number, entrance?: string, tlsKey?: Uint8Array): void;
  part(data: Uint8Array): void;
}

export interface Platform {
  /** Tells if a relay needs a certificate for its host name. */
  checksNames?: boolean;
  module(): Promise<WebAssembly.Module>;
  store(name: string | undefined, app: string | undefined): Promise<Store>;
  /** Resolves when the reader has the whole answer. */
  request(request: HttpRequest, reader: HttpReader): Promise<void>;
  random(out: Uint8Array<ArrayBuffer>): void;
  /** Seals or opens with AES-256-GCM. Throws if the tag is wrong. Without it, the module uses its own. */
  gcm?(seals: boolean, key: Uint8Array, nonce: Uint8Array, aad: Uint8Array, data: Uint8Array): Uint8Array;
  file(parts: (Uint8Array | Blob)[], name: string): File;
  /** Calls `changed` when the network may have changed, until the signal comes. */
  watchNetwork?(changed: () => void, signal: AbortSignal): void;
}
