// SPDX-License-Identifier: BSD-3-Clause
// The dataplane's clock: the CPU's cycle counter. The code calls it the TSC, on arm64 too.
//
// Timeouts (ticks.h) and rate limits need a clock of at least 1 GHz for their precision. The TSC of
// x86-64 is that fast, but the counter of arm64 often runs at 25 MHz. So these functions multiply a
// slow counter by a power of two. Any thread may call them.
#pragma once

#include <rte_cycles.h>

#include <stdint.h>

// Returns the left shift that scales a counter slower than 1 GHz to between 2.1 and 4.3 GHz.
// Returns 0 for a faster counter.
static inline unsigned tsc_shift(void)
{
#ifdef __x86_64__
	return 0;
#else
	const uint64_t hz = rte_get_tsc_hz();
	return hz != 0 && hz < 1000000000 ? (unsigned)__builtin_clz((uint32_t)hz) : 0;
#endif
}

static inline uint64_t tsc_now(void)
{
	return rte_rdtsc() << tsc_shift();
}

// Returns the frequency of tsc_now in cycles a second, or 0 before DPDK has started.
static inline uint64_t tsc_hz(void)
{
	return rte_get_tsc_hz() << tsc_shift();
}
