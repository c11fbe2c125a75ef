// SPDX-License-Identifier: BSD-3-Clause
// Counts CPU cores, to scale thread counts and limits.
#pragma once

#include <sched.h>

enum { CORES_LEAST = 2, CORES_MAX = 64 };

// Counts the cores that this thread may use, clamped to CORES_LEAST and CORES_MAX.
static inline unsigned cores_count(void)
{
	cpu_set_t set;
	const int count = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : 0;
	return count < CORES_LEAST ? CORES_LEAST : count > CORES_MAX ? CORES_MAX : (unsigned)count;
}
