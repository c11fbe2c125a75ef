// SPDX-License-Identifier: BSD-3-Clause
// The clocks that the main lcore goes by, in one place, so that a simulation can put others there.
#include "dataplane/server/dataplane.h"
#include "dataplane/table/tsc.h"
#include "lib/host/clock_ms.h"

uint64_t dataplane_now_ms(void)
{
	return clock_ms(CLOCK_MONOTONIC);
}

uint64_t dataplane_now_tsc(void)
{
	return tsc_now();
}
