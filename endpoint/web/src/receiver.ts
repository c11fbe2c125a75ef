// SPDX-License-Identifier: BSD-3-Clause
// Client.receive: runs br_receive, and hands out the engine's inbox.
import type {Downloads} from "./downloads.js";
import type {Engine} from "./engine.js";
import {EventType, type Fields, toOffer, toSender, toSent} from "./events.js";
import type {Platform} from "./platform.js";
import {fileRecord, READ_FILE, type Records, TAKEN_OVER} from "./records.js";
import type {Content, FileMode, Options, ReceiveOptions, Received} from "./types.js";
import {follow, sleep} from "./waiting.js";

const FILES_MS = 30_000; // until a failed file is tried again
const OFFLINE = "offline"; // a record, by which the running loop tells the waiting ones

/** A message that is damaged, or whose file is gone from the store. */
interface Lost {
  type: "lost";
  text: string;
  reason: string;
  done(): Promise<void>;
}

function contentOf(entry: Fields): Content {
  if (entry.text !== undefined) return {type: "text", text: entry.text};
  const bytes = Uint8Array.from(atob(entry.base64), character => character.charCodeAt(0));
  if (entry.type === EventType.Bytes) return {type: "bytes", bytes};
  return {type: "text", text: new TextDecoder().decode(bytes)};
}

export class Receiver {
  online?: boolean;
  private readonly loops = new Set<AbortController>();
  private pause?: AbortController; // of fetchFiles

  constructor(
    private readonly platform: Platform,
    private readonly engine: Engine,
    private readonly records: Records,
    private readonly downloads: Downloads,
    private readonly options: Options<FileMode>,
  ) {
    engine.onOnline = online => {
      engine.turn(() => {
        if (online === !!records.get(OFFLINE)) records.set(OFFLINE, online ? undefined : Uint8Array.of(1));
      }).catch(() => {});
      if (online) this.pause?.abort();
      this.setOnline(online);
    };
  }

  close(): void {
    for (const loop of this.loops) loop.abort();
  }

  async retry(): Promise<void> {
    await this.engine.turn(() => this.engine.call("web_hurry"));
  }

  retryFiles(): void {
    this.pause?.abort();
  }

  async *receive({once = false, signal}: ReceiveOptions): AsyncGenerator<Received<FileMode>, void> {
    const loop = follow(signal);
    this.loops.add(loop);
    try {
      while (!loop.signal.aborted) {
        const lock = await this.records.store.tryLock("receive");
        if (!lock) {
          if (once) return;
          await sleep(500 + Math.random() * 500, loop.signal);
          this.setOnline(!await this.records.store.read(OFFLINE));
          continue;
        }
        try {
          yield* this.serve(once, follow(loop.signal, lock.lost));
          if (!lock.lost?.aborted) return;
        } catch (error) {
          if (error !== TAKEN_OVER && !loop.signal.aborted && !lock.lost?.aborted) throw error;
        } finally {
          await lock();
        }
      }
    } finally {
      loop.abort();
      this.loops.delete(loop);
      if (this.loops.size === 0) this.online = undefined;
    }
  }

  /** Fetches and yields while this loop has the lock. */
  private async *serve(once: boolean, stop: AbortController): AsyncGenerator<Received<FileMode>, void> {
    const {signal} = stop, fetchesFiles = this.options.files !== "ask";
    let ended = false;
    const jobs = !fetchesFiles ? [this.fetchLetters(once, signal)] : once ? [this.fetchBothOnce(signal)]
      : [this.fetchLetters(false, signal), this.fetchFiles(signal)];
    const fetching = Promise.all(jobs);
    void fetching.catch(() => {}).then(() => {
      ended = true;
      this.engine.onInbox();
    });
    this.platform.watchNetwork?.(() => void this.retry().catch(() => {}), signal);
    try {
      while (!signal.aborted) {
        const woken = new Promise<void>(resolve => this.engine.onInbox = resolve), last = ended;
        const message = await this.first();
        if (signal.aborted) return; // the message stays for the next loop
        if (message?.type === "lost") this.reportLost(message);
        else if (message?.type === "offer" && fetchesFiles) this.retryFiles();
        else if (message) yield Object.defineProperty(message, "done", {enumerable: false}); // for postMessage
        else if (last) return void await fetching;
        await (message ? message.done() : woken);
      }
    } finally {
      stop.abort();
      await Promise.allSettled(jobs);
    }
  }

  private async fetchLetters(once: boolean, signal: AbortSignal): Promise<void> {
    const {onNotice} = this.options;
    await this.engine.run("br_receive", [], {signal, onNotice, endless: !once, settings: {once}});
  }

  /** Keeps fetching letters while files load, because no other loop can. The last round sends the receipts. */
  private async fetchBothOnce(signal: AbortSignal): Promise<void> {
    for (const tried = new Set<string>(); ;) {
      await this.fetchLetters(true, signal);
      const offers = (await this.downloads.due()).filter(({id}) => !tried.has(id));
      if (offers.length === 0) return;
      const stop = follow(signal), letters = this.fetchLetters(false, stop.signal).catch(() => {});
      try {
        for (const offer of offers) {
          tried.add(offer.id);
          await this.downloads.fetch(offer, signal);
        }
      } finally {
        stop.abort();
        await letters;
      }
    }
  }

  private async fetchFiles(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const pause = this.pause = follow(signal);
      for (const offer of await this.downloads.due()) {
        if (await this.downloads.fetch(offer, signal)) await this.retry(); // for the receipt
      }
      await sleep(FILES_MS, pause.signal);
      pause.abort();
    }
  }

  private setOnline(online: boolean): void {
    if (online !== this.online) queueMicrotask(() => this.options.onOnline?.(online));
    this.online = online;
  }

  private reportLost({text, reason}: Lost): void {
    queueMicrotask(() => this.options.onNotice?.(text, reason));
  }

  private async first(): Promise<Received<FileMode> | Lost | undefined> {
    const [entry] = await this.records.withMessages(() => this.engine.turn(() => this.engine.call("web_inbox")));
    if (!entry) return undefined;
    const done = () => this.remove(entry.number);
    if (entry.type === EventType.Notice) return {type: "lost", text: entry.text!, reason: entry.reason, done};
    if (entry.type === EventType.Receipt) return {type: "receipt", ...toSent(entry), done};
    const time = new Date(entry.written * 1000);
    if (entry.type === EventType.FileOffer) return {type: "offer", ...toOffer(entry), time, done};
    const head = {id: entry.id, from: toSender(entry), time, done};
    if (entry.type !== EventType.File) return {...contentOf(entry), ...head};
    const name = entry.path.replace(/^\d+\//, ""), file = await this.file(fileRecord(entry.number), name);
    if (file) return {type: "file", file, mediaType: entry.media_type, ...head};
    const text = `the file "${name}" is gone from the store: ask its sender to send it again`;
    return {type: "lost", text, reason: "FILE_LOST", done};
  }

  /** Removes a message from the inbox. An application may finish with it after it has closed the client. */
  private async remove(number: number): Promise<void> {
    const removeBy = (engine: Engine) => engine.turn(() => engine.call("br_inbox_done", BigInt(number)));
    await removeBy(this.engine).catch(() => this.engine.aside(removeBy));
  }

  private async file(record: string, name: string): Promise<File | undefined> {
    const {store} = this.records, toFile = (data: Uint8Array | Blob) => this.platform.file([data], name);
    if (store[READ_FILE]) return store[READ_FILE](record, toFile);
    const data = await store.read(record);
    return data && toFile(data);
  }
}
