// SPDX-License-Identifier: BSD-3-Clause
// Prefetches the cache lines that a whole burst needs from the tables, so that the cache misses
// overlap. The caller starts all prefetches in one short loop, may do other work, and calls
// fetch_wait before it uses any line. The loop must be short, because a prefetch that misses the
// TLB holds up the instructions behind it. Page walks overlap only if their prefetches stand close
// together. Any thread may call these functions.
#pragma once

#include <stdint.h>

// Prefetches a cache line into L2. It avoids L1, which tracks fewer outstanding misses than a burst
// has packets. AMD's Zen drops the prefetches that exceed that number.
static inline __attribute__((always_inline)) void fetch_start(const void *line)
{
	__builtin_prefetch(line, 0, 2);
}

// Prefetches `count` cache lines in one tight loop. Use it instead of fetch_start if computing each
// address takes many instructions.
static inline __attribute__((always_inline)) void fetch_start_all(
	const void *const *lines, unsigned count)
{
#pragma GCC unroll 8
	for (unsigned i = 0; i < count; i++)
		fetch_start(lines[i]);
}

// Waits until the prefetched cache lines have arrived, by reading a byte of each. The processor may
// have dropped some or all of the prefetches. Their cache misses then overlap in this short loop.
// Otherwise they would come one by one in the long loop that handles the packets.
static inline void fetch_wait(const void *const *lines, unsigned count)
{
#pragma GCC unroll 8
	for (unsigned i = 0; i < count; i++)
		(void)*(const volatile uint8_t *)lines[i];
}
