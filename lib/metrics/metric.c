// SPDX-License-Identifier: BSD-3-Clause
// See metric.h.
#include "lib/metrics/metric.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>

#define LABEL(name, values)        #name,
#define ROW(name, type, help, ...) {"blindrelay_" #name, TYPE_##type, help, {__VA_ARGS__}},
#define TYPE_counter               "counter"
#define TYPE_gauge                 "gauge"
#define TYPE_histogram             "histogram"
#define TYPE_summary               "summary"

static const struct {
	const char *name, *type, *help, *labels[METRIC_LABELS_MAX];
} rows[] = {METRICS(ROW, LABEL)};

struct metric metric_begin(FILE *out, enum metric_name name)
{
	fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", rows[name].name, rows[name].help,
		rows[name].name, rows[name].type);
	return (struct metric){out, name};
}

// Writes a line up to its value. bound: of a bucket, or nullptr.
static void begin_line(
	struct metric metric, const char *suffix, struct metric_labels labels, const char *bound)
{
	const char *const *names = rows[metric.name].labels;
	char separator = '{';
	fprintf(metric.out, "%s%s", rows[metric.name].name, suffix);
	for (unsigned i = 0; i < METRIC_LABELS_MAX; i++) {
		assert((names[i] == nullptr) == (labels.values[i] == nullptr));
		if (labels.values[i] == nullptr)
			continue;
		fprintf(metric.out, "%c%s=\"", separator, names[i]);
		for (const char *c = labels.values[i]; *c; c++)
			fputc(*c == '"' || *c == '\\' || (unsigned char)*c < ' ' ? '?' : *c,
				metric.out);
		fputc('"', metric.out);
		separator = ',';
	}
	if (bound)
		fprintf(metric.out, "%cle=\"%s\"", separator, bound);
	fputs(bound || separator == ',' ? "} " : " ", metric.out);
}

void metric_series(struct metric metric, uint64_t value, struct metric_labels labels)
{
	begin_line(metric, "", labels, nullptr);
	fprintf(metric.out, "%" PRIu64 "\n", value);
}

void metric_single(FILE *out, enum metric_name name, uint64_t value)
{
	metric_series(metric_begin(out, name), value, METRIC_LABELS());
}

void metric_seconds(struct metric metric, double seconds, struct metric_labels labels)
{
	begin_line(metric, "", labels, nullptr);
	fprintf(metric.out, "%.3f\n", seconds);
}

void metric_bucket(struct metric metric, double bound, uint64_t count, struct metric_labels labels)
{
	char text[32] = "+Inf";
	if (isfinite(bound))
		snprintf(text, sizeof(text), "%g", bound);
	begin_line(metric, "_bucket", labels, text);
	fprintf(metric.out, "%" PRIu64 "\n", count);
}

void metric_sum(
	struct metric metric, double sum, int decimals, uint64_t count, struct metric_labels labels)
{
	begin_line(metric, "_sum", labels, nullptr);
	fprintf(metric.out, "%.*f\n", decimals, sum);
	begin_line(metric, "_count", labels, nullptr);
	fprintf(metric.out, "%" PRIu64 "\n", count);
}
