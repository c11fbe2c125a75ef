// SPDX-License-Identifier: BSD-3-Clause
// A table of token buckets that limit traffic in bytes a second. The relay uses it for data that
// clients send to each other outside a call (docs/protocol/native.md). Each worker (packet thread)
// has two tables: one keyed by the sender, and one by the recipient.
//
// A keyed hash picks a bucket ("slot"). The table stores no keys, so keys that collide share a
// bucket. A full bucket holds one second's worth of bytes.
//
// The buckets use virtual time, as in GCRA. A shared "clock" counts bytes, and advances at the
// allowed rate. Each bucket stores the clock value at which it will be full again. Real time is
// measured in "ticks" of 1 to 4 ms (ticks.h).
#pragma once

#include "dataplane/table/keyed_hash.h"
#include "dataplane/table/ticks.h"
#include "lib/net/address.h"
#include "lib/rate/token_bucket.h"

#include <stdint.h>
#include <string.h>

enum { BYTE_BUDGET_SLOTS = 1 << 15 };

struct byte_clock {
	// The clock's value: the total bytes of refill since the table was created.
	uint64_t now;
	// The highest value that a bucket may store: `now` plus a bucket's capacity in bytes. A
	// bucket at this value has no tokens left.
	uint64_t limit;
};

struct byte_budget {
	struct keyed_hash_key key;
	uint64_t *slots; // token buckets; 0 means full, so zeroed memory is ready for use
	struct byte_clock clock;
	// `rate`: the limit in bytes a second. `tick`: the time when `clock` was last advanced.
	uint32_t rate, tick;
	uint64_t hz;
	uint64_t per_tick; // bytes that a bucket regains in one tick, times 256
	uint8_t fraction;  // the fractional part of clock.now, in units of 1/256 byte
};

// Allocates the table on NUMA node `socket`. `hz` is the TSC frequency. Returns false if out of
// memory.
[[nodiscard]] bool byte_budget_open(struct byte_budget *budget, uint64_t hz, int socket);
void byte_budget_close(struct byte_budget *budget);
// Refills all buckets up to the current time `tick`, by advancing budget->clock. The limit is
// `rate` bytes a second from then on.
void byte_budget_advance(struct byte_budget *budget, uint32_t rate, uint32_t tick);

// Returns the key that identifies a sender: its IPv4 address or its IPv6 /56 prefix. The port is
// ignored.
static inline uint64_t byte_budget_sender_key(const uint8_t *source, unsigned family)
{
	// Builds the key in a register. Writing it to memory in pieces and reading it back as one
	// word would stall store forwarding.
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

// Returns the budget's clock, after advancing it to the current time `tick` (ticks.h). `rate` is
// the limit in bytes a second from now on.
static inline struct byte_clock byte_budget_clock(
	struct byte_budget *budget, uint32_t rate, uint32_t tick)
{
	if (__builtin_expect(rate != budget->rate || tick != budget->tick, 0))
		byte_budget_advance(budget, rate, tick);
	return budget->clock;
}

// Computes a bucket's new value after taking `bytes` from it, without storing that value. `slot` is
// the current value. A result above clock.limit means that the bucket has too few bytes.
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
