// SPDX-License-Identifier: BSD-3-Clause
// See limits.h.
#include "controlplane/metrics/limits.h"

#include "lib/metrics/metric.h"

#include <inttypes.h>
#include <string.h>

// Updates the reading, and returns its growth. A service that is switched off has no counters.
static uint64_t take_reading(
	const struct limit *limit, const struct series_totals *totals, uint64_t *reading)
{
	const struct api_counter *counter = series_find(totals, limit->counter);
	if (!counter)
		return 0;
	// A counter falls only if its program has restarted.
	const uint64_t before = counter->value < *reading ? 0 : *reading;
	*reading = counter->value;
	return counter->value - before;
}

void limits_skip(struct limits *limits, const struct series_totals *totals)
{
	for (size_t i = 0; i < limits_table_size; i++)
		take_reading(&limits_table[i], totals, &limits->counts[i].reading);
}

void limits_count(struct limits *limits, const struct config *config,
	const struct series_totals *totals, uint64_t now_ms)
{
	const uint64_t minute = now_ms / LIMITS_MINUTE_MS;
	for (size_t i = 0; i < limits_table_size; i++) {
		struct limit_count *count = &limits->counts[i];
		const uint64_t more =
			totals ? take_reading(&limits_table[i], totals, &count->reading) : 0;
		for (unsigned age = 0; age < LIMITS_MINUTES && minute - age > limits->minute; age++)
			count->recent[(minute - age) % LIMITS_MINUTES] = 0;
		if (!limits_table_applies(&limits_table[i], config)) {
			memset(count->recent, 0, sizeof(count->recent));
			continue;
		}
		count->recent[minute % LIMITS_MINUTES] += more;
		count->total += more;
	}
	limits->minute = minute;
}

void limits_warn(const struct limits *limits, struct warnings *warnings)
{
	for (size_t i = 0; i < limits_table_size; i++) {
		const struct limit *limit = &limits_table[i];
		uint64_t sum = 0;
		for (unsigned minute = 0; minute < LIMITS_MINUTES; minute++)
			sum += limits->counts[i].recent[minute];
		if (sum)
			status_warn(warnings,
				"%" PRIu64 " %s in the last %d minutes, because %s: %s", sum,
				limit->effect, LIMITS_MINUTES, limit->cause, limit->remedy);
	}
}

void limits_write(const struct limits *limits, FILE *out)
{
	const struct metric m = metric_begin(out, METRIC_limit_refusals_total);
	for (size_t i = 0; i < limits_table_size; i++)
		metric_value(m, limits->counts[i].total, limits_table[i].label);
}
