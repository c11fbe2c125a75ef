// SPDX-License-Identifier: BSD-3-Clause
// See ranges.h.
#include "lib/net/ranges.h"

#include <stdlib.h>

// Returns the next address (step 1) or the one before (step -1). The ends of a family wrap.
static struct net_address beside(const struct net_address *address, int step)
{
	struct net_address out = *address;
	for (unsigned i = out.family == NET_IPV4 ? 4 : 16; i-- > 0;) {
		out.bytes[i] = (uint8_t)(out.bytes[i] + step);
		if (out.bytes[i] != (step > 0 ? 0 : UINT8_MAX))
			break;
	}
	return out;
}

static int compare_firsts(const void *a, const void *b)
{
	return net_address_compare(
		&((const struct net_range *)a)->first, &((const struct net_range *)b)->first);
}

static bool reaches(const struct net_range *range, const struct net_range *later)
{
	const struct net_address behind = beside(&range->last, 1);
	return net_address_compare(&later->first, &range->last) <= 0 ||
	       net_address_equal(&later->first, &behind);
}

unsigned net_ranges_merge(struct net_range *ranges, unsigned count)
{
	unsigned last = 0;
	if (count == 0)
		return 0;
	qsort(ranges, count, sizeof(*ranges), compare_firsts);
	for (unsigned i = 1; i < count; i++)
		if (!reaches(&ranges[last], &ranges[i]))
			ranges[++last] = ranges[i];
		else if (net_address_compare(&ranges[i].last, &ranges[last].last) > 0)
			ranges[last].last = ranges[i].last;
	return last + 1;
}

static int compare_with_range(const void *address, const void *item)
{
	const struct net_range *range = item;
	if (net_address_compare(address, &range->first) < 0)
		return -1;
	return net_address_compare(address, &range->last) > 0;
}

bool net_ranges_cover(const struct net_range *merged, unsigned count, const struct net_range *range)
{
	const struct net_range *found =
		bsearch(&range->first, merged, count, sizeof(*merged), compare_with_range);
	return found != NULL && net_address_compare(&range->last, &found->last) <= 0;
}

unsigned net_ranges_cut(const struct net_range *merged, unsigned count,
	const struct net_range *holes, unsigned hole_count, struct net_range *out)
{
	unsigned written = 0, h = 0;
	for (unsigned i = 0; i < count; i++) {
		struct net_range rest = merged[i];
		bool has_rest = true;
		while (h < hole_count && net_address_compare(&holes[h].first, &rest.last) <= 0) {
			const struct net_range *hole = &holes[h];
			if (net_address_compare(&hole->first, &rest.first) > 0)
				out[written++] =
					(struct net_range){rest.first, beside(&hole->first, -1)};
			has_rest = net_address_compare(&hole->last, &rest.last) < 0;
			if (!has_rest)
				break; // the hole may reach into the next range
			if (net_address_compare(&hole->last, &rest.first) >= 0)
				rest.first = beside(&hole->last, 1);
			h++;
		}
		if (has_rest)
			out[written++] = rest;
	}
	return written;
}
