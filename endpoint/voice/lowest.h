// SPDX-License-Identifier: BSD-3-Clause
// The lowest level of the last half second. A device takes and delivers what is its own to decide,
// 5 ms or 43 ms at once, so a single reading says little of its clock: only what is never used up
// is too much, and only what is nearly used up at times is too little.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { LOWEST_READINGS = 25 }; // one each 20 ms

struct lowest {
	long level[LOWEST_READINGS];
	unsigned next, count;
};

// Returns false until there are readings of half a second.
static inline bool lowest_add(struct lowest *lowest, size_t level, long *out)
{
	lowest->level[lowest->next] = (long)level;
	lowest->next = (lowest->next + 1) % LOWEST_READINGS;
	if (lowest->count < LOWEST_READINGS)
		lowest->count++;
	*out = lowest->level[0];
	for (unsigned i = 1; i < lowest->count; i++)
		if (lowest->level[i] < *out)
			*out = lowest->level[i];
	return lowest->count == LOWEST_READINGS;
}

// Samples were added or left out: the readings are as if that had been before them.
static inline void lowest_shift(struct lowest *lowest, long samples)
{
	for (unsigned i = 0; i < lowest->count; i++)
		lowest->level[i] += samples;
}
