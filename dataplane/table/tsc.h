// SPDX-License-Identifier: BSD-3-Clause
// The dataplane's clock. Ticks (ticks.h), paces and costs are whole numbers of its cycles, and are
// fine enough only from 1 GHz on. The TSC of x86-64 is that fast. The counter of arm64 often has 25
// MHz, where a tick would last 168 ms. So it is multiplied by a power of two. Any thread.
#pragma once

#include <rte_cycles.h>

#include <stdint.h>

// Returns the shift that brings a counter below 1 GHz to between 2.1 and 4.3 GHz.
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

// Returns the cycles of a second, or 0 before DPDK has started.
static inline uint64_t tsc_hz(void)
{
	return rte_get_tsc_hz() << tsc_shift();
}
