// SPDX-License-Identifier: BSD-3-Clause
// See gather.h.

#include "lib/rate/gather.h"

void gather_allow(struct gather *gather, uint64_t ticks_per_us, uint64_t budget_us)
{
	gather->budget = ticks_per_us * budget_us;
	gather->window = ticks_per_us * GATHER_WINDOW_US;
}

uint64_t gather_sleep_time(struct gather *gather, uint64_t now, uint64_t packets)
{
	if (now - gather->begin >= gather->window) {
		uint64_t count = packets - gather->seen;
		gather->gap = count ? (now - gather->begin) / count : UINT64_MAX;
		gather->begin = now;
		gather->seen = packets;
	}
	if (gather->gap > gather->budget / GATHER_LEAST)
		return 0;
	uint64_t shortest = gather->budget / GATHER_SHORTEST;
	uint64_t length =
		gather->budget > gather->late + shortest ? gather->budget - gather->late : shortest;
	uint64_t fills = gather->gap * GATHER_MOST;
	return length < fills ? length : fills;
}

uint64_t gather_spare_time(const struct gather *gather)
{
	if (gather->gap > gather->budget)
		return 0;
	const uint64_t nap = gather->gap * GATHER_MOST + gather->late;
	return nap < gather->budget ? gather->budget - nap : 0;
}

void gather_record_nap(struct gather *gather, uint64_t asked, uint64_t lasted)
{
	uint64_t late = lasted > asked ? lasted - asked : 0;
	// A pause of the machine says nothing about timers.
	if (late > gather->budget)
		late = gather->budget;
	gather->late -= gather->late / GATHER_LATE_WEIGHT;
	gather->late += late / GATHER_LATE_WEIGHT;
}
