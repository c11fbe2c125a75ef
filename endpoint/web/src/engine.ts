// SPDX-License-Identifier: BSD-3-Clause
// Runs the C client. Each entry into it is a turn: one transaction of the store. Requests and events of a turn
// leave only when its changes are durable. If they cannot be written, the engine stops, as if it had crashed.
import {CLOSED, EventType, type Fields, failure, ownError, storageError} from "./events.js";
import {exchange} from "./exchange.js";
import {Files} from "./files.js";
import type {Platform} from "./platform.js";
import {BUSY, type Records, TAKEN_OVER} from "./records.js";
import {BlindrelayError, type TransferOptions} from "./types.js";
import {sleep} from "./waiting.js";
import {type Argument, Wasm} from "./wasm.js";

const STEPS_MAX = 8; // of the client's loop in one turn

export type Settings = Record<string, string | number | boolean | undefined>;

export interface Begin extends TransferOptions {
  onPart?: (data: Uint8Array) => void;
  /** Runs after each progress of a stream, which waits for `resume`. */
  onPause?: (resume: () => void) => void;
  onDevice?: (fields: Fields) => void;
  /** The operation has no end of its own, so its notices do not wait for one. */
  endless?: boolean;
  /** Settings of br_set for this operation alone. */
  settings?: Settings;
  onNotice?: (text: string, reason: string) => void;
}

interface Operation extends Begin {
  resolve(fields: Fields): void;
  reject(error: Error): void;
  fields: Fields; // of its last event
  notices: [text: string, reason: string][];
}

export class Engine {
  readonly files: Files;
  /** Runs when a message waits in the inbox. */
  onInbox = () => {};
  /** Runs at the end of each turn, and within it. */
  onTurn = () => {};
  /** Runs after BR_ONLINE. */
  onOnline?: (online: boolean) => void;
  onDequeued?: (fields: Fields) => void;
  private readonly seen = new Map<string, Uint8Array | undefined>(); // each record at its last record_changed
  private readonly operations = new Map<number, Operation>();
  private readonly requests = new Map<number, AbortController>(); // and connections
  private main?: Engine; // of one that runs aside
  private wasm!: Wasm;
  private br = 0; // 0: the next turn opens a client
  private idAt = 0;
  private items: Fields[] = [];
  private notice?: Fields; // the last one of a function
  private effects: (() => void)[] = [];
  private timer?: ReturnType<typeof setTimeout>;
  private turns = 0; // that wait or run
  private stopped?: BlindrelayError;

  constructor(
    private readonly platform: Platform,
    private readonly records: Records,
    private readonly settings: Settings,
    private readonly sentences: Record<string, string>,
  ) {
    this.files = new Files(records.store);
  }

  /** Runs `work` with a second engine on the same store. A failed write stops only that one. */
  async aside<T>(work: (engine: Engine) => Promise<T>): Promise<T> {
    const engine = new Engine(this.platform, this.records, this.settings, this.sentences);
    engine.onInbox = () => this.onInbox();
    engine.main = this;
    await engine.start();
    return work(engine).finally(() => engine.close());
  }

  async start(): Promise<void> {
    const unsupported = () => 52; // ENOSYS; only a failed assertion prints
    const instance = await WebAssembly.instantiate(await this.platform.module(), {
      host: this.imports(),
      wasi_snapshot_preview1: {fd_close: unsupported, fd_seek: unsupported, fd_write: unsupported},
    });
    this.wasm = new Wasm(instance.exports);
    this.wasm.call("_initialize");
    this.idAt = this.wasm.call("malloc", 8);
  }

  /** Calls a function of client.h within a turn, and returns the events that it lists. */
  call(name: string, ...values: Argument[]): Fields[] {
    this.items = [];
    const code = this.wasm.call(name, this.br, ...values);
    if (code) throw failure(code, this.wasm.text(this.wasm.call("br_error", this.br)), this.notice!);
    return this.items.splice(0);
  }

  async turn<T>(work: () => T): Promise<T> {
    let done;
    this.turns++;
    try {
      done = await this.records.transact(() => this.enter(work));
    } catch (error) {
      if (error === TAKEN_OVER) this.abandon(TAKEN_OVER);
      else this.stop(storageError(error, `the client has stopped (${String(error)}): fix that, and open it anew`));
    }
    this.turns--;
    if (this.stopped || !done) throw this.stopped ?? TAKEN_OVER;
    // An application's callback that throws must not keep the others from running.
    for (const effect of done.effects) queueMicrotask(effect);
    clearTimeout(this.timer);
    if (done.waitMs >= 0 && this.turns === 0) {
      if (done.waitMs > 0) this.timer = setTimeout(() => this.post(), done.waitMs);
      else this.post(); // a browser delays the timers of a hidden tab
    }
    queueMicrotask(() => { // an idle connection must not keep Node running
      if (this.operations.size === 0) (this.timer as {unref?(): void} | undefined)?.unref?.();
    });
    if (done.result instanceof BlindrelayError) throw done.result;
    return done.result;
  }

  /** Runs an operation to its end, and returns the fields of its outcome. */
  run(name: string, values: Argument[], options: Begin = {}): Promise<Fields> {
    let id = 0n;
    const end = () => this.post(() => this.call("br_end", id));
    options.signal?.addEventListener("abort", end);
    return new Promise<Fields>((resolve, reject) => {
      this.turn(() => {
        if (options.signal?.aborted) throw ownError("stopped", "INTERRUPTED", "interrupted");
        const settings = Object.entries(options.settings ?? {});
        try {
          for (const [key, value] of settings) this.set(key, value);
          this.call(name, ...values, this.idAt);
        } finally {
          for (const [key] of settings) this.set(key, this.settings[key]);
        }
        id = new DataView(this.wasm.bytes(0).buffer).getBigUint64(this.idAt, true);
        this.operations.set(Number(id), {...options, resolve, reject, fields: {} as Fields, notices: []});
        this.records.store[BUSY]?.(true);
      }).catch(reject);
    }).finally(() => options.signal?.removeEventListener("abort", end));
  }

  /** Ends all operations, so that each reports what has become of its message. */
  async close(): Promise<void> {
    do {
      await this.turn(() => this.call("web_stop_all")).catch(() => {});
      await sleep(10);
    } while (this.operations.size > 0 || this.turns > 0);
    this.stop(CLOSED);
  }

  private stop(error: BlindrelayError): void {
    this.abandon(this.stopped ??= error);
    this.wasm.bytes(0).fill(0);
  }

  /** Drops the C client, whose memory is ahead of the store. */
  private abandon(error: BlindrelayError): void {
    this.br = 0;
    this.seen.clear();
    this.files.dropIncoming();
    clearTimeout(this.timer);
    for (const request of this.requests.values()) request.abort();
    for (const operation of this.operations.values()) operation.reject(error);
    this.requests.clear();
    this.operations.clear();
    this.records.store[BUSY]?.(false);
  }

  private set(key: string, value: Settings[string]): void {
    this.call("br_set", key, value === undefined ? value : String(value));
  }

  private open(): void {
    this.br = this.wasm.call("web_open");
    for (const [reason, sentence] of Object.entries(this.sentences)) this.call("br_reword", reason, sentence);
    for (const [key, value] of Object.entries(this.settings)) this.set(key, value);
  }

  /** Begins a turn that no caller awaits. The operations report its failure. */
  private post(work: () => unknown = () => {}): void {
    this.turn(work).catch(() => {});
  }

  private enter<T>(work: () => T) {
    if (this.stopped) throw this.stopped;
    let result;
    try {
      if (!this.br) this.open();
      const {main} = this;
      if (main?.br) this.wasm.call("web_pause_files", this.br, main.wasm.call("web_letters_until", main.br));
      if (this.records.get("tokens")) this.call("br_set", "tokens", "tokens");
      result = work();
    } catch (error) {
      if (!(error instanceof BlindrelayError)) throw error;
      result = error;
    }
    let waitMs = 0;
    for (let i = 0; i < STEPS_MAX && waitMs === 0; i++) waitMs = this.wasm.call("br_process", this.br);
    this.onTurn();
    return {result, waitMs, effects: this.effects.splice(0)};
  }

  private onEvent(type: EventType, id: number, fields: Fields, description: string): void {
    const operation = this.operations.get(id);
    if (type === EventType.Dequeued) return void this.effects.push(() => this.onDequeued?.(fields));
    if (type === EventType.Online) return void this.effects.push(() => this.onOnline?.(fields.online));
    if (type === EventType.Inbox) {
      if (fields.path) this.records.setFile(fields.number, this.files.take(parseInt(fields.path)));
      this.effects.push(() => this.onInbox());
    } else if (id === 0) {
      if (type !== EventType.Notice) this.items.push(fields);
      else if ("number" in fields) this.items.push({...fields, type, text: description}); // a damaged message
      else this.notice = fields;
    }
    if (!operation) return;
    const warns = type === EventType.Waking && ["gone", "failed"].includes(String(fields.state));
    const pause = () => operation.onPause?.(() => this.post(() => this.call("br_accept", BigInt(id))));
    if (type === EventType.Progress) this.effects.push(() => operation.onProgress?.(fields.done, fields.bytes), pause);
    else if (type === EventType.Device) this.effects.push(() => operation.onDevice?.(fields));
    else if (type === EventType.Notice || warns) operation.notices.push([description, fields.reason]);
    else if (type !== EventType.Done) operation.fields = fields;
    if (type !== EventType.Done && !operation.endless) return;
    const fails = type === EventType.Done && fields.code !== 0 && !fields.partial;
    for (const [text, reason] of operation.notices.splice(0)) {
      const isFailure = fails && reason === fields.reason && text.startsWith(description);
      if (!isFailure) this.effects.push(() => operation.onNotice?.(text, reason));
    }
    if (type !== EventType.Done) return;
    this.effects.push(() => {
      this.operations.delete(id);
      this.records.store[BUSY]?.(this.operations.size > 0);
      if (fails) operation.reject(failure(fields.code, description, {...operation.fields, ...fields}));
      else operation.resolve(operation.fields);
    });
  }

  private request(handle: number, delayMs: number, url: string, request: Parameters<typeof exchange>[2]): void {
    const stop = new AbortController();
    const send = async () => {
      if (delayMs > 0) await sleep(delayMs, stop.signal);
      if (stop.signal.aborted) return;
      const {status, body, tlsKey, error, entrance} = await exchange(this.platform, url, request, stop);
      if (this.requests.get(handle) !== stop) return;
      this.post(() => {
        if (this.requests.get(handle) !== stop) return;
        this.requests.delete(handle);
        this.wasm.call("web_answer", handle, status, body, body.length, tlsKey, error, entrance);
      });
    };
    this.requests.set(handle, stop);
    this.effects.push(() => void send());
  }

  /** Returns the functions of wasm/imports.h. */
  private imports(): Record<string, (...values: number[]) => unknown> {
    const bytes = (at: number, size?: number) => this.wasm.bytes(at, size), text = (at: number) => this.wasm.text(at);
    return {
      monotonic_ms: () => performance.now(),
      wall_ms: () => Date.now(),
      random: (out, size) => this.platform.random(bytes(out, size)),
      has_gcm: () => !!this.platform.gcm,
      gcm: (seals, key, nonce, aad, aadSize, data, size, out) => {
        try {
          const inputs = [bytes(key, 32), bytes(nonce, 12), bytes(aad, aadSize), bytes(data, size)] as const;
          bytes(out).set(this.platform.gcm!(seals !== 0, ...inputs));
          return true;
        } catch {
          return false;
        }
      },
      event: (type, id, json, words) => this.onEvent(type, id, JSON.parse(text(json)) as Fields, text(words)),
      part: (id, data, size) => {
        const part = bytes(data, size).slice();
        this.effects.push(() => this.operations.get(id)?.onPart?.(part));
      },
      sent: (words, until) => {
        const [id, state, to] = text(words).split("\n");
        this.items.push({id, to, state, until} as Fields);
      },
      record_read: (name, out, capacity) => {
        if (this.records.lacks(text(name))) return -2;
        const data = this.records.get(text(name));
        if (data && data.length <= capacity) bytes(out).set(data);
        return data?.length ?? -1;
      },
      record_changed: at => {
        const name = text(at), before = this.seen.get(name);
        this.seen.set(name, this.records.get(name));
        return !before || before !== this.records.get(name);
      },
      record_write: (name, data, size) => this.records.set(text(name), data ? bytes(data, size).slice() : undefined),
      file_open: size => this.files.open(size),
      file_write: (file, offset, data, size) => this.files.write(file, offset, bytes(data, size)),
      file_size: file => this.files.size(file),
      file_read: (file, offset, out, size) => this.files.read(file, offset, bytes(out, size)),
      file_drop: file => this.files.drop(file),
      checks_names: () => this.platform.checksNames ?? false,
      request: (connection, handle, delayMs, method, place, path, header, body, size, tlsKey) => {
        const [name, value] = text(header).split(": ");
        if (!this.requests.has(connection)) this.requests.set(connection, new AbortController());
        this.request(handle, delayMs, `https://${text(place)}${text(path)}`, {
          connection: this.requests.get(connection)!.signal,
          method: text(method),
          headers: name ? {[name]: value} : {},
          body: size ? bytes(body, size).slice() : undefined,
          tlsKey: tlsKey ? bytes(tlsKey, 32).slice() : undefined,
        });
      },
      cancel: handle => {
        this.requests.get(handle)?.abort("cancelled"); // the default reason would collect a stack trace
        this.requests.delete(handle);
      },
    };
  }
}
