// SPDX-License-Identifier: BSD-3-Clause
// Rate limits, in bytes a second, for data of the native protocol outside a call. Such data is sent
// to a client's 32-byte address. One table limits each sender, and another each destination
// address. A keyed hash picks a slot in a table of fixed size. Keys that collide share the slot, as
// in guard_budgets.h. The table stores no address. A slot allows a burst of one second. Each worker
// has its own tables.
//
// A slot is a token bucket in one word: the time at which the bucket is full again
// (lib/rate/token_bucket.h). Time is measured in bytes: the clock advances by the allowed rate each
// second. So charging a packet is an addition, and needs no multiplication.
#pragma once

#include "dataplane/table/keyed_hash.h"
#include "dataplane/table/ticks.h"
#include "lib/net/address.h"
#include "lib/rate/token_bucket.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

enum { BYTE_BUDGET_SLOTS = 1 << 15 };

struct byte_clock {
	// The current time, measured as the bytes that the rate has allowed since the start.
	uint64_t now;
	uint64_t limit; // `now` plus one second of bytes; no slot's value exceeds it
};

struct byte_budget {
	struct keyed_hash_key key;
	uint64_t *slots; // token buckets; 0 means full, so zeroed memory is ready for use
	struct byte_clock clock;
	// The rate (bytes a second) and the time (ticks.h) at the last update of `clock`.
	uint32_t rate, tick;
	uint64_t hz;
	uint64_t per_tick; // bytes that a bucket regains in one tick, times 256
	uint8_t fraction;  // the remainder of clock.now, in 1/256 of a byte
};

// Allocates the table. Returns false without memory.
bool byte_budget_open(struct byte_budget *budget, uint64_t hz, int socket);
void byte_budget_close(struct byte_budget *budget);
// Advances budget->clock to `tick`, and applies `rate` (bytes a second) from then on.
void byte_budget_advance(struct byte_budget *budget, uint32_t rate, uint32_t tick);

// Returns the key that identifies a sender: its IPv4 address or its IPv6 /56 prefix. The port is
// ignored.
static inline uint64_t byte_budget_sender_key(const uint8_t *source, unsigned family)
{
	// Loads whole words, because a word that was stored in pieces stalls store forwarding.
	uint64_t word;
	if (family == NET_IPV4) {
		uint32_t address;
		memcpy(&address, source, sizeof(address));
		word = address;
	} else {
		memcpy(&word, source, sizeof(word));
		word &= 0xFFFFFFFFFFFFFF;
	}
	return word | (uint64_t)family << 56;
}

static inline uint64_t byte_budget_sender(
	const struct byte_budget *budget, const uint8_t *source, unsigned family)
{
	const uint64_t key = byte_budget_sender_key(source, family);
	return keyed_hash(&budget->key, &key, 1);
}

static inline uint64_t *byte_budget_slot(const struct byte_budget *budget, uint64_t hash)
{
	return &budget->slots[hash >> 32 & (BYTE_BUDGET_SLOTS - 1)];
}

static inline void byte_budget_prefetch(const struct byte_budget *budget, uint64_t hash)
{
	__builtin_prefetch(byte_budget_slot(budget, hash), 1);
}

// Advances the budget's clock by the bytes that `rate` (bytes a second) allows until the time
// `tick` (ticks.h), and returns that clock.
static inline struct byte_clock byte_budget_clock(
	struct byte_budget *budget, uint32_t rate, uint32_t tick)
{
	if (__builtin_expect(rate != budget->rate || tick != budget->tick, 0))
		byte_budget_advance(budget, rate, tick);
	return budget->clock;
}

// Returns the value that the token bucket `slot` would have after a charge of `bytes`. The charge
// is allowed if the result is at most clock.limit.
static inline uint64_t byte_slot_charged(uint64_t slot, struct byte_clock clock, unsigned bytes)
{
	return token_bucket_after(slot, clock.now, bytes);
}

// Takes `bytes` from the token bucket *slot. Returns false, and takes nothing, if the bucket has
// too few.
static inline bool byte_slot_spend(uint64_t *slot, struct byte_clock clock, unsigned bytes)
{
	const uint64_t charged = byte_slot_charged(*slot, clock, bytes);
	if (__builtin_expect(charged > clock.limit, 0))
		return false;
	*slot = charged;
	return true;
}

static inline bool byte_budget_spend(
	struct byte_budget *budget, uint64_t hash, unsigned bytes, uint32_t rate, uint32_t tick)
{
	return byte_slot_spend(
		byte_budget_slot(budget, hash), byte_budget_clock(budget, rate, tick), bytes);
}
