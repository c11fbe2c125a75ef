// SPDX-License-Identifier: BSD-3-Clause
// A record table holds the records of one month, or the lasting ones. Its files are opened, checked
// and committed like a month of prekeys.
//
//     records/MONTH/records   LMDB: from the mark of kind and id to the sealed record
//
// All functions block, need a transaction, and are called by one thread at a time. A record whose
// expiry lies before `now_s` counts as missing.
#pragma once

#include "services/store/local/prekey_month.h"
#include "services/store/store.h"

struct record_table {
	struct prekey_month files;
	uint8_t swept[SEAL_MARK_SIZE]; // the next sweep starts here
};

// Returns the size of the data, -ENOENT, or -EBADMSG for a damaged record.
int record_table_get(struct record_table *table, const struct store_key *key, uint32_t now_s,
	struct plain_record *out);
// Returns 0, -ESTALE, or an error of the disk. Without `grows`, a new record gets -ENOSPC.
int record_table_swap(
	struct record_table *table, const struct store_change *change, uint32_t now_s, bool grows);
// Deletes the expired ones among the next few records.
void record_table_sweep(struct record_table *table, uint32_t now_s);
