// SPDX-License-Identifier: BSD-3-Clause
// Rate limits that protect the relay from floods of unauthenticated packets.
//
// A "punt" is a request that a worker passes to the control plane. Each source prefix (IPv4 /24,
// IPv6 /56) has its own token buckets ("budgets"). They limit:
// - the bytes of unauthenticated replies to the prefix;
// - punts from clients without a TURN allocation;
// - punts from clients with an allocation, at a higher rate.
//
// Each worker keeps the budgets in a table of fixed size, indexed by a keyed hash of the prefix.
// Prefixes that collide share their budgets. So spoofed sources can neither grow the table nor
// evict anything. A flood may force a new client to retransmit, but never harms the traffic of a
// live allocation.
//
// Punts from clients without an allocation also have a total limit over all prefixes, so that a
// distributed flood cannot overload the control plane. A quarter of the total is reserved for
// prefixes that already have an allocation on this worker. Their clients can thus still allocate
// during a flood.
//
// The relay's own ("native") protocol has signed requests. They count as several punts each,
// because a signature check costs ten times as much as TURN's HMAC. They may use only a part of the
// total, so that they cannot crowd out new TURN clients.
//
// Only the worker that owns a struct guard calls these functions, unless noted otherwise. A `tick`
// argument is the current time (ticks.h).
#pragma once

#include "dataplane/api/messages.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	// The size of the hash table that counts the live allocations of each prefix. Prefixes
	// that collide share a counter. With n prefixes in the table, the chance of a false
	// positive is at most n / GUARD_KNOWN.
	GUARD_KNOWN = 1 << 18,
	// 1/GUARD_KEPT_OF of the total request rate is reserved for prefixes that have a live
	// allocation.
	GUARD_KEPT_OF = 4,
	// guard_total_exceeded ignores a burst of up to this many requests above the total rate.
	GUARD_SHORT_BURST = 256,
	// Defaults of struct api_guard_limits.
	GUARD_REPLY_BYTES = 256 * 1024,
	GUARD_PUNTS = 2000,
	GUARD_PUNTS_WITH_ALLOCATION = 20000,
	GUARD_PUNTS_TOTAL = 50000,
	GUARD_NEW_ALLOCATIONS = 20000,
	// How many ordinary punts one signed request counts as:
	// - GUARD_SIGNED_OF_TOTAL against the total limit.
	// - GUARD_SIGNED_OF_PREFIX against its prefix's budget, if the client is registered. Such
	//   clients share the budget of clients with an allocation, and must not starve them.
	// By default, the registered clients of a prefix can thus send 2,500 signed requests a
	// second. The unreserved part of the total admits 6,250. One core verifies about 16,700.
	GUARD_SIGNED_OF_PREFIX = 8,
	GUARD_SIGNED_OF_TOTAL = 3,
	// Signed requests may use half of the total punt rate, not counting its reserved quarter.
	GUARD_SIGNED_SHARE = 2,
	// The token bucket for signed requests holds 1/8 of a second's worth of tokens.
	GUARD_SIGNED_BURST = 8,
	// Limits traffic amplification by STUN Binding replies. A reply is normally at most 1.4
	// times as large as its request, but RFC 5780's attributes can raise that to 1.75. The
	// bytes above the normal size are the "excess". Each worker sends a prefix at most
	// GUARD_EXCESS_BYTES of excess a second, with a burst of GUARD_EXCESS_BURST.
	GUARD_EXCESS_BYTES = 128,
	GUARD_EXCESS_BURST = 512,
};

struct guard;
struct byte_budget; // defined in byte_budget.h

// Creates a worker's budgets before it runs. Returns NULL without memory. Main lcore.
struct guard *guard_create(unsigned workers, int socket);
void guard_free(struct guard *guard);

// Sets the rate limits. Each is from 1 to 10^9 a second, and allows a burst of one second.
// `workers` is the number of workers, among which the limits on replies and punts are divided. The
// main lcore may call it while the worker runs, because each limit is one atomic word.
void guard_limits_set(struct guard *guard, const struct api_guard_limits *limits, unsigned workers);

// Prefetches the token buckets of the source's prefix.
void guard_prefetch(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges a reply to the budget of the prefix of `source`. `bytes` is the size of the IP packet.
// Returns false, and charges nothing, if the budget is too low.
bool guard_reply(
	struct guard *guard, const uint8_t *source, unsigned family, unsigned bytes, uint32_t tick);
// Works like guard_reply, but charges the separate budget for oversized STUN Binding replies.
// `bytes` is the amount above the normal size (see GUARD_EXCESS_BYTES).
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

// Charges a signed request to its prefix's budget and to the total limit, and returns whether it
// may go to the control plane. `has_lease` is true if the sender has registered with this relay. A
// registered sender may use the part of the total that is reserved for prefixes with an allocation.
enum guard_verdict guard_punt_signed(
	struct guard *guard, const uint8_t *source, unsigned family, bool has_lease, uint32_t tick);

// Return the worker's tables of byte rate limits for data that native clients send each other
// without setting up a call. guard_senders has the limit of each sender, and guard_addresses that
// of each recipient.
struct byte_budget *guard_senders(struct guard *guard);
struct byte_budget *guard_addresses(struct guard *guard);

// Charges a new allocation to the worker's rate limit. Returns false if the limit is exceeded.
// `now` is the TSC.
bool guard_allocation(struct guard *guard, uint64_t now);
// Updates the count of live allocations in the client's prefix. `change` is 1 for a new allocation,
// and -1 for an ended one.
void guard_count_allocation(
	struct guard *guard, const uint8_t *client, unsigned family, int change);
