// SPDX-License-Identifier: BSD-3-Clause
// A store in IndexedDB. Web Locks keep tabs and workers apart.
//
// A frozen tab loses its lock, and must not write when it wakes. So the Nth theft leaves the key "fence-N". Each write
// adds and removes the next such key, which fails if that exists. Each transaction is committed in the task that
// begins it, because it would otherwise block the database until its tab wakes.
import {ownError} from "./events.js";
import {type Lock, type OwnStore, READ_FILE, SPOOL, type Spool, TAKEN_OVER} from "./records.js";
import {PATIENCE_MS, tryWebLock, waitForWebLock} from "./web_locks.js";

const TABLE = "records";
const FENCE = "fence-";
const BLOB_SIZE = 16 << 20; // browsers limit the size of other values
const PIECE_SIZE = 1 << 20;

/** Hands a file to the browser in pieces. The browser keeps Blobs outside of the page, and can move them to disk. */
class BlobSpool implements Spool {
  private pieces: Blob[] = [];
  private parts: Uint8Array<ArrayBuffer>[] = [];
  private size = 0; // of the parts

  append(bytes: Uint8Array): void {
    this.parts.push(bytes.slice());
    if ((this.size += bytes.length) < PIECE_SIZE) return;
    this.pieces.push(new Blob(this.parts.splice(0)));
    this.size = 0;
  }

  whole(): Blob {
    return new Blob([...this.pieces, ...this.parts]);
  }

  close(): void {
    this.pieces = [];
    this.parts = [];
  }
}

function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  request.transaction?.commit();
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error!);
  });
}

export async function openDatabase(databaseName: string): Promise<OwnStore> {
  if (!navigator.locks) {
    throw ownError("failed", "NO_WEB_LOCKS", "this page has no Web Locks: serve it by HTTPS or from localhost");
  }
  const opening = indexedDB.open(databaseName, 1);
  opening.onupgradeneeded = () => opening.result.createObjectStore(TABLE);
  const database = await resultOf(opening);
  database.onversionchange = () => database.close();
  const table = (mode?: IDBTransactionMode) =>
    database.transaction(TABLE, mode, {durability: "strict"}).objectStore(TABLE);
  const countFences = () => resultOf(table().count(IDBKeyRange.bound(FENCE, `${FENCE}a`)));
  const addFence = async () => {
    const key = FENCE + await countFences();
    await resultOf(table("readwrite").put(new Uint8Array(), key));
  };
  const stored = (name: string) => resultOf(table().get(name) as IDBRequest<Blob | Uint8Array | undefined>);
  let fences = await countFences(); // as counted before the lock was granted

  // A transaction is short, so it waits here: a hidden tab could try again only after a second.
  async function lockRecords(name: string): Promise<Lock | undefined> {
    const lock = await waitForWebLock(name, addFence);
    return lock && Object.assign(lock, {
      async holds() {
        const before = fences, since = Date.now();
        fences = await countFences();
        return fences === before && !lock.lost?.aborted && Date.now() - since < PATIENCE_MS;
      },
    });
  }

  return {
    list: async () => (await resultOf(table().getAllKeys()) as string[]).filter(name => !name.startsWith(FENCE)),
    async read(name) {
      const data = await stored(name);
      return data instanceof Blob ? new Uint8Array(await data.arrayBuffer()) : data;
    },
    [SPOOL]: size => size > BLOB_SIZE ? new BlobSpool() : undefined,
    [READ_FILE]: (name, toFile) => stored(name).then(data => data && toFile(data)),
    write: changes => new Promise((resolve, reject) => {
      const records = table("readwrite"), {transaction} = records;
      records.add(new Uint8Array(), FENCE + fences);
      records.delete(FENCE + fences);
      for (const [name, data] of changes) {
        if (data instanceof BlobSpool) records.put(data.whole(), name);
        else if (!(data instanceof Uint8Array)) records.delete(name);
        else records.put(data.length > BLOB_SIZE ? new Blob([data as BlobPart]) : data, name);
      }
      transaction.oncomplete = () => resolve();
      transaction.onabort = () => void countFences().then(count => {
        reject(count === fences ? transaction.error! : TAKEN_OVER);
      }, reject);
      transaction.commit();
    }),
    tryLock: name => (name === "records" ? lockRecords : tryWebLock)(`${name} of ${databaseName}`),
  };
}
