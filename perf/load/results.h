// SPDX-License-Identifier: BSD-3-Clause
// Writes what relayload has found: as text, as JSON (relayload.1 lists the fields), and as a plot.
#pragma once

#include "perf/load/arguments.h"
#include "perf/load/capacity.h"

#include <stdio.h>

struct results {
	const struct arguments *arguments;
	struct capacity search;
	const char *version;
	bool interrupted;
	unsigned left; // allocations that were not deleted
};

void results_print_head(FILE *out, const struct arguments *arguments);
void results_print_step(FILE *out, const struct capacity_step *step);
void results_print_summary(FILE *out, const struct results *results);
void results_write_json(FILE *out, const struct results *results);
void results_write_plot(FILE *out, const struct results *results);

// Returns a verdict in words for people.
const char *results_verdict(enum verdict verdict);
