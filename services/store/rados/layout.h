// SPDX-License-Identifier: BSD-3-Clause
// The objects of the pool, their keys and their values. README.md has the table. Numbers in values
// are little endian. Numbers in keys are hex digits, so that keys sort by epoch. Any thread.
#pragma once

#include "services/api/site_messages.h"
#include "services/store/rados/transaction.h"
#include "services/store/seal.h"

#define LAYOUT_FORMAT       "blindrelay ceph store 1"
#define LAYOUT_FORMAT_SPLIT "blindrelay ceph store 2" // objects of letters may be split
#define SITE_OBJECT         "site"
#define CLOCKS_OBJECT       "clocks"
// The copy of each has this prefix. It flips the lowest bit of both hashes, so the copy is in
// another placement group.
#define SPARE "spare-"

// Ceph warns of objects with 200,000 keys. These numbers keep ten million users below that.
enum {
	LETTER_SHARDS = 1024, // also of the index of chunks
	LETTER_CHILDREN = 32, // of each of these, after its split
	LASTING_SHARDS = 256,
	MONTH_SHARDS = 65536, // twice as many from the month SITE_WIDE_MONTH on
	TOKEN_SHARDS = 256,
};

// ---- the object `site`: each value is sealed with the lasting keys ----

enum site_value {
	SITE_FACTS,
	SITE_PROGRESS,
	SITE_TALLY,
	SITE_TOKENS,
	SITE_LISTING,
	SITE_WIDE_MONTH,
	SITE_VALUES
};
enum { SITE_LATE_MAX = 32, TALLY_DAYS = 64 };

// Written once, or by a move.
struct site_facts {
	uint32_t is_moving; // 1: relayctl store move has not finished, so no machine may serve
	uint32_t epoch_seconds;
	uint32_t check_month;
	uint8_t check[16]; // of that far month: shows whether a machine has the site's chain
	uint32_t moved;    // the last epoch of moved letters; 0: there are none
	// Moved epochs that hold letters for earlier queues, because the clock was behind.
	uint32_t late_count;
	struct {
		uint32_t epoch, behind;
	} late[SITE_LATE_MAX];
};
static_assert(sizeof(struct site_facts) == 292, "stored");

struct site_progress {
	uint32_t now, oldest; // epochs: of the site's clock; the first that has not expired
	uint32_t sweeping;    // `now` when the last sweep began
	uint32_t shard;       // the next one of that sweep
	uint32_t swept_month; // earlier months are removed
};
static_assert(sizeof(struct site_progress) == 20, "stored");

// The cursor of the monthly sweep.
struct site_listing {
	uint32_t month;
	uint8_t is_swept[POOL_SLICES];
};
static_assert(sizeof(struct site_listing) == 260, "stored");

// Counts of the whole site, or one machine's changes to them.
struct tally {
	struct tally_day {
		int64_t day; // of the epoch whose keys the data has; the place is day % TALLY_DAYS
		int64_t letters, kib, chunks, chunk_kib;
	} days[TALLY_DAYS];
	struct {
		int64_t id, spent;
	} tokens[SITE_TOKEN_KEYS];
	int64_t lasting;
};
static_assert(sizeof(struct tally) == 2696, "stored");

void layout_want_site(struct transaction *transaction);
void layout_want_spare(struct transaction *transaction);
bool layout_has_format(const struct transaction *site, const char *format);
// Adds the change to LAYOUT_FORMAT_SPLIT to the write.
void layout_allow_splits(struct transaction *site, const struct chain_keys *lasting,
	const struct site_progress *progress);
// Returns 0, -ENOENT and zeros, or -EBADMSG.
int layout_site_value(const struct transaction *transaction, const struct chain_keys *lasting,
	enum site_value which, void *out);
// Makes the write depend on the value that was read.
void layout_keep_site_value(struct transaction *transaction, enum site_value which);
void layout_set_site_value(struct transaction *transaction, const struct chain_keys *lasting,
	enum site_value which, const void *value);

// ---- letters ----

// The letters of one address that arrived in one epoch.
struct letter_place {
	uint32_t epoch;
	bool is_moved; // it came from a local store, which knows no addresses
	uint8_t mark[SEAL_MARK_SIZE];
};

// A head lists the letters of a place. There, `size` also holds the letter's share (quota.h) times
// SERVICES_LETTER_SIZES. All releases take the remainder as the size.
struct head_entry {
	uint32_t counter, size;
};

enum { LETTER_HEAD = 'h', LETTER_DIGESTS = 'd', LETTER_BODY = 'l' };

// The key of a parent object that takes no more letters. It sorts behind the keys of letters, and
// its value is one byte.
#define SPLIT_KEY "split"
enum split : uint8_t {
	SPLIT_NONE,
	SPLIT_CLOSED,
	SPLIT_DRAINED, // it has no letters left
};
#define CHILD_COUNTERS UINT32_C(0x80000000) // the counters of a parent are below this

// The objects for all epochs of an address.
struct letter_shard {
	unsigned parent, child;
};
struct letter_shard layout_letter_shard(
	const struct chain_keys *lasting, const uint8_t address[static 32]);
// Begins a transaction on one of the two.
void layout_letters(struct transaction *transaction, struct letter_shard shard, bool of_child);
void layout_moved_letters(struct transaction *transaction, const struct letter_place *place);
// Returns `out`. `counter` counts only for LETTER_BODY.
const char *layout_letter_key(char kind, const struct letter_place *place, uint32_t counter,
	char out[static TRANSACTION_KEY_SIZE]);
// Seals a letter, and adds it to the write. The caller lists it in the head.
void layout_set_letter(struct transaction *transaction, const struct chain_keys *keys,
	const struct letter_place *place, struct head_entry entry, const uint8_t *body);

// ---- prekeys: the data of the object is the sealed bundle, and then the sealed items ----

#define BATCH_KEY "state"
enum { PREKEY_BUNDLE_ROOM = SERVICES_BUNDLE_SIZE + SEAL_SIZE };

struct prekey_batch_state {
	uint32_t version, missed, count, taken;
	uint64_t takers[SERVICES_ITEMS_MAX]; // keyed hashes of taker and minute, for each item
};
static_assert(sizeof(struct prekey_batch_state) == 816, "stored");

void layout_prekey_batch(
	struct transaction *transaction, uint32_t month, const uint8_t mark[static SEAL_MARK_SIZE]);

// ---- records and tokens ----

// These begin the transaction, and write the key. wide_month: SITE_WIDE_MONTH, or 0 if there is
// none.
void layout_record(struct transaction *transaction, uint32_t month, uint32_t wide_month,
	const uint8_t mark[static SEAL_MARK_SIZE], char key[static TRANSACTION_KEY_SIZE]);
void layout_token(struct transaction *transaction, uint32_t key_id, const uint8_t tag[static 16],
	char key[static TRANSACTION_KEY_SIZE]);

struct spent_token {
	uint8_t mark[12];
	uint32_t times; // spent for the same thing, less those returned
};
static_assert(sizeof(struct spent_token) == 16, "stored");

// ---- chunks: the data of the object is the sealed blocks ----

#define CHUNK_HEADER_KEY  "header"
#define CHUNK_WRITTEN_KEY "written"

struct chunk_written {
	uint8_t writer[16]; // drawn by the one request that may write
	uint32_t blocks;
};
static_assert(sizeof(struct chunk_written) == 20, "stored");

// epoch: that of the chunk's keys.
void layout_chunk(struct transaction *transaction, uint32_t epoch,
	const uint8_t mark[static CHUNK_MARK_SIZE]);
// Begins a transaction that lists the chunk in the index, or takes it out.
void layout_list_chunk(struct transaction *transaction, uint32_t epoch,
	const uint8_t mark[static CHUNK_MARK_SIZE], bool is_listed);
