// SPDX-License-Identifier: BSD-3-Clause
// One HTTP request with its limits of time and size.
import type {HttpRequest, Platform} from "./platform.js";

const ANSWER_MAX = 4 << 20;
const CONNECT_MS = 10_000;
const STALLED_MS = 35_000;
const BYTES_PER_MS = 8; // of the slowest upload; fetch does not report its progress

export interface Outcome {
  status: number;
  body: Uint8Array;
  tlsKey?: Uint8Array;
  entrance?: string;
  error?: string;
}

/** Returns what has come, also after a failure. */
export async function exchange(
  platform: Platform, url: string, request: Omit<HttpRequest, "url" | "signal">, stop: AbortController,
): Promise<Outcome> {
  const outcome: Omit<Outcome, "body"> = {status: 0};
  const parts: {part: Uint8Array; at: number}[] = [];
  const giveUp = () => stop.abort("time-out");
  let timer = setTimeout(giveUp, request.tlsKey ? STALLED_MS + (request.body?.length ?? 0) / BYTES_PER_MS : CONNECT_MS);
  let size = 0;
  try {
    await platform.request({...request, url: new URL(url), signal: stop.signal}, {
      head: (status, entrance, tlsKey) => Object.assign(outcome, {status, entrance, tlsKey}),
      part(part) {
        if (size + part.length > ANSWER_MAX) stop.abort("its answer is too long");
        if (stop.signal.aborted) return;
        parts.push({part, at: size});
        size += part.length;
        clearTimeout(timer);
        timer = setTimeout(giveUp, STALLED_MS);
      },
    });
    stop.signal.throwIfAborted();
  } catch (error) {
    const reason = stop.signal.aborted ? String(stop.signal.reason) : (error as Error).message;
    outcome.error = `the relay is not reached at ${url.split("/")[2]} (${reason}): try again, or ask its operator`;
    giveUp();
  }
  clearTimeout(timer);
  const body = new Uint8Array(size);
  for (const {part, at} of parts) body.set(part, at);
  return {...outcome, body};
}
