// SPDX-License-Identifier: BSD-3-Clause
// Turns the counters of the relay's limits into warnings and series. No I/O but the given stream.
// The event loop's thread.
#pragma once

#include "controlplane/admin/warnings.h"
#include "controlplane/metrics/series.h"

enum { LIMITS_MAX = 80, LIMITS_MINUTES = 5, LIMITS_MINUTE_MS = 60000 };

struct limit {
	const char *label; // of its series
	struct counter_name counter;
	// The warning: "7 EFFECT in the last 5 minutes, because CAUSE: REMEDY"
	const char *effect, *cause, *remedy;
};

extern const struct limit limits_table[];
extern const size_t limits_table_size;
// Tells if the limit's counter means a refusal with this configuration.
bool limits_table_applies(const struct limit *limit, const struct config *config);

// Starts as zeros.
struct limits {
	uint64_t minute; // of the last reading
	struct limit_count {
		uint64_t reading, total;
		uint64_t recent[LIMITS_MINUTES]; // a ring, by minute
	} counts[LIMITS_MAX];
};

// Takes a reading without counting it, because its refusals may be old.
void limits_skip(struct limits *limits, const struct series_totals *totals);
// Counts the refusals since the last reading. With totals NULL, only the time advances.
void limits_count(struct limits *limits, const struct config *config,
	const struct series_totals *totals, uint64_t now_ms);
// Adds a warning for each limit that has refused a client in the last minutes.
void limits_warn(const struct limits *limits, struct warnings *warnings);
// Writes a series for each limit.
void limits_write(const struct limits *limits, FILE *out);
