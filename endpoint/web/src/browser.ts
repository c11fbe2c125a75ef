// SPDX-License-Identifier: BSD-3-Clause
// The package's entry for pages and workers.
import {Client} from "./client.js";
import {openDatabase} from "./database_store.js";
import type {Platform} from "./platform.js";
import {ownError} from "./events.js";
import type {FileMode, Options} from "./types.js";

export * from "./types.js";
export type {Client};

let compiled: WebAssembly.Module | undefined;

async function compile(url: string | URL = new URL("./blindrelay.wasm", import.meta.url)): Promise<WebAssembly.Module> {
  try {
    return await WebAssembly.compile(await (await fetch(url)).arrayBuffer());
  } catch (error) {
    throw ownError("failed", "NO_WASM", `cannot load ${String(url)} (${String(error)}): `
      + "give the file's URL as the option wasm, and check the page's content security policy");
  }
}

const LOCAL = ["localhost", "127.0.0.1", "[::1]"];
const takesPlain = new Set<string>();

/** Fetches from a relay. If page and relay are on this machine, tries plain HTTP first, which needs no certificate. */
async function fetchFromRelay(url: URL, init: RequestInit): Promise<Response> {
  const {host, hostname, port, pathname} = url, plain = url.href.replace("https:", "http:");
  if (pathname === "/v1/node" && port && LOCAL.includes(hostname) && LOCAL.includes(location.hostname)) {
    const answer = await fetch(plain, init).catch(() => undefined);
    if (answer) {
      takesPlain.add(host);
      return answer;
    }
    const secure = await fetch(url, init);
    takesPlain.delete(host);
    return secure;
  }
  return fetch(takesPlain.has(host) ? plain : url, init);
}

const platform: Omit<Platform, "module"> = {
  checksNames: true,
  store: (name, app) => openDatabase(name ?? `blindrelay ${app ?? ""}`.trim()),
  async request({url, method, headers, body, signal}, reader) {
    const answer = await fetchFromRelay(url, {
      method, headers, body: body as BodyInit | undefined, signal,
      credentials: "omit", redirect: "error", referrerPolicy: "no-referrer",
    }).catch(() => {
      throw new Error("no connection, an untrusted certificate, the page's security policy, or a release before 0.3");
    });
    reader.head(answer.status, answer.headers.get("blindrelay-entrance") ?? undefined);
    const parts = answer.body?.getReader();
    for (let part; (part = (await parts?.read())?.value);) reader.part(part);
  },
  random: out => void crypto.getRandomValues(out),
  file: (parts, name) => new File(parts as BlobPart[], name, {type: "application/octet-stream"}),
  watchNetwork(changed, signal) {
    for (const type of ["online", "offline"]) addEventListener(type, changed, {signal});
    addEventListener("visibilitychange", () => document.hidden || changed(), {signal});
  },
};

/** Opens a client. The first call for a store makes an identity, and needs the relay. */
export function open<Mode extends FileMode = "fetch">(options: Options<Mode> = {}): Promise<Client<Mode>> {
  return Client.open({...platform, module: async () => compiled ??= await compile(options.wasm)}, options);
}
