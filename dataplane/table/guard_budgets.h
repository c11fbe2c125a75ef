// SPDX-License-Identifier: BSD-3-Clause
// Rate limits on the work that unauthenticated senders can
// cause.
//
// Each source prefix (/24, /56) has budgets for bytes of unauthenticated replies and for punts
// without an allocation, and a larger budget for punts with one. Each worker has a table of fixed
// size. A hash with a random key picks a prefix's slot, and prefixes that collide share it. Slots
// hold no address, so spoofed sources cause no growth and no eviction. A flood from many prefixes
// may cost a new client a retransmission, but never harms a live mapping.
//
// Punts without an allocation also have a total rate, because a million prefixes within their
// budgets would still overload main and the control plane. Three quarters of this rate are open to
// all. A quarter is reserved for known prefixes, which have a live allocation on this worker. Their
// clients can thus allocate again during a flood. GUARD_KNOWN counters under the same keyed hash
// track those prefixes. A false positive has a probability of at most live prefixes / GUARD_KNOWN.
//
// Requests of the native protocol are signed, and a signature costs the control plane ten times
// what TURN's HMAC does. So each signed request is charged more against the total. A lease gives
// only an eighth of the larger budget, because leases are free and their holders must not starve
// other clients. Signed requests get half of the open share, with a burst of an eighth of a second.
// So when all clients register anew, new TURN clients do not wait behind them.
//
// The flood rule limits each worker's new allocations a second.
//
// Only the owning worker calls these functions, but main calls guard_limits_set while workers run.
// Each limit is one atomic word, so a worker sees the old or the new value. A mix of old and new
// limits does no harm.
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
	// The cost of a signed request against punts_with_allocation, which by default allows 2,500
	// a second, and against punts_total. A core verifies some 16,700 signatures a second;
	// strangers get 6,250 of them.
	GUARD_SIGNED_OF_PREFIX = 8,
	GUARD_SIGNED_OF_TOTAL = 3,
	GUARD_SIGNED_SHARE = 2, // signed requests get 1/n of the open share
	GUARD_SIGNED_BURST = 8, // their burst is 1/n of a second
	// The budget for the bytes by which Binding replies exceed 1.4 times their request. (With
	// RFC 5780's attributes, the reply to a bare request is 1.75 times as large.) So each
	// worker sends a prefix at most 1.4 times its bytes, plus 512 bytes at once and 128 a
	// second.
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
	GUARD_TOTAL_SPENT,  // the total rate is exceeded
};
enum guard_verdict guard_punt(struct guard *guard, const uint8_t *source, unsigned family,
	bool has_allocation, uint32_t tick);

// Tells if unknown prefixes have sent more than a short burst beyond their share of the total rate.
bool guard_total_exceeded(struct guard *guard, uint32_t tick);
// Tells if the source's prefix has a live allocation on this worker.
bool guard_knows(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges the punt of a signed native request, as guard_punt does. has_lease: the source has a
// lease. The request then still counts against the total, but as from a known prefix.
enum guard_verdict guard_punt_signed(
	struct guard *guard, const uint8_t *source, unsigned family, bool has_lease, uint32_t tick);

// Return this worker's byte budgets for native data by address: for each sender, and for each
// recipient.
struct byte_budget *guard_senders(struct guard *guard);
struct byte_budget *guard_addresses(struct guard *guard);

// Charges a new allocation to the worker's rate. Returns false over budget. now: TSC.
bool guard_allocation(struct guard *guard, uint64_t now);
// Counts a new (change 1) or ended (-1) allocation for the client's prefix.
void guard_count_allocation(
	struct guard *guard, const uint8_t *client, unsigned family, int change);
