// SPDX-License-Identifier: BSD-3-Clause
// What the relay counts as series for Prometheus, and as lines for the log at debug. At most 417
// series with those of the probes, and four more for each worker. No label comes from a client. No
// I/O but the given stream.
#pragma once

#include "controlplane/admin/counters.h"
#include "controlplane/service.h"

#include <stdio.h>

enum { SERIES_TOTALS_MAX = 1024, SERIES_WORKERS_MAX = 64 };

// Counters over all workers.
struct series_totals {
	struct api_counter list[SERIES_TOTALS_MAX];
	size_t count, next;
};

struct series_worker {
	uint64_t busy_cycles, idle_cycles;
	double busy_s, idle_s;
	bool turns; // has done so since the last look
};

struct series_facts {
	struct admin_status status;
	struct api_gauges gauges;
	struct series_totals totals;
	struct series_worker workers[SERIES_WORKERS_MAX];
	unsigned worker_count;
	bool port_up, reload_failed;
	uint64_t dataplane_start_s; // UNIX time
};

// Counts one more counter in.
void series_add(struct series_totals *totals, const struct api_counter *counter);
// Returns nullptr if the counter's service is switched off or does not answer.
const struct api_counter *series_find(const struct series_totals *totals, struct counter_name name);
// Returns 0 in that case.
uint64_t series_value(const struct series_totals *totals, struct counter_name name);
// What a worker has done since the last look, elapsed_s ago; 0: there was none.
void series_add_worker(
	struct series_facts *facts, const struct api_worker *worker, double elapsed_s);

void series_write(const struct series_facts *facts, const struct service_certificate *certificates,
	unsigned certificate_count, FILE *out);
// Why clients are not served. NULL: they are, as far as the control plane knows.
const char *series_trouble(const struct series_facts *facts);

// Calls tell for each decision that was taken since `before`, with how often and the reason.
void series_decisions(const struct series_totals *before, const struct series_totals *now,
	void (*tell)(void *context, uint64_t times, const char *what), void *context);
