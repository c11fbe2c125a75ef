// SPDX-License-Identifier: BSD-3-Clause
// The store of relay-services, which holds data for offline users. README.md has the disk layout.
//
// Unless stated otherwise, the functions and their callbacks run on the event loop's thread. `done`
// is called later, never from inside the call. Result 0 means that the change is on disk, or on all
// replicas in Ceph: it survives kill -9 and a power cut. While Ceph does not answer, each call and
// each `done` may have the result -EAGAIN. The change may then have been made or not.
//
// A letter is an offline message. Its recipient is known by an address of 32 bytes, which changes
// with each epoch (an hour by default). A queue holds the letters for one address. A month is 720
// epochs. A site is several machines that share one store in Ceph.
//
// Besides letters, the store holds:
//   prekeys  a recipient's public keys, with which senders begin a session
//   records  small key-value pairs, such as user names and push tokens
//   chunks   the pieces of users' files; a chunk is written and read in blocks of 64 KiB
#pragma once

#include "lib/wire/services_blobs.h"

#include <stddef.h>
#include <stdint.h>

struct store;
struct uv_loop_s;

// The contents of the file `format`, for a local store and for a store in Ceph.
#define STORE_FORMAT      "blindrelay store 1\n"
#define STORE_FORMAT_CEPH "blindrelay rados 1\n"

enum { STORE_ERROR_SIZE = 512, STORE_PULL_MOST = 255, STORE_SHARE_MAX = 1 << 30 };

enum store_event {
	STORE_EVENT_LETTER, // another machine has stored a letter for the address
	STORE_EVENT_PULLED, // the recipient has fetched the address's letters from another machine
	// The keys that issue clients' admission tokens may have changed. The address is unused.
	STORE_EVENT_KEYS,
	// Another machine tells this one the HTTPS endpoint and credentials of a remote relay
	// (https_routes.h). This data is split over STORE_EVENT_HTTPS_ROUTE_PARTS events, which
	// arrive together. Event n has the type STORE_EVENT_HTTPS_ROUTE + n, and carries 32 bytes
	// in place of an address.
	STORE_EVENT_HTTPS_ROUTE,
};
enum { STORE_EVENT_HTTPS_ROUTE_PARTS = 3 };

struct store_config {
	const char *folder; // the store's folder, which is created if it is missing
	uint32_t epochs;    // for how many epochs letters are kept, at least 1
	// The nominal size of one queue, as a number of letters and in KiB (quota.h).
	uint32_t count, kib;
	unsigned reserve; // percent of the disk that stay free
	unsigned blobs;   // percent of the disk that chunks of files may take
	// How many empty files to create in advance in each epoch. New data goes into these files,
	// because the creation time of a new file would reveal when a client came.
	unsigned spares;
	// The encryption key for long-lived records (STORE_LASTING), such as user names. Unlike the
	// store's other keys, it is never erased.
	uint8_t lasting_secret[32];
	// The remaining members are for a store in Ceph (site.h).
	const char *rados_conf, *rados_pool; // NULL: the store is local
	uint32_t epoch_seconds;
	// Gets the notifications of the site's other machines (site_broadcast_event). May be NULL.
	void (*heard)(void *context, enum store_event event, const uint8_t *address);
	void *context;
};

struct store_letter {
	const uint8_t *address; // the recipient's address, 32 bytes
	uint8_t size;           // size class: an index into services_letter_size
	const uint8_t *body;
	// Identifies the sender's network, by a number up to STORE_SHARE_MAX. Each network may fill
	// only a part of the recipient's queue (quota.h). With 0, only the limit on the whole queue
	// applies.
	uint32_t share;
	// The difficulty of the letter's proof of work, in the unit of `price`: leading zero bits,
	// less the surcharge for the largest letters (services_postage_paid).
	uint8_t postage;
	// Output, if `result` is -EDQUOT: the difficulty of a proof of work that would admit the
	// letter. It is 0 if the queue is full, so that no proof helps.
	uint8_t price;
	// Output: `share` if the letter counts against the quota of the sender's network, or else
	// 0. A letter that needs a proof of work usually does not count.
	uint32_t charged;
	int result; // output: 0, -EEXIST for a duplicate, or -EDQUOT if the queue refuses it
};

struct store_queue {
	// The epoch to which the recipient's address belongs. store_pull searches the letters that
	// arrived from epoch - 1 to epoch + 1. If the clock was set back, it also searches later
	// epochs.
	uint32_t epoch;
	const uint8_t *address; // the recipient's address, 32 bytes
	// The highest sequence number (store_found.number) that the recipient has acknowledged.
	// store_pull deletes all letters up to it.
	uint64_t seen;
	// Internal to the store; the caller sets it to 0. When store_pull meets damaged letters, it
	// continues its search after this sequence number.
	uint64_t damaged;
};

// A letter that store_pull has found. It is valid until the callback returns.
struct store_found {
	unsigned queue; // index in the `queues` of store_pull
	uint8_t size;
	// The letter's sequence number in its queue; rises even across clock steps and restarts.
	uint64_t number;
	const uint8_t *body;
};

// The callback that gets the result of an operation. It must not call store_put.
typedef void (*store_done)(void *context, int result);
// The callback that gets the result of store_pull. `found` has `count` letters, and `more` is true
// if further letters wait.
//
// If `result` is -EAGAIN, `found` lists the unreadable queues instead of letters, in
// found[i].queue. The list is empty if the whole request failed.
typedef void (*store_pulled)(
	void *context, int result, const struct store_found *found, unsigned count, bool more);

// Opens the store. `epoch` is the current epoch. Returns 0 and sets *out, or returns a negative
// errno and writes the fault and its remedy to `error`.
[[nodiscard]] int store_open(const struct store_config *config, struct uv_loop_s *loop,
	uint32_t epoch, struct store **out, char error[static STORE_ERROR_SIZE]);
// Finishes all pending requests before shutdown, and runs their callbacks. Do not call it from an
// event loop callback, because it runs the loop itself. Until store_close, the only operations
// still allowed are reading and closing file chunks (store_file_*).
void store_settle(struct store *store);
// Calls store_settle, and frees the store. All files must be closed. NULL is fine.
void store_close(struct store *store);

// Deletes expired data. Call it about once a second.
void store_tick(struct store *store, uint32_t epoch);

// Stores letters, which are borrowed until `done` is called. If `done` gets 0, each letter's
// `result` is set. Returns 0 or a negative errno, and `done` can get the same errors. -EAGAIN: the
// write queue is full. -ENOSPC: the disk is full. After any other error, the disk cannot be trusted
// until a restart.
int store_put(struct store *store, struct store_letter *letters, unsigned count, store_done done,
	void *context);

// Deletes the letters that the recipient has acknowledged (store_queue.seen), and then fetches the
// remaining letters of the `count` queues. `done` gets the oldest first: at most `most` letters,
// with at most `room` bytes of bodies in total.
//
// Returns 0 or a negative errno; after an error, `done` is not called.
int store_pull(struct store *store, const struct store_queue *queues, unsigned count, unsigned most,
	size_t room, store_pulled done, void *context);

// Statistics, which identify no user. With Ceph, the amounts of stored data are totals for all
// machines that share the store.
struct store_counts {
	uint64_t letters, bytes; // stored letters that wait for their owners, and their size
	uint64_t stored, repeated, refused, deleted, expired;
	uint64_t groups; // number of group commits (batches of letters with one disk sync)
	uint64_t sync_us, longest_us; // total and longest time to write and sync a group commit
	uint64_t mended;              // damaged files that were rebuilt
	uint64_t chunks, chunk_bytes; // chunks of users' files, including unfinished chunks
	uint64_t lasting;             // number of long-lived records (STORE_LASTING)
	uint64_t disk_free, disk_bytes;
	uint64_t used;     // bytes that the store takes; with Ceph, of letters and chunks only
	uint64_t usable;   // bytes until the disk is full
	int failed;        // errno of a disk failure, or 0 if the disk works
	bool full;         // free space is below store_config.reserve, so new data is refused
	bool clock_jumped; // the system clock has jumped, so no data expires for some minutes
	// The remaining members are only for a store in Ceph.
	bool space_unknown; // Ceph has not reported its space, so all disk sizes here are 0
	unsigned machines;  // machines that use the store now
	// How much of the Ceph pool does not answer reads in time, from 0 (none) to SILENCE_PARTS
	// (the whole pool).
	unsigned silent_parts;
	// A text for the operator that says why requests get -EAGAIN, and what to do. NULL or empty
	// while requests work.
	const char *trouble;
};
struct store_counts store_counts(struct store *store);

enum { STORE_DAYS = 32 };
struct store_day {
	uint32_t letters, kib;
};
// Counts the stored letters by their day of arrival: out[0] has those of today (UTC).
// `epoch_seconds` is the length of an epoch.
void store_count_days(
	const struct store *store, uint32_t epoch_seconds, struct store_day out[static STORE_DAYS]);

// ---- prekeys: for each month and address, a bundle and one-time prekeys (a batch of items) ----

struct store_prekey_batch {
	// Two values about the recipient's prekeys:
	//   version  the version number that the client sent with its last upload
	//   missed   requests that got no one-time prekey, since such keys were last uploaded
	uint32_t version, missed;
	unsigned left; // number of one-time prekeys that remain
	// The recipient's reusable prekeys, SERVICES_BUNDLE_SIZE bytes. Only store_prekeys_take
	// sets this.
	const uint8_t *bundle;
	const uint8_t *item; // a one-time prekey of SERVICES_ITEM_SIZE bytes, or NULL
};
// The callback that gets the result of a prekey operation. `batch` is valid until it returns.
typedef void (*store_prekeys_done)(
	void *context, int result, const struct store_prekey_batch *batch);

struct store_prekeys_put {
	uint32_t month;
	const uint8_t *address; // the recipient's address, 32 bytes
	uint32_t version;
	const uint8_t *bundle, *items;
	unsigned count; // number of one-time prekeys in `items`; 0 keeps the stored ones
};
// Stores an address's prekeys. Borrows the buffers of `put` until `done` is called. The result is
// -ESTALE if the stored version is at least as high; `batch` then has that version. Repeating the
// same put succeeds and changes nothing.
int store_prekeys_put(struct store *store, const struct store_prekeys_put *put,
	store_prekeys_done done, void *context);

struct store_prekeys_take {
	// The month whose prekeys are wanted. If it has none, the store tries month + 1.
	uint32_t month;
	const uint8_t *address; // the recipient's address, 32 bytes
	// Identifies the requester. If it asks again within STORE_SAME_ITEM_S seconds, it gets the
	// same one-time prekey.
	uint64_t who;
	bool wants_item;
	// If true, a store in Ceph writes nothing: it returns only the reusable prekeys, and
	// updates no counter. A local store ignores the flag.
	bool only_reads;
};
enum { STORE_SAME_ITEM_S = 60 };
// Fetches a recipient's reusable prekeys, and also a one-time prekey if take->wants_item is set.
// Each one-time prekey is handed out once, even across a crash. The result is -ENOENT if the
// recipient has no prekeys.
int store_prekeys_take(struct store *store, const struct store_prekeys_take *take,
	store_prekeys_done done, void *context);

int store_prekeys_look(struct store *store, uint32_t month, const uint8_t address[static 32],
	store_prekeys_done done, void *context);

// ---- records: small values under an id ----

enum store_kind : uint8_t { STORE_NAME = 1, STORE_WAKE_TOKEN, STORE_WAKE_ADDRESS };
enum { STORE_RECORD_MAX = 1900, STORE_LASTING = 0, STORE_MONTHS_AHEAD = 2 };
#define STORE_ANY_VERSION UINT32_MAX

struct store_key {
	enum store_kind kind; // the record's type
	// The last month in which the record is kept (see services_month). The store then deletes
	// the record, and the key that encrypts it. With STORE_LASTING, the record outlives all
	// months, but store_change.expiry still applies. Only STORE_LASTING records are backed up.
	uint32_t month;
	uint8_t id[32];
};

// A record that store_get has read. It is valid until the callback returns, and all zeros unless
// the result is 0.
struct store_record {
	// Counts the record's changes, from 1. For the records of push notifications
	// (STORE_WAKE_*), writing the same data again may leave the version unchanged.
	uint32_t version;
	const uint8_t *data;
	size_t size;
};
// The callback of store_get. `result` is 0, -ENOENT, -EBADMSG for a damaged record, or a disk
// error.
typedef void (*store_got)(void *context, int result, const struct store_record *record);

// Reads a record, and passes it to `got`. Returns 0 or -EAGAIN; after -EAGAIN, `got` is not called.
// The callbacks of store_get and store_swap may call both functions.
//
// The read does not wait for pending writes, with one exception: it waits for a store_swap whose
// first change has the same key.
int store_get(struct store *store, const struct store_key *key, store_got got, void *context);

struct store_change {
	struct store_key key;
	// The change is made only if the stored record has this version. 0 means that the record
	// must not exist yet. STORE_ANY_VERSION skips the check.
	uint32_t expected;
	uint32_t expiry; // when the record expires, in seconds since 1970; 0 for never
	const void *data;
	size_t size; // bytes of data; 0 deletes the record
};
// Writes or deletes records, each by compare-and-swap on its version. Copies `changes`, applies
// them in order, and syncs them together. The batch is not atomic: if a change fails, the earlier
// changes stay, and the later ones may be missing.
//
// Returns 0, -EAGAIN, -EMSGSIZE or a disk error. `done` may also get:
//   -ESTALE  the record does not have the expected version
//   -ERANGE  the key's month is over, or more than STORE_MONTHS_AHEAD months ahead
//   -ENOSPC  the store is too full for a new record
int store_swap(struct store *store, const struct store_change *changes, unsigned count,
	store_done done, void *context);

// ---- chunks of files ----

// An open chunk. Users' files are stored in pieces called chunks. Each upload or download request
// opens its own handle.
struct store_file;

// The size of a buffer for one block of a chunk, including its authentication tag.
enum { STORE_BLOCK_ROOM = SERVICES_BLOCK_SIZE + 16 };

struct store_filed {
	int result;
	uint32_t stored, size; // bytes stored so far, and bytes of the whole chunk
	bool is_new;
};
typedef void (*store_file_done)(void *context, const struct store_filed *filed);

// Creates an empty chunk for a user's file upload. If the chunk already exists, reports how many of
// its bytes are stored. Returns 0 or a negative errno, and `done` can get the same errors:
//   -EEXIST  a different chunk has this id
//   -EAGAIN  the chunk is being written
//   -ENOSPC  there is no free space
//   -ESTALE  chunk->epoch is outside the period for which the store keeps chunks
int store_file_announce(struct store *store, const struct services_chunk *chunk,
	store_file_done done, void *context);
// Records that a recipient no longer needs a chunk. `path` names the chunk, and holds the
// recipient's secret. The chunk is deleted when all recipients have released it, or at once if the
// secret is the uploader's. The result is -ENOENT for an unknown chunk or secret.
int store_file_release(struct store *store, const struct services_chunk_path *path,
	store_file_done done, void *context);

// Opens a chunk of a user's file. `path` holds the chunk's id and a secret that authorises access.
// Writing (`writes`) needs the uploader's secret. Reading needs a recipient's secret and a complete
// chunk. Returns -ENOENT for an unknown chunk or secret.
//
// While the store is open, any thread may call store_file_open, _size, _stored, _write, _read and
// _close. With Ceph they block on the network, so run them through site_defer (site.h).
[[nodiscard]] int store_file_open(struct store *store, const struct services_chunk_path *path,
	bool writes, struct store_file **out);
uint32_t store_file_size(const struct store_file *file);
uint32_t store_file_stored(const struct store_file *file);
// Appends a block to a chunk that is open for writing. Overwrites the buffer `block`. Returns
// -ESTALE if another request writes the chunk now.
int store_file_write(struct store_file *file, uint8_t block[static STORE_BLOCK_ROOM]);
// Reads the block `number` of an open chunk. Returns -EBADMSG if the block is damaged.
int store_file_read(
	const struct store_file *file, uint32_t number, uint8_t block[static STORE_BLOCK_ROOM]);
void store_file_close(struct store_file *file);

// Syncs the blocks that were written to a chunk, and then calls `done`. If the call returns 0, the
// store takes ownership of `file`. Only the event loop's thread may call it.
int store_file_finish(
	struct store *store, struct store_file *file, store_file_done done, void *context);
