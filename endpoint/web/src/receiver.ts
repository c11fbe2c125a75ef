// SPDX-License-Identifier: BSD-3-Clause
// Client.receive: runs br_receive, and hands out the engine's inbox.
import {Engine} from "./engine.js";
import {EventType, type Fields, toSent} from "./events.js";
import type {Platform} from "./platform.js";
import {fileRecord, type Records} from "./records.js";
import type {Content, ReceiveOptions, Received} from "./types.js";
import {sleep} from "./waiting.js";

export class Receiver {
  private readonly loops = new Set<AbortController>();

  constructor(
    private readonly platform: Platform,
    private readonly engine: Engine,
    private readonly records: Records,
    private readonly onNotice: (text: string, reason: string) => void,
  ) {}

  close(): void {
    for (const loop of this.loops) loop.abort();
  }

  async *receive({once, signal}: ReceiveOptions): AsyncGenerator<Received, void> {
    const loop = new AbortController(), stop = () => loop.abort();
    let release, fetching, ended = false;
    this.loops.add(loop);
    signal?.addEventListener("abort", stop);
    try {
      if (signal?.aborted) return;
      while (!(release = await this.records.store.tryLock("receive"))) {
        if (once || loop.signal.aborted) return;
        await sleep(500 + Math.random() * 500, loop.signal);
      }
      fetching = this.engine.run("br_receive", [], {
        signal: loop.signal, onNotice: this.onNotice, endless: !once, settings: {dir: "memory", once: String(!!once)},
      });
      void fetching.catch(() => {}).then(() => {
        ended = true;
        this.engine.onInbox();
      });
      while (!loop.signal.aborted) {
        const woken = new Promise<void>(resolve => this.engine.onInbox = resolve), last = ended;
        const message = await this.first();
        if (loop.signal.aborted) return; // the message stays for the next loop
        if (message) yield Object.defineProperty(message, "done", {enumerable: false}); // for postMessage
        else if (last) return void await fetching;
        await (message ? message.done() : woken);
      }
    } catch (error) {
      if (!loop.signal.aborted) throw error;
    } finally {
      stop();
      signal?.removeEventListener("abort", stop);
      this.loops.delete(loop);
      await fetching?.catch(() => {});
      await release?.();
    }
  }

  private async first(): Promise<Received | undefined> {
    const [entry] = await this.records.withMessages(() => this.engine.turn(() => this.engine.call("web_inbox")));
    if (!entry) return undefined;
    const done = () => this.remove(entry.number);
    if (entry.type === EventType.Receipt) return {type: "receipt", ...toSent(entry), done};
    const from = {identity: entry.identity_key, name: entry.name, card: entry.card, provenName: entry.proven_name};
    return {...await this.content(entry), id: entry.id, from, time: new Date(entry.written * 1000), done};
  }

  /** Removes a message from the inbox. An application may finish with it after it has closed the client. */
  private async remove(number: number): Promise<void> {
    const removeBy = (engine: Engine) => engine.turn(() => engine.call("br_inbox_done", BigInt(number)));
    await removeBy(this.engine).catch(async () => {
      const engine = new Engine(this.platform, this.records);
      await engine.start();
      await removeBy(engine).finally(() => engine.close());
    });
  }

  private async content(entry: Fields): Promise<Content> {
    if (entry.type === EventType.File) {
      const name = fileRecord(entry.number), data = await this.records.store.read(name);
      if (!data) throw new Error(`the store lacks ${name}: remove the record ${name.split(".")[0]}`);
      return {type: "file", file: this.platform.file(data, entry.path.replace(/^\d+\//, ""))};
    }
    if (entry.text !== undefined) return {type: "text", text: entry.text};
    const bytes = Uint8Array.from(atob(entry.base64), character => character.charCodeAt(0));
    if (entry.type === EventType.Bytes) return {type: "bytes", bytes};
    return {type: "text", text: new TextDecoder().decode(bytes)};
  }
}
