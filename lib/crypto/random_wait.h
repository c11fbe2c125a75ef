// SPDX-License-Identifier: BSD-3-Clause
// Draws exponentially distributed delays, so that the time of one event tells nothing about the
// time of the next. If several senders use such delays, timing does not reveal which one sent a
// message.
//
// The code uses von Neumann's algorithm for exponential sampling. It only compares uniform random
// numbers, and needs no logarithm.
#pragma once

#include <stddef.h>
#include <stdint.h>

// Returns an exponentially distributed random delay with this mean, in the same unit. The delay is
// at most 16 times `mean`.
static inline uint64_t random_wait(
	uint32_t mean, void (*random)(void *context, void *out, size_t size), void *context)
{
	for (uint64_t whole = 0; whole < 16; whole++) {
		uint32_t first, last, next;
		unsigned length = 0;
		random(context, &first, sizeof(first));
		next = first;
		do {
			last = next;
			length++;
			random(context, &next, sizeof(next));
		} while (next < last);
		if (length % 2 == 1)
			return whole * mean + ((uint64_t)first * mean >> 32);
	}
	return UINT64_C(16) * mean;
}
