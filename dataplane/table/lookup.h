// SPDX-License-Identifier: BSD-3-Clause
// Finding the sessions of a whole burst, so that its cache misses overlap. A key takes four steps,
// each over all packets before the next:
//   1. hash; fetch its bucket
//   2. take the candidate in the bucket; fetch its line, or the second bucket
//   3. take the candidate of the second bucket, if there was none in the first
//   4. compare the keys
// mappings_fetch takes three, and mappings_compare the last for one direction, just before its
// packets are rewritten. So one direction's lines arrive during the work on the other. Steps
// between the parsing of packets, or between their rewriting, are slower (fetch.h).
// Owner worker.
#pragma once

#include "dataplane/table/limits.h"
#include "dataplane/table/mappings.h"

// The keys of a burst in one direction, and what becomes of them. The caller sets count, at and
// key.
struct mappings_wanted {
	unsigned count;
	uint8_t at[BURST_MAX]; // which packet of the burst
	union {
		struct client_key key[BURST_MAX]; // or struct peer_key, of the same shape
		struct permission_key permission[BURST_MAX];
	};
	uint64_t hash[BURST_MAX];
	const void *line[BURST_MAX]; // what each key waits for: a bucket, then an entry
	// The candidate; behind mappings_compare the index of the entry, or MAPPINGS_NONE.
	// Deadlines are the caller's to check.
	uint32_t session[BURST_MAX];
};

enum mappings_side { MAPPINGS_PEERS, MAPPINGS_CHANNELS, MAPPINGS_SIDES };

void mappings_fetch(const struct mappings *m, struct mappings_wanted wanted[MAPPINGS_SIDES]);
void mappings_compare(
	const struct mappings *m, struct mappings_wanted *wanted, enum mappings_side side);

// Takes all four steps for allocations, by the keys of their clients.
void mappings_find_clients(const struct mappings *m, struct mappings_wanted *wanted);
// Takes all four steps for permissions.
void mappings_find_permissions(const struct mappings *m, struct mappings_wanted *wanted);
