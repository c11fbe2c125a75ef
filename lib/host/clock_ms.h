// SPDX-License-Identifier: BSD-3-Clause
// Reads a clock of the kernel in milliseconds. Any thread.
#pragma once

#include <stdint.h>
#include <time.h>

// CLOCK_MONOTONIC is also the clock of uv_hrtime. CLOCK_BOOTTIME goes on while the machine sleeps.
static inline uint64_t clock_ms(clockid_t clock)
{
	struct timespec now = {};

	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}
