// SPDX-License-Identifier: BSD-3-Clause
// Any text as the output of relayload's --relayctl: a line for the workers, then the ports. Each
// share is a percentage, also after an earlier reading is subtracted.
//
// topic: load
#include "perf/relayload/relay_counters.h"
#include "tests/fuzz/demand.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *workers = strndup((const char *)data, size), *ports = workers;
	struct relay_counters counters;
	strsep(&ports, "\n");
	const bool valid = relay_counters_parse(workers, ports ? ports : "", &counters);
	DEMAND(valid == (counters.workers > 0) && counters.workers <= RELAY_COUNTERS_WORKERS_MAX);
	relay_counters_subtract(&counters, &(struct relay_counters){2, {5, 5}, 1});
	for (unsigned i = 0; i < counters.workers; i++) {
		const double share = relay_counters_share(&counters, i);
		DEMAND(share >= 0 && share < 100.001);
	}
	free(workers);
	return 0;
}
