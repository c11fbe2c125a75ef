// SPDX-License-Identifier: BSD-3-Clause
// Sets of IP addresses, stored as lists of ranges. A list is called "merged" if it is sorted and no
// two of its ranges overlap or touch. Any thread may call these functions.
#pragma once

#include "lib/net/address.h"

// Sorts a list of ranges in place, and joins ranges that overlap or touch. Returns its new length.
unsigned net_ranges_merge(struct net_range *ranges, unsigned count);

// Tells if a merged list holds all addresses of a range.
bool net_ranges_cover(
	const struct net_range *merged, unsigned count, const struct net_range *range);

// Writes to `out` the address ranges that are in `merged` but not in `holes`, and returns their
// number. Both lists must be merged. `out` needs room for count + hole_count ranges.
unsigned net_ranges_cut(const struct net_range *merged, unsigned count,
	const struct net_range *holes, unsigned hole_count, struct net_range *out);
