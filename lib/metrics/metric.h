// SPDX-License-Identifier: BSD-3-Clause
// Writes metrics in the text format of Prometheus. Any thread.
//
//     struct metric m = metric_begin(out, METRIC_handshakes_total);
//     metric_value(m, 7, "done");
#pragma once

#include "lib/metrics/declarations.h"

#include <stdint.h>
#include <stdio.h>

#define METRIC_ENUM(name, ...) METRIC_##name,
enum metric_name { METRICS(METRIC_ENUM, ) };

// A metric whose series are being written.
struct metric {
	FILE *out;
	enum metric_name name;
};

constexpr unsigned METRIC_LABELS_MAX = 2;

// A value for each label of the metric, in the order of its declaration (asserted). A quote, a
// backslash or a control character in one is written as "?".
struct metric_labels {
	const char *values[METRIC_LABELS_MAX];
};
#define METRIC_LABELS(...) ((struct metric_labels){{__VA_ARGS__}})

// Writes the help and the type. All series of the metric must follow before the next one begins.
[[nodiscard]] struct metric metric_begin(FILE *out, enum metric_name name);
// Writes a whole counter or gauge that has no labels.
void metric_single(FILE *out, enum metric_name name, uint64_t value);

// Writes a series of a counter or a gauge.
void metric_series(struct metric metric, uint64_t value, struct metric_labels labels);
#define metric_value(metric, value, ...) metric_series(metric, value, METRIC_LABELS(__VA_ARGS__))
// The same for a time, to the millisecond.
void metric_seconds(struct metric metric, double seconds, struct metric_labels labels);

// Writes a bucket of a histogram: the count of samples up to `bound`, which may be INFINITY.
void metric_bucket(struct metric metric, double bound, uint64_t count, struct metric_labels labels);
// Writes the sum, with that many decimals, and the count of a summary or a histogram.
void metric_sum(struct metric metric, double sum, int decimals, uint64_t count,
	struct metric_labels labels);
