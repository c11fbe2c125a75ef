// SPDX-License-Identifier: BSD-3-Clause
// The prekeys of one month on disk: for each address a bundle and a batch of one-time items.
//
//     piles/MONTH/records   LMDB: from an address's mark to its bundle, and where its batch is
//     piles/MONTH/items     a place for each batch
//
// A new batch gets a new place, and its record names it once the items are on disk. So what a crash
// interrupts has changed nothing. Taking an item counts up a number in the record.
//
// All functions block, and one thread at a time calls them.
#pragma once

#include "services/store/local/prekey_record.h"

#include <lmdb.h>

struct prekey_month {
	uint32_t number;
	MDB_env *env; // NULL: it is not open
	MDB_dbi records;
	MDB_txn *txn; // NULL: nothing is under way
	int items;    // descriptor
	bool writes, wrote_items;
	int result;  // of what came since the beginning
	bool mended; // its records were damaged when it was opened, and those that are whole stayed
	struct chain_keys keys;
};

// What is known of a batch.
struct prekey_batch {
	uint32_t version, missed;
	uint32_t freed; // the place that a new batch has left; 0: none
	unsigned left;  // items
};

struct prekey_batch_new {
	uint32_t version;
	const uint8_t *bundle, *items; // as in struct services_prekeys
	unsigned count;
};

// folder: where the months are. -ENOENT: there is none; with `make` it is made. The keys are
// copied.
[[nodiscard]] int prekey_month_open(struct prekey_month *month, const char *folder, uint32_t number,
	const struct chain_keys *keys, bool make);
void prekey_month_close(struct prekey_month *month);
// Returns the bytes that a month takes on the disk. Any thread, at any time.
uint64_t prekey_month_used(const char *folder, uint32_t number);
// Deletes the months from `first` to before `end`, none of which may be open.
void prekey_months_remove(const char *folder, uint32_t first, uint32_t end);
// Returns the negative errno for a code of LMDB.
int prekey_batches_error(int code);

// The functions below come between these two. The end returns 0 when everything is on disk; else
// nothing has changed.
int prekey_month_begin(struct prekey_month *month, bool writes);
int prekey_month_end(struct prekey_month *month);

void prekey_month_mark(const struct prekey_month *month, const uint8_t address[static 32],
	uint8_t out[static SEAL_MARK_SIZE]);
// -ENOENT: nothing was left for that address.
int prekey_batch_look(struct prekey_month *month, const uint8_t mark[static SEAL_MARK_SIZE],
	struct prekey_batch *out);
// -ESTALE: the version is not higher; `out` has the last one. The same again changes nothing.
int prekey_batch_put(struct prekey_month *month, const uint8_t mark[static SEAL_MARK_SIZE],
	const struct prekey_batch_new *put, struct prekey_batch *out);
// After the end: its room is given back.
void prekey_batch_free(const struct prekey_month *month, uint32_t place);

struct prekey_batch_item {
	uint32_t place; // of its batch; 0: there is none
	unsigned number;
};

struct prekey_batch_taken {
	struct prekey_batch batch;
	struct prekey_batch_item item;
	uint8_t bundle[SERVICES_BUNDLE_SIZE], bytes[SERVICES_ITEM_SIZE]; // of the item
};
// again: an item that the same taker got before, or zeros. If its batch is still there, it is that
// one. wants_item: else it is the next one. If nothing can be written,
// no new one leaves.
int prekey_batch_take(struct prekey_month *month, const uint8_t mark[static SEAL_MARK_SIZE],
	const struct prekey_batch_item *again, bool wants_item, struct prekey_batch_taken *out);
