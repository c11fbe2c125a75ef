// SPDX-License-Identifier: BSD-3-Clause
// Rate limits that protect the relay from floods of unauthenticated packets. A flood may force a
// new client to retransmit, but never harms the traffic of a live TURN allocation.
//
// Terms:
// - punt: a request that a worker passes to the control plane.
// - prefix: the /24 (IPv4) or /56 (IPv6) of a packet's source address.
// - budget: a token bucket. Each prefix has its own budgets for punts and for the bytes of replies.
// - total limit: one limit on the punts from all clients without an allocation. It protects the
//   control plane from a distributed flood.
// - signed request: a punt in the relay's own ("native") protocol that needs a signature check.
//
// Each worker has its own struct guard. Only that worker calls these functions, unless noted
// otherwise. A `tick` argument is the current time (ticks.h).
#pragma once

#include "dataplane/api/messages.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	// The size of the hash table that counts the live allocations of each prefix. Prefixes
	// that collide share a counter. With n prefixes in the table, the chance of a false
	// positive is at most n / GUARD_KNOWN.
	GUARD_KNOWN = 1 << 18,
	// 1/GUARD_KEPT_OF of the total limit is reserved for prefixes that already have an
	// allocation on this worker. New clients there can thus allocate during a flood.
	GUARD_KEPT_OF = 4,
	// guard_total_exceeded ignores a burst of up to this many requests above the total rate.
	GUARD_SHORT_BURST = 256,
	// Defaults of struct api_guard_limits.
	GUARD_REPLY_BYTES = 256 * 1024,
	GUARD_PUNTS = 2000,
	GUARD_PUNTS_WITH_ALLOCATION = 20000,
	GUARD_PUNTS_TOTAL = 50000,
	GUARD_NEW_ALLOCATIONS = 20000,
	// A signed request from a client that has registered with this relay costs this many punts
	// of its prefix's budget. TURN clients with an allocation share that budget, and must not
	// be starved. The default budget allows 2,500 such requests a second.
	GUARD_SIGNED_OF_PREFIX = 8,
	// A signed request counts as this many punts against the total limit, because it is more
	// work for the control plane. The signature check alone costs ten times as much as TURN's
	// HMAC.
	GUARD_SIGNED_OF_TOTAL = 3,
	// Signed requests may use 1/GUARD_SIGNED_SHARE of the unreserved part of the total limit,
	// so that they cannot crowd out new TURN clients. By default, that is 6,250 requests a
	// second. One core can verify about 16,700.
	GUARD_SIGNED_SHARE = 2,
	// The token bucket for signed requests holds 1/8 of a second's worth of tokens.
	GUARD_SIGNED_BURST = 8,
	// Limits traffic amplification by STUN Binding replies. Any bytes of a reply beyond 1.4
	// times the size of its request count as "excess". (With RFC 5780's attributes, the factor
	// can reach 1.75.) A worker sends each prefix at most this many excess bytes a second.
	GUARD_EXCESS_BYTES = 128,
	GUARD_EXCESS_BURST = 512,
};

// One worker's budgets, in a hash table of fixed size. Prefixes whose keyed hashes collide share
// their budgets. So spoofed sources can neither grow the table nor evict anything.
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
// Charges a punt to its prefix's budget, and returns whether it may go to the control plane.
// Clients with an allocation use a separate, larger budget, and are exempt from the total limit.
enum guard_verdict guard_punt(struct guard *guard, const uint8_t *source, unsigned family,
	bool has_allocation, uint32_t tick);

// Detects a flood of punts. Returns true if punts arrive faster than the unreserved part of the
// total limit allows. Ignores a burst of up to GUARD_SHORT_BURST punts.
bool guard_total_exceeded(struct guard *guard, uint32_t tick);
// Tells if the source's prefix has a live allocation on this worker.
bool guard_knows(const struct guard *guard, const uint8_t *source, unsigned family);

// Charges a signed request to its prefix's budget and to the total limit, and returns whether it
// may go to the control plane. `has_lease` is true if the relay already knows the sender at this IP
// address and port. Such a sender may also use the reserved part of the total limit.
enum guard_verdict guard_punt_signed(
	struct guard *guard, const uint8_t *source, unsigned family, bool has_lease, uint32_t tick);

// Returns the worker's table of byte rate limits for each sender. They apply to datagrams that a
// client sends to another client's id, without setting up a call first.
struct byte_budget *guard_senders(struct guard *guard);
// Returns the worker's table of byte rate limits for each recipient. They apply to datagrams that
// are sent to a client's id (its "address") outside a call.
struct byte_budget *guard_addresses(struct guard *guard);

// Charges a new allocation to the worker's rate limit. Returns false if the limit is exceeded.
// `now` is the TSC.
bool guard_allocation(struct guard *guard, uint64_t now);
// Updates the count of live allocations in the client's prefix. `change` is 1 for a new allocation,
// and -1 for an ended one.
void guard_count_allocation(
	struct guard *guard, const uint8_t *client, unsigned family, int change);
