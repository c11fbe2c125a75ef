// SPDX-License-Identifier: BSD-3-Clause
// Clocks that stand still, so that an input does the same each time. Include once per program, and
// name time, clock_gettime, uv_now and uv_hrtime in its "wrap" lines.
#pragma once

#include <stdint.h>
#include <time.h>

enum { STILL_S = 1800000000 };

time_t __wrap_time(time_t *out);
time_t __wrap_time(time_t *out)
{
	if (out)
		*out = STILL_S;
	return STILL_S;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *out);
int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
	(void)clock;
	*out = (struct timespec){.tv_sec = STILL_S};
	return 0;
}

uint64_t __wrap_uv_now(const void *loop);
uint64_t __wrap_uv_now(const void *loop)
{
	(void)loop;
	return STILL_S * UINT64_C(1000);
}

uint64_t __wrap_uv_hrtime(void);
uint64_t __wrap_uv_hrtime(void)
{
	return STILL_S * UINT64_C(1000000000);
}
