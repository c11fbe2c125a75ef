// SPDX-License-Identifier: BSD-3-Clause
// The clock of generators that do not start DPDK.
#pragma once

#include <stdint.h>
#include <time.h>

#define CLOCK_MS UINT64_C(1000000)

static inline uint64_t clock_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 * CLOCK_MS + (uint64_t)now.tv_nsec;
}
