// SPDX-License-Identifier: BSD-3-Clause
// A table of rate limit counters, used either as fixed windows or as leaky buckets. A keyed hash
// selects one of a fixed number of slots. Two keys rarely collide; then they share one limit, and
// may be refused early.
#pragma once

#include <stddef.h>
#include <stdint.h>

struct budget {
	uint8_t key[16];
	uint32_t mask, swept;
	struct budget_place {
		uint32_t until, used; // leaky bucket: time of the last update, and the level then
	} * places;
};

// Allocates `places` slots, a power of 2. Returns 0 or -ENOMEM.
[[nodiscard]] int budget_open(struct budget *budget, uint32_t places);
void budget_close(struct budget *budget);
// Returns the amount that the key `who` has used in its window, or 0 if the window has ended.
uint32_t budget_used(const struct budget *budget, const void *who, size_t size, uint32_t now);
// Charges `amount` to the key `who`; a negative amount is a refund. If the key has no window,
// starts one that ends at `until` (s).
void budget_use(struct budget *budget, const void *who, size_t size, uint32_t now, uint32_t until,
	int32_t amount);

// Returns the level of the key's leaky bucket, which drains `rate` an hour. So the table keeps
// nothing about a key that stays below that rate.
uint32_t budget_level(
	const struct budget *budget, const void *who, size_t size, uint32_t now, uint32_t rate);
// Adds `amount` to the key's leaky bucket. A negative amount is a refund.
void budget_pour(struct budget *budget, const void *who, size_t size, uint32_t now, uint32_t rate,
	int32_t amount);

// Wipes the expired slots in one part of the table. Call it about once a second. rate: the hourly
// drain of leaky buckets; 0 for fixed windows.
void budget_sweep(struct budget *budget, uint32_t now, uint32_t rate);
