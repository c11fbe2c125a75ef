// SPDX-License-Identifier: BSD-3-Clause
// Receives messages in the same way for the page and the service worker.
import {open} from "../dist/browser.js";

import {addRow, findChat, keepState, newestChats, titleOf} from "./history.js";

/** @typedef {import("blindrelay").Client<"ask">} Client */

export const PHOTO = /^image\/(jpeg|png|gif|webp)$/;

/** @param {import("blindrelay").Options} options @returns {Promise<Client>} */
export const openClient = options =>
  open({...options, app: "org.example.chat", files: "ask", onSent: sent => void keepState(sent)});

/** @param {import("blindrelay").Message | import("blindrelay").Offer} message */
async function keep(message) {
  const {identity, ...sender} = message.from, content = "size" in message
    ? {text: message.name, size: message.size, isPhoto: PHOTO.test(message.mediaType)}
    : {text: message.text ?? message.file?.name ?? "(binary data)", file: message.file};
  const chat = await findChat({...sender, peer: identity});
  const written = "time" in message ? message.time.getTime() : undefined;
  await addRow(chat, {...content, peer: chat.peer, id: message.id, time: now(), written});
}

/** Moves messages into the history. @param {Client} client @param {boolean} once @param {() => void} [onMessage] */
export async function receive(client, once, onMessage) {
  for (const offer of await client.files()) await keep(offer); // those that came before `files: "ask"`
  for await (const message of client.receive({once})) {
    await (message.type === "receipt" ? keepState(message) : keep(message).then(onMessage));
  }
}

let last = 0;
/** Returns a time that rises with each call, because it orders the rows. */
export const now = () => last = Math.max(Date.now(), last + 1);

/** Shows the newest message if it is unread. @param {ServiceWorkerRegistration} registration */
export async function notify(registration, renotify = true) {
  const [chat] = await newestChats(1), options = {body: chat?.text, tag: "chat", renotify};
  if (chat?.unread) await registration.showNotification(titleOf(chat), options);
}
