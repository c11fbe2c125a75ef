// SPDX-License-Identifier: BSD-3-Clause
// A Bloom filter that spares most sources the search in the block rules (guard_table.c).
//
// Each block rule sets the bit of one prefix that contains it. For a narrow rule, that is its /24
// or /48. All wider rules with the same first byte take the length of the widest among them. So a
// source needs two probes, however many rules there are. A false positive only costs the search,
// so the hash needs no key. Main writes a filter once; then any thread may read it.
#pragma once

#include "dataplane/api/messages.h"

#include <string.h>

enum { GUARD_FILTER_BITS = 17, GUARD_NARROW_IPV4 = 24, GUARD_NARROW_IPV6 = 48 };

struct guard_filter {
	uint64_t bits[(1 << GUARD_FILTER_BITS) / 64];
	uint64_t wide[2][256]; // masks in network order, by family (1: IPv6) and first byte
};

// Makes the filter of these rules.
void guard_filter_fill(
	struct guard_filter *filter, const struct api_guard_rule *rules, unsigned count);

// Returns the number of an address's bit for wide rules, or for narrow ones.
static inline __attribute__((always_inline)) uint64_t guard_filter_bit(
	const struct guard_filter *filter, const uint8_t *address, unsigned family, bool is_wide)
{
	const uint64_t golden = 0x9E3779B97F4A7C15u;
	// A factor with so many low zeros lets the bytes behind the narrow prefix overflow.
	const unsigned zeros = 64u - (family == NET_IPV4 ? GUARD_NARROW_IPV4 : GUARD_NARROW_IPV6);
	uint32_t first;
	memcpy(&first, address, sizeof(first));
	uint64_t word = first;
	if (family != NET_IPV4)
		memcpy(&word, address, sizeof(word));
	if (is_wide)
		word &= filter->wide[family != NET_IPV4][address[0]];
	return word * ((golden >> zeros | 1) << zeros) >> (64 - GUARD_FILTER_BITS);
}

// Returns false only if no block rule contains the source, which has 4 or 16 bytes.
static inline __attribute__((always_inline)) bool guard_filter_matches(
	const struct guard_filter *filter, const uint8_t *source, unsigned family)
{
	const uint64_t narrow = guard_filter_bit(filter, source, family, false);
	const uint64_t wide = guard_filter_bit(filter, source, family, true);
	return filter->bits[narrow / 64] >> narrow % 64 & 1 ||
	       filter->bits[wide / 64] >> wide % 64 & 1;
}
