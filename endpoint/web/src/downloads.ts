// SPDX-License-Identifier: BSD-3-Clause
// The files that wait at the relay: streams one to the application, or fetches it into the inbox.
import type {Engine} from "./engine.js";
import {toOffer} from "./events.js";
import {type Records, SPOOL} from "./records.js";
import type {BlindrelayError, Offer, TransferOptions} from "./types.js";
import {follow} from "./waiting.js";

const BR_STREAM = 64;
const STRANGER_MAX = 16 << 20; // the default limit for a stranger's file that has to pass through memory

export class Downloads {
  readonly failures = new Map<string, string>(); // the last reason for each id

  constructor(
    private readonly engine: Engine,
    private readonly records: Records,
    private readonly onNotice: (text: string, reason: string) => void,
    private readonly hasLimit: boolean,
  ) {}

  list(): Promise<Offer[]> {
    return this.engine.turn(() => this.engine.call("web_files").map(toOffer));
  }

  /** Asks for the next piece only when the reader has taken the last one. */
  stream(id: string, {signal, onProgress}: TransferOptions): ReadableStream<Uint8Array> {
    const stop = follow(signal);
    let resume: (() => void) | undefined, cancelled = false;
    const pull = () => {
      resume?.();
      resume = undefined;
    };
    return new ReadableStream<Uint8Array>({
      start: stream => void this.engine.run("br_fetch", [id, BR_STREAM], {
        signal: stop.signal, onProgress,
        onPart: part => cancelled || stream.enqueue(part),
        onPause(next) {
          resume = next;
          if (stream.desiredSize! > 0) pull();
        },
      }).then(() => stream.close()).catch(error => stream.error(error)).finally(() => stop.abort()),
      pull,
      cancel() {
        cancelled = true;
        stop.abort();
      },
    });
  }

  /** Lists the files that may fit into the inbox, those of contacts first. */
  async due(): Promise<Offer[]> {
    return (await this.list()).filter(({id}) => !/^STORAGE|OVER_LIMIT/.test(this.failures.get(id) ?? ""))
      .sort((a, b) => Number(!a.from.name) - Number(!b.from.name));
  }

  /** Fetches a file into the inbox. Returns false after a failure, which becomes a notice. */
  async fetch(offer: Offer, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false;
    const isTight = !this.hasLimit && !offer.from.name && !(SPOOL in this.records.store);
    const settings = {dir: "memory", ...isTight && {limit: STRANGER_MAX}};
    try {
      await this.engine.aside(engine => engine.run("br_fetch", [offer.id, 0], {signal, settings}));
      return true;
    } catch (error) {
      await this.report(offer, error as BlindrelayError);
      return false;
    }
  }

  private async report({id, name, size}: Offer, {code, message, reason = "UNSPECIFIED"}: BlindrelayError) {
    if (code === "stopped" || this.failures.get(id) === reason) return;
    this.failures.set(id, reason);
    if (reason.startsWith("STORAGE")) {
      message = `the store cannot take the file "${name}" of ${size} bytes, so it waits at the relay: `
        + "free some space, and call retry()";
      // The store may have the file without its message.
      await this.engine.turn(() => this.records.setFile(this.records.getJson("inbox", {end: 0}).end, undefined));
    }
    queueMicrotask(() => this.onNotice(message, reason));
  }
}
