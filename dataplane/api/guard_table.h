// SPDX-License-Identifier: BSD-3-Clause
// A read-only lookup table of the rules that block or allow source addresses. The dataplane's
// workers, relay-front and relay-services all use it.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/api/guard_filter.h"

#include <stddef.h>

struct guard_range {
	unsigned __int128 first;
	bool blocked;
	uint8_t length;               // of the prefix that blocks it; else 0
	enum api_guard_origin origin; // of that rule; else 0
};

struct guard_table {
	struct guard_filter filter;
	unsigned count[2]; // number of ranges: [0] IPv4, [1] IPv6
	struct guard_range *ranges[2];
	size_t size; // size of this struct in bytes, including `storage`
	struct guard_range storage[];
};

// Builds a lookup table from `count` rules. The rules may be in any order, but no two rules may
// have the same prefix. Returns NULL if out of memory.
struct guard_table *guard_table_create(const struct api_guard_rule *rules, unsigned count);
// Wipes and frees the table.
void guard_table_free(struct guard_table *table);

// Returns true if the source address is blocked. This is the slow path of guard_table_blocks: it
// searches the table without asking the Bloom filter first.
__attribute__((pure)) bool guard_table_search(
	const struct guard_table *table, const uint8_t *source, unsigned family);

// Returns the rule that blocks the address, or zeros. Any thread may call it.
[[nodiscard]] struct api_guard_rule guard_table_rule(
	const struct guard_table *table, const uint8_t *source, unsigned family);

// Returns true if the source address (4 or 16 bytes) is blocked. Any thread may call it.
static inline __attribute__((always_inline)) bool guard_table_blocks(
	const struct guard_table *table, const uint8_t *source, unsigned family)
{
	return __builtin_expect(guard_filter_matches(&table->filter, source, family), 0) &&
	       guard_table_search(table, source, family);
}
