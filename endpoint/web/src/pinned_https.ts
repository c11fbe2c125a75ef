// SPDX-License-Identifier: BSD-3-Clause
// HTTPS in Node. The certificate proves nothing: a request leaves only on a connection with the expected TLS key.
import {createHash} from "node:crypto";
import {Agent, request} from "node:https";
import type {TLSSocket} from "node:tls";

import type {HttpReader, HttpRequest} from "./platform.js";

const IDLE_MS = 20_000; // the relay closes a connection after 30 s
const keys = new WeakMap<TLSSocket, Buffer>();
const agents = new WeakMap<AbortSignal, Agent>();

function keyOf(socket: TLSSocket): Buffer {
  const key = keys.get(socket) ?? createHash("sha256")
    .update(socket.getPeerX509Certificate()!.publicKey.export({type: "spki", format: "der"})).digest();
  keys.set(socket, key);
  return key;
}

function agentOf(connection: AbortSignal): Agent {
  const agent = agents.get(connection) ?? new Agent({
    keepAlive: true, timeout: IDLE_MS, maxCachedSessions: 0,
    rejectUnauthorized: false, minVersion: "TLSv1.3", ALPNProtocols: ["http/1.1"],
  });
  connection.onabort = () => agent.destroy();
  agents.set(connection, agent);
  return agent;
}

export function pinnedHttps(
  {url, method, headers, body, tlsKey, signal, connection}: HttpRequest, reader: HttpReader,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const outgoing = request(url, {agent: agentOf(connection), method, headers}).on("error", reject);
    signal.addEventListener("abort", () => outgoing.destroy(new Error("aborted")));
    // Node holds the head back until end() is called.
    const send = (socket: TLSSocket) => {
      try {
        const shown = keyOf(socket);
        if (tlsKey && !shown.equals(tlsKey)) throw new Error("its TLS key has changed");
        outgoing.on("response", answer => {
          reader.head(answer.statusCode ?? 0, answer.headers["blindrelay-entrance"]?.toString(), shown);
          answer.on("data", (part: Buffer) => reader.part(part)).on("end", resolve).on("error", reject);
        });
        outgoing.end(body);
      } catch (error) {
        outgoing.destroy(error as Error);
      }
    };
    outgoing.on("socket", (socket: TLSSocket) => {
      if (keys.has(socket)) send(socket);
      else socket.once("secureConnect", () => send(socket));
    });
  });
}
