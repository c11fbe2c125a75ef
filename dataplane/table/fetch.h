// SPDX-License-Identifier: BSD-3-Clause
// Prefetches the table entries for a whole burst of packets, so that the cache misses overlap. The
// caller starts all prefetches in one loop, may do other work, and calls fetch_wait before it reads
// the entries. Keep that loop short: the processor overlaps the TLB misses of prefetches only if
// few instructions lie between them. Any thread may call these functions.
#pragma once

#include <stdint.h>

// Prefetches a cache line into L2. Prefetching into L1 would not work for a whole burst, because L1
// allows too few outstanding misses. AMD's Zen processors drop the excess prefetches.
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

// Waits until the prefetched cache lines have arrived, by reading one byte of each. This also loads
// any line whose prefetch the processor has dropped. In this short loop those cache misses overlap,
// which they would not do during packet processing.
static inline void fetch_wait(const void *const *lines, unsigned count)
{
#pragma GCC unroll 8
	for (unsigned i = 0; i < count; i++)
		(void)*(const volatile uint8_t *)lines[i];
}
