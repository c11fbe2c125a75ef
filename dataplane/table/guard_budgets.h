// SPDX-License-Identifier: BSD-3-Clause
// Rate limits on the work that unauthenticated senders can cause.
//
// Each source prefix (IPv4 /24, IPv6 /56) has three token buckets ("budgets"). One limits the bytes
// of unauthenticated replies. One limits punts (packets passed to the control plane) from clients
// without an allocation. A larger one limits punts from clients with an allocation.
//
// Each worker has a table of fixed size. A hash with a random key picks a prefix's slot, and
// prefixes that collide share it. Slots hold no address, so spoofed sources cause no growth and no
// eviction. A flood from many prefixes may cost a new client a retransmission, but never harms the
// traffic of a live allocation.
//
// Punts from clients without an allocation also have a total rate. Without it, a million prefixes
// within their budgets would overload the main lcore and the control plane. Three quarters of this
// rate are open to all prefixes. A quarter is reserved for known prefixes, which have a live
// allocation on this worker. Their clients can thus allocate again during a flood. GUARD_KNOWN
// counters under the same keyed hash track those prefixes. A false positive has a probability of at
// most live prefixes / GUARD_KNOWN.
//
// Requests of the native protocol are signed, and a signature costs the control plane ten times
// what TURN's HMAC does. So each signed request is charged more against the total. A registered
// native client (one with a lease) uses its prefix's larger budget, but at an eighth of the rate.
// Registering costs nothing, so such clients must not starve the others. Signed requests get half
// of the unreserved total rate, with a burst of an eighth of a second. So when all native clients
// register again at once, new TURN clients do not wait behind them.
//
// A further limit applies to the new allocations of each worker in a second.
//
// Only the owning worker calls these functions, but the main lcore calls guard_limits_set while
// workers run. Each limit is one atomic word, so a worker sees the old or the new value. A mix of
// old and new limits does no harm.
#pragma once

#include "dataplane/api/messages.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	GUARD_KNOWN = 1 << 18,
	// 1/GUARD_KEPT_OF of the total request rate is reserved for prefixes that have a live
	// allocation.
	GUARD_KEPT_OF = 4,
	GUARD_SHORT_BURST = 256, // requests beyond the rate that guard_total_exceeded tolerates
	// Defaults of struct api_guard_limits.
	GUARD_REPLY_BYTES = 256 * 1024,
	GUARD_PUNTS = 2000,
	GUARD_PUNTS_WITH_ALLOCATION = 20000,
	GUARD_PUNTS_TOTAL = 50000,
	GUARD_NEW_ALLOCATIONS = 20000,
	// A signed request of the native protocol counts as several ordinary requests. It counts as
	// GUARD_SIGNED_OF_PREFIX against its prefix's limit (punts_with_allocation), and as
	// GUARD_SIGNED_OF_TOTAL against the total limit (punts_total). By default, a prefix can
	// thus send 2,500 signed requests a second, and all prefixes without an allocation together
	// 6,250. One core verifies about 16,700 signatures a second.
	GUARD_SIGNED_OF_PREFIX = 8,
	GUARD_SIGNED_OF_TOTAL = 3,
	GUARD_SIGNED_SHARE = 2, // signed requests get 1/n of the unreserved part of the total rate
	GUARD_SIGNED_BURST = 8, // signed requests may come in a burst of 1/n of a second
	// These two values limit amplification. A STUN Binding reply normally has at most 1.4 times
	// the bytes of its request. With RFC 5780's attributes, the reply to a request without
	// attributes is 1.75 times as large. For each prefix and worker, the bytes beyond the
	// normal size are limited to 128 a second, with a burst of 512.
	GUARD_EXCESS_BYTES = 128,
	GUARD_EXCESS_BURST = 512,
};

struct guard;
struct byte_budget; // defined in byte_budget.h

// Creates a worker's budgets before it runs. Returns NULL without memory. Main lcore.
struct guard *guard_create(unsigned workers, int socket);
void guard_free(struct guard *guard);

// Replaces the default rate limits. Each limit is from 1 to 10^9 a second, and allows a burst of
// one second. Main lcore.
void guard_limits_set(struct guard *guard, const struct api_guard_limits *limits, unsigned workers);

// Prefetches the token buckets of the source's prefix.
void guard_prefetch(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges a reply of `bytes` IP bytes to the budget of the source's prefix. Returns false, and
// charges nothing, if the budget is spent. guard_excess does the same for the bytes by which a STUN
// Binding reply exceeds its normal size (GUARD_EXCESS_BYTES). `tick` is the time (ticks.h).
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

// Returns true if prefixes without an allocation have exceeded their share of the total request
// rate by more than GUARD_SHORT_BURST requests.
bool guard_total_exceeded(struct guard *guard, uint32_t tick);
// Tells if the source's prefix has a live allocation on this worker.
bool guard_knows(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges a signed request of the native protocol before it goes to the control plane, and returns
// whether the budgets admit it. `has_lease` is true if the source is a registered client. Such a
// request also counts against the total rate, but may use the share that is reserved for prefixes
// with an allocation.
enum guard_verdict guard_punt_signed(
	struct guard *guard, const uint8_t *source, unsigned family, bool has_lease, uint32_t tick);

// These two functions return the worker's byte rate limits for data of the native protocol outside
// a call (byte_budget.h). The first table limits each sender, and the second each recipient.
struct byte_budget *guard_senders(struct guard *guard);
struct byte_budget *guard_addresses(struct guard *guard);

// Charges a new allocation to the worker's rate limit. Returns false if the limit is exceeded.
// `now` is the TSC.
bool guard_allocation(struct guard *guard, uint64_t now);
// Updates the count of live allocations in the client's prefix. `change` is 1 for a new allocation,
// and -1 for an ended one.
void guard_count_allocation(
	struct guard *guard, const uint8_t *client, unsigned family, int change);
