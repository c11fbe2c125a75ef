// SPDX-License-Identifier: BSD-3-Clause
// The open conversation. A change draws one bubble, so its cost does not grow with the history.
import {addRow, keepRow, keepState, newestRows, stateOf, storedRow} from "./history.js";
import {now, PHOTO} from "./inbox.js";
import {$, element, tell} from "./page.js";
import {controls, deliver, download, settle} from "./transfers.js";

/** @typedef {import("./history.js").Row} Row */

const PAGE = 50, PHOTO_PIXELS = 1600, UNASKED_BYTES = 3e6;
const STATES = {
  sending: "sending…", queued: "waiting for the relay", unsure: "unconfirmed", stored: "sent", received: "delivered",
  refused: "not sent", expired: "not delivered",
};
const clock = new Intl.DateTimeFormat([], {month: "short", day: "numeric", hour: "numeric", minute: "numeric"});
const tried = new Set(); // photos that were fetched unasked

/** Shrinks a camera's photo, which also drops its location. @param {File} file */
async function shrink(file) {
  const image = file.type === "image/jpeg" && await createImageBitmap(file).catch(() => {});
  if (!image) return file;
  const scale = Math.min(1, PHOTO_PIXELS / Math.max(image.width, image.height));
  const canvas = new OffscreenCanvas(Math.ceil(image.width * scale), Math.ceil(image.height * scale));
  canvas.getContext("2d")?.drawImage(image, 0, 0, canvas.width, canvas.height);
  return new File([await canvas.convertToBlob({type: file.type, quality: 0.85})], file.name, {type: file.type});
}

/** Returns a URL for a minute. It has no type that a browser would run. @param {File} file */
function urlOf(file) {
  const url = URL.createObjectURL(new Blob([file], {type: "application/octet-stream"}));
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
  return url;
}

/** @param {Row} row */
async function stateOfRow(row) {
  if (!row.own) return undefined;
  if (row.pending) return "sending";
  return row.sent === "failed" ? "refused" : await stateOf(row.sent ?? "") ?? "unsure";
}

export class Conversation {
  #log = /** @type {HTMLElement} */ ($("#log").cloneNode());
  #count = 0;
  #drawing = Promise.resolve();

  /** @param {import("./inbox.js").Client} client @param {import("./history.js").Chat} chat */
  constructor(client, chat) {
    this.client = client;
    this.chat = chat;
    $("#log").replaceWith(this.#log);
  }

  async showEarlier() {
    const shown = this.#log.children.length, rows = await newestRows(this.chat.peer, this.#count = shown + PAGE);
    $("#earlier").hidden = rows.length < this.#count;
    await Promise.all(rows.slice(shown).map(row => this.draw(row)));
    if (!this.#log.querySelector(".queued, .unsure")) return;
    const ids = new Set(rows.map(row => row.sent)); // a tab may have ended before it could note their states
    const all = [...await this.client.queued(), ...await this.client.sent()];
    await Promise.all(all.filter(sent => ids.has(sent.id)).map(keepState));
  }

  /** Adds or replaces a row's bubble. @param {Row} row */
  draw(row) {
    return this.#drawing = this.#drawing.then(async () => {
      row = await storedRow(row) ?? row;
      const item = this.#bubble(row, await stateOfRow(row)), log = this.#log;
      log.children.namedItem(item.id)?.remove();
      log.insertBefore(item, [...log.querySelectorAll("li")].find(one => Number(one.dataset.time) > row.time) ?? null);
      if (log.children.length <= this.#count || ($("#scroll").scrollTop < -1 && item.previousSibling)) return;
      log.firstElementChild?.remove();
      $("#earlier").hidden = false;
    }).catch(tell);
  }

  /** @param {Row} row @param {keyof typeof STATES | undefined} state */
  #bubble(row, state) {
    const {text, file, size} = row;
    const item = element("li", "", {id: `row ${row.id}`, className: state ? `own ${state}` : ""});
    /** @param {string} label @param {() => unknown} onclick */
    const button = (label, onclick) => item.append(element("button", label, {onclick}));
    const save = () => file && element("a", "", {href: urlOf(file), download: text}).click();
    const detail = state ? STATES[state] : size !== undefined && `${Math.ceil(size / 1e5) / 10} MB`;
    item.dataset.time = String(row.time);
    item.append(
      file && row.isPhoto ? element("img", "", {src: urlOf(file), alt: text, onclick: save}) : element("bdi", text),
      element("small", clock.format(row.written ?? row.time) + (detail ? ` · ${detail}` : "")),
      ...controls.get(row.id) ?? []);
    if (controls.has(row.id)) return item;
    if (state === "refused" || state === "unsure") button("Retry", () => this.#deliver(row));
    if (state === "expired") button("Retry", () => this.#deliver({...row, sent: undefined}));
    if (file && !row.isPhoto) button("Save", save);
    if (size === undefined) return item;
    button("Download", () => this.#download(row));
    button("Discard", () => settle(this.client, {...row, text: `${text} (discarded)`}));
    if (row.isPhoto && size <= UNASKED_BYTES && this.chat.name && !tried.has(row.id)) void this.#download(row);
    return item;
  }

  /** @param {string | File} content */
  async send(content) {
    const body = typeof content === "string" ? {text: content}
      : {text: content.name, file: await shrink(content), isPhoto: PHOTO.test(content.type)};
    $("#scroll").scrollTop = 0;
    await this.#deliver({...body, id: crypto.randomUUID(), peer: this.chat.peer, time: now(), own: true},
      row => addRow(this.chat, row));
  }

  /** @param {Row} row @param {(row: Row) => Promise<void>} store */
  #deliver(row, store = keepRow) {
    const sent = row.sent?.length === 32 ? row.sent : crypto.randomUUID().replaceAll("-", "");
    return deliver(this.client, {...row, sent, pending: [row.time, this.chat.name ?? ""]}, store);
  }

  /** @param {Row} row */
  async #download(row) {
    tried.add(row.id);
    await Promise.all([download(this.client, row), this.draw(row)]);
    await this.draw(row);
  }
}
