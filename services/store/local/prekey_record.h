// SPDX-License-Identifier: BSD-3-Clause
// The on-disk format of one recipient's prekeys, which are public keys with which senders begin a
// session. An LMDB record holds the reusable keys (the bundle). The record points to a slot in the
// file `items`, which holds the recipient's one-time prekeys. Little endian. Any thread.
#pragma once

#include "services/store/seal.h"

#include <assert.h>
#include <sys/types.h>

enum { BATCH_PLACE_SIZE = 43 * 4096 };
static_assert(PREKEY_ITEM_ROOM * SERVICES_ITEMS_MAX <= BATCH_PLACE_SIZE, "a batch has room");

struct prekey_record {
	uint32_t version, missed;
	uint32_t place; // slot of the one-time prekeys in the file `items`, counted from 1
	uint8_t count, taken, zero[2];
	uint8_t bundle[SERVICES_BUNDLE_SIZE + SEAL_SIZE];
};
static_assert(sizeof(struct prekey_record) == 2104, "on disk");

// Copies a record out of an LMDB value. Returns false if it is malformed.
bool prekey_record_read(struct prekey_record *out, const void *value, size_t size);

off_t prekey_batch_position(uint32_t place, unsigned number);
// Reads and decrypts the one-time prekey `number` from the file with the descriptor `items`.
// Returns false if that fails.
bool prekey_batch_read_item(int items, const struct chain_keys *keys,
	const uint8_t mark[static SEAL_MARK_SIZE], const struct prekey_record *record,
	unsigned number, uint8_t out[static SERVICES_ITEM_SIZE]);
