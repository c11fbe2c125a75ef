// SPDX-License-Identifier: BSD-3-Clause
// Budgets for what strangers can make us do.
//
// Per source prefix (/24, /56): bytes of unauthenticated replies, punts without an allocation, and,
// wider, punts with one. One table of fixed size per worker: a prefix hashes, under a random key,
// to a slot that it shares with whoever else lands there. Slots hold no address, so there is
// nothing to grow under spoofed sources, nothing to evict and nothing to remember; a flood from
// very many prefixes empties many slots and costs unlucky strangers a retransmission, never a live
// mapping.
//
// Of everybody: punts without an allocation. A million prefixes below their budgets are a flood all
// the same, which would leave main and the control plane no time for others. Three quarters of this
// rate are anybody's; a quarter is kept for prefixes that have a live allocation on this worker, so
// that who has proven to be there can make another one (or come back) during a flood. Which
// prefixes those are is counted under the same keyed hash in GUARD_KNOWN counters: a stranger
// passes for known with the probability (live prefixes / GUARD_KNOWN) at most.
//
// Requests of the native protocol are signed, and a signature costs the control plane ten times
// what TURN's HMAC does. So each takes more of the total, whoever sends it, and of the wider budget
// a lease opens an eighth: a lease is had for nothing, and who has one must not keep the control
// plane from everybody else. Of anybody's share they get a half, and an eighth of a second's worth
// at once: when all clients register anew, new TURN clients do not wait behind them.
//
// Flood rule: new allocations a second of a worker.
//
// Owner worker, but for guard_limits_set: main changes limits while workers run. Each limit is one
// atomic word, so that a worker sees the old or the new one; that two of them may change between
// two packets does no harm.
#pragma once

#include "dataplane/api/messages.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	GUARD_KNOWN = 1 << 18,
	// Of GUARD_KEPT_OF parts of the total, one is kept for known prefixes.
	GUARD_KEPT_OF = 4,
	GUARD_SHORT_BURST = 256, // requests, see guard_total_exceeded
	// Defaults of struct api_guard_limits.
	GUARD_REPLY_BYTES = 256 * 1024,
	GUARD_PUNTS = 2000,
	GUARD_PUNTS_WITH_ALLOCATION = 20000,
	GUARD_PUNTS_TOTAL = 50000,
	GUARD_NEW_ALLOCATIONS = 20000,
	// What a signed request takes: of punts_with_allocation, by default 2,500 a second; and of
	// punts_total. A core verifies some 16,700 signatures a second; strangers get 6,250 of
	// them.
	GUARD_SIGNED_OF_PREFIX = 8,
	GUARD_SIGNED_OF_TOTAL = 3,
	GUARD_SIGNED_SHARE = 2, // one part of so many of anybody's
	GUARD_SIGNED_BURST = 8, // one part of so many of a second
	// Binding replies above 1.4 times their request (RFC 5780's attributes on a bare request
	// make 1.75): what they are over it, in bytes. So a prefix gets at most 1.4 times what it
	// sent, and 512 bytes and 128 a second, of each worker.
	GUARD_EXCESS_BYTES = 128,
	GUARD_EXCESS_BURST = 512,
};

struct guard;
struct byte_budget; // byte_budget.h

// Creates a worker's budgets before it runs. Returns NULL without memory. Main lcore.
struct guard *guard_create(unsigned workers, int socket);
void guard_free(struct guard *guard);

// Replaces the default limits. Each is from 1 to 10^9 a second, with a burst of one second. Main
// lcore.
void guard_limits_set(struct guard *guard, const struct api_guard_limits *limits, unsigned workers);

// Prefetches the token buckets of the source's prefix.
void guard_prefetch(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges a reply of so many IP bytes. Over budget, this and the next functions return false and
// charge nothing. tick: see ticks.h.
bool guard_reply(
	struct guard *guard, const uint8_t *source, unsigned family, unsigned bytes, uint32_t tick);
bool guard_excess(
	struct guard *guard, const uint8_t *source, unsigned family, unsigned bytes, uint32_t tick);

enum guard_verdict {
	GUARD_ADMITS,
	GUARD_PREFIX_SPENT, // the prefix is over its budget
	GUARD_TOTAL_SPENT,  // all together are
};
enum guard_verdict guard_punt(struct guard *guard, const uint8_t *source, unsigned family,
	bool has_allocation, uint32_t tick);

// Tells if strangers have sent more than a short burst beyond their share of the total rate.
bool guard_total_exceeded(struct guard *guard, uint32_t tick);
// Tells if the source's prefix has a live allocation on this worker.
bool guard_knows(const struct guard *guard, const uint8_t *source, unsigned family);

// Does what guard_punt does, for requests of the native protocol. has_lease: from where somebody
// has a lease; part of the total all the same, but as a known prefix.
enum guard_verdict guard_punt_signed(
	struct guard *guard, const uint8_t *source, unsigned family, bool has_lease, uint32_t tick);

// Return this worker's byte budgets for native data by address: for each sender, and for each
// recipient.
struct byte_budget *guard_senders(struct guard *guard);
struct byte_budget *guard_addresses(struct guard *guard);

// Charges a new allocation to the worker's rate. Returns false over budget. now: TSC.
bool guard_allocation(struct guard *guard, uint64_t now);
// Counts a new (change 1) or ended (-1) allocation for the client's prefix.
void guard_known(struct guard *guard, const uint8_t *client, unsigned family, int change);
