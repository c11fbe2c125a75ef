// SPDX-License-Identifier: BSD-3-Clause
// Rate limits that protect the relay from floods of unauthenticated packets. A flood may force a
// new client to retransmit, but never harms the traffic of a live TURN allocation.
//
// Terms:
// - punt: a request that a worker passes to the control plane.
// - prefix: the /24 (IPv4) or /56 (IPv6) of a packet's source address.
// - budget: a token bucket. Each prefix has its own budgets for punts and for the bytes of replies.
// - total limit: one limit on the punts from all clients without an allocation. It protects the
//   control plane from a distributed flood. A quarter of it is reserved for prefixes that already
//   have an allocation. The rest, the "unreserved part", is open to all.
// - signed request: a punt in the relay's own ("native") protocol that needs a signature check.
//
// Each worker has its own struct guard. Only that worker calls these functions, unless noted
// otherwise. A `tick` argument is the current time (ticks.h).
#pragma once

#include "dataplane/api/messages.h"

#include <stdint.h>

enum {
	// Each worker counts its live allocations per prefix, in a hash table with this many
	// counters. After a hash collision, a prefix without allocations can seem to have some. If
	// n prefixes have allocations, the chance of that is at most n / GUARD_KNOWN.
	GUARD_KNOWN = 1 << 18,
	// A divisor: a quarter of the total limit is reserved for prefixes that already have an
	// allocation on this worker. So new clients in those prefixes can allocate during a flood.
	GUARD_KEPT_OF = 4,
	// The largest burst of punts that guard_total_exceeded does not yet report as a flood.
	GUARD_SHORT_BURST = 256,
	// The next five values are the default rate limits (struct api_guard_limits), all per
	// second. The first three apply to each prefix.
	GUARD_REPLY_BYTES = 256 * 1024,
	GUARD_PUNTS = 2000,
	GUARD_PUNTS_WITH_ALLOCATION = 20000,
	GUARD_PUNTS_TOTAL = 50000,
	GUARD_NEW_ALLOCATIONS = 20000,
	// If a client is registered at this relay, each of its signed requests costs this many
	// punts from its prefix's budget. TURN clients with an allocation share that budget, and
	// the high cost protects them. By default, a prefix can send 2,500 such requests a second.
	GUARD_SIGNED_OF_PREFIX = 8,
	// A signed request counts as this many punts against the total limit, because it is more
	// work for the control plane. The signature check alone costs ten times as much as TURN's
	// HMAC.
	GUARD_SIGNED_OF_TOTAL = 3,
	// Signed requests may use only 1/2 of the total limit's unreserved part, so that they
	// cannot crowd out new TURN clients. By default, that allows 6,250 signed requests a
	// second. For comparison, one core can verify about 16,700 signatures a second.
	GUARD_SIGNED_SHARE = 2,
	// A burst of signed requests may be at most 1/8 of the number that is allowed per second.
	GUARD_SIGNED_BURST = 8,
	// Limits traffic amplification by STUN Binding replies. A reply may be 1.4 times as large
	// as its request, and any further bytes are "excess". A worker sends at most this many
	// excess bytes a second to one prefix. With RFC 5780's attributes, a reply can be 1.75
	// times as large as its request.
	GUARD_EXCESS_BYTES = 128,
	GUARD_EXCESS_BURST = 512,
};

// One worker's budgets, in a hash table of fixed size. Prefixes whose keyed hashes collide share
// their budgets. So spoofed sources can neither grow the table nor evict anything. The table
// stores no address.
struct guard;
struct byte_budget; // defined in byte_budget.h

// Creates the budgets of one worker, with the default limits. The main lcore calls it before that
// worker starts. Returns NULL if out of memory.
struct guard *guard_create(unsigned workers, int socket);
void guard_free(struct guard *guard);

// Sets one worker's rate limits. Each value in `limits` is a rate from 1 to 10^9 a second, and
// allows a burst of one second. `new_allocations` applies to each worker. All other rates are for
// the whole relay, so this function divides them by `workers`.
//
// The main lcore may call this function while the worker runs, because each limit is stored
// atomically.
void guard_limits_set(struct guard *guard, const struct api_guard_limits *limits, unsigned workers);

// Prefetches the token buckets of the source's prefix.
void guard_prefetch(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges a reply to the budget of the prefix of `source`. `bytes` is the size of the IP packet.
// Returns false, and charges nothing, if the budget is too low.
bool guard_reply(
	struct guard *guard, const uint8_t *source, unsigned family, unsigned bytes, uint32_t tick);
// Charges the prefix's separate budget against amplification by STUN Binding replies. `bytes` is
// the part of the reply beyond 1.4 times the size of the request. Returns false, and charges
// nothing, if the budget is too low.
bool guard_excess(
	struct guard *guard, const uint8_t *source, unsigned family, unsigned bytes, uint32_t tick);

enum guard_verdict {
	GUARD_ADMITS,
	GUARD_PREFIX_SPENT, // the prefix is over its budget
	GUARD_TOTAL_SPENT,  // the total limit on punts is exceeded
};
// Charges a punt to its prefix's budget, and returns whether it may go to the control plane.
// Clients with an allocation use a separate, larger budget, and are exempt from the total limit.
enum guard_verdict guard_punt(struct guard *guard, const uint8_t *source, unsigned family,
	bool has_allocation, uint32_t tick);

// Returns true during a flood, that is, if punts arrive faster than the total limit's unreserved
// part allows. A burst of up to GUARD_SHORT_BURST punts does not count as a flood.
bool guard_total_exceeded(struct guard *guard, uint32_t tick);
// Tells if the source's prefix has a live allocation on this worker.
bool guard_knows(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges a signed request to its prefix's budget and to the total limit. Returns whether the
// request may go to the control plane.
//
// Set `has_lease` if the sender is a native client that has already registered with this relay,
// from the same IP address and port. It may then also use the reserved quarter of the total limit.
enum guard_verdict guard_punt_signed(
	struct guard *guard, const uint8_t *source, unsigned family, bool has_lease, uint32_t tick);

// Returns the worker's token buckets that limit the bytes from each sender. They apply to native
// datagrams that one client sends to another without setting up a session ("call") first.
struct byte_budget *guard_senders(struct guard *guard);
// Returns the worker's token buckets that limit the bytes to each recipient. They apply to native
// datagrams that one client sends to another without setting up a session ("call") first.
struct byte_budget *guard_addresses(struct guard *guard);

// Charges a new allocation to the worker's rate limit. Returns false if the limit is exceeded.
// `now` is the TSC.
bool guard_allocation(struct guard *guard, uint64_t now);
// Updates the count of live allocations in the client's prefix. `change` is 1 for a new allocation,
// and -1 for an ended one.
void guard_count_allocation(
	struct guard *guard, const uint8_t *client, unsigned family, int change);
