// SPDX-License-Identifier: BSD-3-Clause
// The chat's history in IndexedDB, which all tabs and the service worker share.
// Each transaction is one request and commits at once, because a frozen tab would keep an open one for good.

/**
 * @typedef {object} Chat
 * @property {string} peer the other side's first identity key; a contact's later keys keep its name
 * @property {string} [name] of the contact
 * @property {string} [card] of a stranger
 * @property {string} [provenName] of a stranger
 * @property {number} [time] of the last message
 * @property {string} [text] of the last message
 * @property {boolean} [unread]
 *
 * @typedef {object} Row
 * @property {string} id
 * @property {string} peer
 * @property {number} time of its arrival here, which orders the rows: a sender's clock can be wrong
 * @property {number} [written] by the sender's clock
 * @property {string} text or a file's name
 * @property {boolean} [own]
 * @property {string} [sent] the id for `send`
 * @property {[number, string]} [pending] time and recipient, until `send` has ended
 * @property {File} [file]
 * @property {boolean} [isPhoto]
 * @property {number} [size] of a file that waits at the relay
 */

/** @template T @param {IDBRequest} request @returns {Promise<T>} */
const resultOf = request => new Promise((resolve, reject) => {
  const done = () => resolve(/** @type {IDBRequest<T>} */ (request).result);
  const fail = () => reject(new Error("the history is full or damaged: clear a chat, and reload the page"));
  if (request.transaction) Object.assign(request.transaction, {oncomplete: done, onabort: fail}).commit();
  else Object.assign(request, {onsuccess: done, onerror: fail});
});

/** Adds the field by which the newest come first. @param {Chat | Row} item */
const ordered = item => ({...item, age: item.time && -item.time});

const changes = new BroadcastChannel("chat"), opening = indexedDB.open("chat history", 2);
opening.onupgradeneeded = (/** @type {IDBVersionChangeEvent} */ {oldVersion}) => {
  if (oldVersion === 0) opening.result.createObjectStore("rows", {keyPath: ["peer", "id"]});
  const rows = /** @type {IDBTransaction} */ (opening.transaction).objectStore("rows");
  const chats = opening.result.createObjectStore("chats", {keyPath: "peer"});
  opening.result.createObjectStore("states");
  rows.createIndex("age", ["peer", "age"]);
  for (const field of ["sent", "pending"]) rows.createIndex(field, field);
  for (const field of ["name", "age"]) chats.createIndex(field, field);
  /** @type {IDBRequest<(Row & Chat)[]>} */
  const old = rows.getAll();
  old.onsuccess = () => {
    const all = old.result.sort((a, b) => a.time - b.time), lasts = new Map(all.map(row => [row.peer, row]));
    for (const row of all) rows.put(ordered(row));
    for (const {peer, card, time, text} of lasts.values()) chats.put(ordered({peer, card, time, text}));
  };
};
/** @type {Promise<IDBDatabase>} */
const database = resultOf(opening);

/**
 * @template T @param {string} name @param {(table: IDBObjectStore) => IDBRequest} ask
 * @param {IDBTransactionMode} [mode] @returns {Promise<T>}
 */
const query = async (name, ask, mode) =>
  resultOf(ask((await database).transaction(name, mode, {durability: "strict"}).objectStore(name)));

/** Returns the range of all keys with this first part. @param {string} first */
const under = first => IDBKeyRange.bound([first], [first, []]);

// ---- chats ----

/** @param {Chat} chat */
export const titleOf = chat => chat.name ?? chat.provenName ?? `Stranger-${chat.peer.slice(0, 6)}`;

/** @param {number} count @returns {Promise<Chat[]>} */
export const newestChats = count => query("chats", chats => chats.index("age").getAll(null, count));

/** Returns the stored chat with this update in it. @param {Chat} update @returns {Promise<Chat>} */
export async function findChat(update) {
  /** @type {Chat | undefined} */
  const old = await query("chats", chats => chats.index("name").get(update.name ?? ""))
    ?? await query("chats", chats => chats.get(update.peer));
  const known = Object.fromEntries(Object.entries(update).filter(([, value]) => value !== undefined));
  return {...old, ...known, peer: (old ?? update).peer};
}

/** @param {Chat} update */
export async function keepChat(update) {
  const chat = ordered(await findChat(update));
  await query("chats", chats => chats.put(chat), "readwrite");
}

/** @param {string} peer */
export async function clearChat(peer) {
  await query("rows", rows => rows.delete(under(peer)), "readwrite");
  await query("chats", chats => chats.delete(peer), "readwrite");
}

// ---- messages ----

/** @param {string} peer @param {number} count @returns {Promise<Row[]>} */
export const newestRows = (peer, count) => query("rows", rows => rows.index("age").getAll(under(peer), count));

/** @returns {Promise<Row[]>} */
export const pendingRows = () => query("rows", rows => rows.index("pending").getAll());

/** @param {Row} row @returns {Promise<Row | undefined>} */
export const storedRow = ({peer, id}) => query("rows", rows => rows.get([peer, id]));

/** Stores a message, and tells all tabs. @param {Row} row */
export async function keepRow(row) {
  await query("rows", rows => rows.put(ordered(row)), "readwrite");
  changes.postMessage(row);
}

/** Stores a new message, and ignores a repeat. @param {Chat} chat @param {Row} row */
export async function addRow(chat, row) {
  if (await storedRow(row)) return;
  await keepChat({...chat, time: row.time, text: row.text, unread: !row.own});
  await keepRow(row);
}

/** Returns the furthest state of a sent message. @param {string} id */
export async function stateOf(id) {
  /** @type {(import("blindrelay").Sent["state"] | "queued")[]} */
  const all = await query("states", states => states.getAll(under(id)));
  return all.at(-1);
}

/** @param {{id: string, state: string}} sent */
export async function keepState({id, state}) {
  const rank = ["stored", "expired", "received"].indexOf(state);
  await query("states", states => states.put(state, [id, rank]), "readwrite");
  /** @type {Row | undefined} */
  const row = await query("rows", rows => rows.index("sent").get(id));
  if (row) changes.postMessage({...row, pending: undefined}); // no tab is to send it for this
}
