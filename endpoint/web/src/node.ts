// SPDX-License-Identifier: BSD-3-Clause
// The package's entry for Node.
import {createCipheriv, createDecipheriv, randomFillSync} from "node:crypto";
import {brotliDecompressSync} from "node:zlib";

import packed from "../blindrelay.wasm.br";
import {Client} from "./client.js";
import {openFolder} from "./folder_store.js";
import {pinnedHttps} from "./pinned_https.js";
import type {FileMode, Options} from "./types.js";

export * from "./types.js";
export type {Client};

const TAG_SIZE = 16;
let compiled: WebAssembly.Module | undefined;

function gcm(seals: boolean, key: Uint8Array, nonce: Uint8Array, aad: Uint8Array, data: Uint8Array): Uint8Array {
  if (seals) {
    const cipher = createCipheriv("aes-256-gcm", key, nonce).setAAD(aad);
    return Buffer.concat([cipher.update(data), cipher.final(), cipher.getAuthTag()]);
  }
  const cipher = createDecipheriv("aes-256-gcm", key, nonce).setAAD(aad).setAuthTag(data.subarray(-TAG_SIZE));
  return Buffer.concat([cipher.update(data.subarray(0, -TAG_SIZE)), cipher.final()]);
}

/** Compiles the copy within this file, because bundlers for Node leave other files behind. */
function compile(): Promise<WebAssembly.Module> {
  return WebAssembly.compile(brotliDecompressSync(Buffer.from(packed, "base64")));
}

/** Opens a client. The first call for a store makes an identity, and needs the relay. */
export function open<Mode extends FileMode = "fetch">(options: Options<Mode> = {}): Promise<Client<Mode>> {
  return Client.open({
    module: async () => compiled ??= await compile(),
    store: openFolder,
    request: pinnedHttps,
    random: out => void randomFillSync(out),
    gcm,
    file: (parts, name) => new File(parts as BlobPart[], name),
  }, options);
}
