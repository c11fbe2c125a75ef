// SPDX-License-Identifier: BSD-3-Clause
// Writes what relayload has found: as text, as JSON (relayload.1 lists the fields), and as a plot.
#pragma once

#include "perf/relayload/arguments.h"
#include "perf/relayload/capacity.h"
#include "perf/relayload/relay_counters.h"

#include <stdio.h>

// What the two machines have counted in a trial.
struct results_counters {
	uint64_t nic_drops; // of this machine
	struct relay_counters relay;
};

struct results {
	const struct arguments *arguments;
	struct capacity search;
	struct results_counters counters[CAPACITY_STEPS_MAX]; // of each step of the search
	const char *version;
	const char *xdp_mode; // NULL: kernel sockets
	bool interrupted;
	unsigned left; // allocations that were not deleted
};

void results_print_head(FILE *out, const struct arguments *arguments);
void results_print_step(FILE *out, const struct capacity_step *step);
// Prints the result for people. It names no address, host or credential, so it can be posted.
void results_print_summary(FILE *out, const struct results *results);
void results_write_json(FILE *out, const struct results *results);
void results_write_plot(FILE *out, const struct results *results);

// Returns a verdict in words for people.
const char *results_verdict(enum verdict verdict);
