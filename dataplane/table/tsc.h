// SPDX-License-Identifier: BSD-3-Clause
// The dataplane's clock, which the code calls the TSC on every processor. Ticks (units of 2^22
// cycles, ticks.h) and rate limits count whole cycles, so they need a clock of at least 1 GHz. The
// TSC of x86-64 is that fast. The counter of arm64 often runs at 25 MHz, where a tick would last
// 168 ms. So this file multiplies a slow counter by a power of two. Any thread may call these
// functions.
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
