// SPDX-License-Identifier: BSD-3-Clause
// See guard_filter.h.
#include "dataplane/api/guard_filter.h"

static bool is_wide(const struct net_prefix *prefix)
{
	return prefix->length <
	       (prefix->address.family == NET_IPV4 ? GUARD_NARROW_IPV4 : GUARD_NARROW_IPV6);
}

static void widen_mask(struct guard_filter *filter, const struct net_prefix *prefix)
{
	if (is_wide(prefix))
		filter->wide[prefix->address.family != NET_IPV4][prefix->address.bytes[0]] &=
			__builtin_bswap64(~(UINT64_MAX >> prefix->length));
}

static void set_bit(struct guard_filter *filter, const struct net_prefix *prefix)
{
	const uint64_t bit = guard_filter_bit(
		filter, prefix->address.bytes, prefix->address.family, is_wide(prefix));
	filter->bits[bit / 64] |= UINT64_C(1) << bit % 64;
}

// Passes each block rule to `callback` once for every first byte that it covers.
static void for_each_rule(struct guard_filter *filter, const struct api_guard_rule *rules,
	unsigned count,
	void (*callback)(struct guard_filter *filter, const struct net_prefix *prefix))
{
	for (unsigned i = 0; i < count; i++) {
		struct net_prefix prefix = rules[i].prefix;
		if (rules[i].action != API_GUARD_BLOCK)
			continue;
		for (unsigned left = prefix.length < 8 ? 256u >> prefix.length : 1; left; left--) {
			callback(filter, &prefix);
			prefix.address.bytes[0]++;
		}
	}
}

void guard_filter_fill(
	struct guard_filter *filter, const struct api_guard_rule *rules, unsigned count)
{
	memset(filter->bits, 0, sizeof(filter->bits));
	memset(filter->wide, 0xFF, sizeof(filter->wide));
	for_each_rule(filter, rules, count, widen_mask);
	for_each_rule(filter, rules, count, set_bit);
}
