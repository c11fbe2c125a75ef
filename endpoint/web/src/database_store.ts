// SPDX-License-Identifier: BSD-3-Clause
// A store in IndexedDB. Web Locks keep tabs and workers apart.
import {ownError} from "./events.js";
import type {Store} from "./types.js";

const TABLE = "records";
const BLOB_SIZE = 16 << 20; // browsers limit the size of other values

function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error!);
  });
}

export async function openDatabase(databaseName: string): Promise<Store> {
  if (!navigator.locks) {
    throw ownError("failed", "NO_WEB_LOCKS", "this page has no Web Locks: serve it by HTTPS or from localhost");
  }
  const opening = indexedDB.open(databaseName, 1);
  opening.onupgradeneeded = () => opening.result.createObjectStore(TABLE);
  const database = await resultOf(opening);
  database.onversionchange = () => database.close();
  const table = (mode?: IDBTransactionMode) =>
    database.transaction(TABLE, mode, {durability: "strict"}).objectStore(TABLE);
  return {
    list: async () => await resultOf(table().getAllKeys()) as string[],
    async read(name) {
      const data = await resultOf<unknown>(table().get(name)) as Blob | Uint8Array | undefined;
      return data instanceof Blob ? new Uint8Array(await data.arrayBuffer()) : data;
    },
    write: changes => new Promise((resolve, reject) => {
      const records = table("readwrite");
      for (const [name, data] of changes) {
        if (data) records.put(data.length > BLOB_SIZE ? new Blob([data as BlobPart]) : data, name);
        else records.delete(name);
      }
      records.transaction.oncomplete = () => resolve();
      records.transaction.onabort = () => reject(records.transaction.error!);
    }),
    // A transaction is short, so it waits here: a hidden tab could try again only after a second.
    tryLock: name => new Promise((resolve, reject) => {
      const held = navigator.locks.request(`${name} of ${databaseName}`, {ifAvailable: name !== "records"}, lock =>
        lock ? new Promise<void>(release => resolve(async () => {
          release();
          await held;
        })) : resolve(undefined)).catch(reject);
    }),
  };
}
