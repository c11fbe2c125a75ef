// SPDX-License-Identifier: BSD-3-Clause
// Rate limits in bytes a second for data by address: for each
// sender, and for each destination address. A keyed hash picks a slot in a table of fixed size.
// Keys that collide share the slot, as in guard_budgets.h. The table stores no address. A full slot
// allows one second of traffic. Owner worker.
//
// A slot is the word of a token bucket (lib/rate/token_bucket.h). Its time counts in bytes, so a
// packet needs no multiplication.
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
	uint64_t now;   // bytes that a slot could have regained since the start
	uint64_t limit; // one second later; no slot is above it
};

struct byte_budget {
	struct keyed_hash_key key;
	uint64_t *slots; // 0 is full, so fresh memory needs no setting up
	struct byte_clock clock;
	uint32_t rate, tick; // at the last use of the clock
	uint64_t hz;
	uint64_t per_tick; // bytes of that rate, times 256
	uint8_t fraction;  // of a byte that the clock lacks, times 256
};

// Allocates the table. Returns false without memory.
bool byte_budget_open(struct byte_budget *budget, uint64_t hz, int socket);
void byte_budget_close(struct byte_budget *budget);
// Sets the clock for another tick or another rate.
void byte_budget_advance(struct byte_budget *budget, uint32_t rate, uint32_t tick);

// Makes the key of a sender: an IPv4 address or an IPv6 /56, whatever ports it has.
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

// Returns the clock at a tick. rate: bytes a second.
static inline struct byte_clock byte_budget_clock(
	struct byte_budget *budget, uint32_t rate, uint32_t tick)
{
	if (__builtin_expect(rate != budget->rate || tick != budget->tick, 0))
		byte_budget_advance(budget, rate, tick);
	return budget->clock;
}

// Returns the value of a slot after a charge. The charge is allowed if that is at most clock.limit.
static inline uint64_t byte_slot_charged(uint64_t slot, struct byte_clock clock, unsigned bytes)
{
	return token_bucket_after(slot, clock.now, bytes);
}

// Charges a slot. Over budget, it returns false and charges nothing.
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
