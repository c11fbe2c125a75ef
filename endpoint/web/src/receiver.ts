// SPDX-License-Identifier: BSD-3-Clause
// The loop behind Client.receive: fetches letters in the background, and hands out the inbox.
import type {Engine} from "./engine.js";
import type {FindContact, Inbox} from "./inbox.js";
import type {BlindrelayError, ReceiveOptions, Received, Store} from "./types.js";
import {sleep} from "./waiting.js";

const WAIT_S = 25;
const ROUND_MS = 1000; // at least, for a round without a message: a busy relay does not wait
const RETRY_MAX_MS = 30_000;

export class Receiver {
  private readonly loops = new Set<AbortController>();
  private readonly told = new Set<string>();
  private round?: AbortController;
  private wake = () => {};
  private arrivals = 0;

  constructor(
    private readonly engine: Engine,
    private readonly inbox: Inbox,
    private readonly store: Store,
    private readonly find: FindContact,
    private readonly notice: (text: string, reason: string) => void,
  ) {
    inbox.onAdded = () => {
      this.arrivals++;
      this.wake();
    };
  }

  /** Ends the wait for letters, because receipts may have become due. */
  hurry(): void {
    this.round?.abort();
  }

  close(): void {
    for (const loop of this.loops) loop.abort();
  }

  async *receive({once, signal}: ReceiveOptions): AsyncGenerator<Received, void> {
    const loop = new AbortController(), stop = () => loop.abort();
    let release, fetching;
    this.loops.add(loop);
    signal?.addEventListener("abort", stop);
    try {
      if (signal?.aborted) return;
      while (!(release = await this.store.tryLock("receive"))) {
        if (once || loop.signal.aborted) return;
        await sleep(500 + Math.random() * 500, loop.signal);
      }
      loop.signal.addEventListener("abort", () => this.hurry());
      let ended = false;
      fetching = once ? this.fetch(0, loop.signal) : this.keepFetching(loop.signal);
      void fetching.catch(() => {}).then(() => {
        ended = true;
        this.wake();
      });
      while (!loop.signal.aborted) {
        const woken = new Promise<void>(resolve => this.wake = resolve), last = ended;
        await this.engine.turn(() => {}); // throws if the client has stopped
        const message = await this.inbox.first(this.find);
        if (loop.signal.aborted) return; // the message stays for the next loop
        if (message) yield Object.defineProperty(message, "done", {enumerable: false}); // for postMessage
        else if (last) return await fetching;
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

  private async fetch(waitS: number, signal: AbortSignal): Promise<void> {
    const onNotice = (text: string, reason: string) => { // each round repeats those about a lasting state
      if (!this.told.has(reason + text)) this.notice(text, reason);
      if (this.told.size >= 1000) this.told.clear();
      this.told.add(reason + text);
    };
    await this.engine.run("br_sync", [], {signal, onNotice, settings: {dir: "memory", wait: String(waitS)}});
  }

  private async keepFetching(signal: AbortSignal): Promise<void> {
    let waits = false, failures = 0;
    while (!signal.aborted) {
      const round = (this.round = new AbortController()).signal;
      const begun = performance.now(), arrivals = this.arrivals;
      try {
        await this.fetch(waits ? WAIT_S : 0, round);
        failures = 0;
      } catch (error) {
        const {message, reason} = error as BlindrelayError;
        if (!round.aborted && failures++ === 0) this.notice(message, reason);
      }
      this.wake(); // another client of the store may have added messages
      const leftMs = Math.min(ROUND_MS * 2 ** failures, RETRY_MAX_MS) - (performance.now() - begun);
      if (leftMs > 0 && (waits || failures > 0) && arrivals === this.arrivals) await sleep(leftMs, round);
      waits = !round.aborted;
    }
  }
}
