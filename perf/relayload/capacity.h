// SPDX-License-Identifier: BSD-3-Clause
// Searches for the highest number of calls that holds: doubles it, then bisects to 5 %. A number
// must fail twice to count, because one pause of a machine can spoil a trial. No I/O.
#pragma once

#include "perf/relayload/verdict.h"

// A million calls take 20 doublings or halvings and 5 bisections, each at most twice.
enum { CAPACITY_STEPS_MAX = 64 };

// What is kept of a trial.
struct capacity_step {
	unsigned calls, allocations, replaced;
	uint64_t due, sent, lost, dropped_here, duplicates; // packets
	double rate, mbits;                                 // packets and payload a second
	double wire_mbits;                                  // with all headers and Ethernet's gaps
	double loss;                                        // percent
	double p50_ms, p99_ms;
	bool strained; // this machine sent too few packets, or dropped some
	enum verdict verdict;
	struct engine_failure failure;
};

// The caller sets the first four members.
struct capacity {
	unsigned next; // calls of the next trial; 0: the search has ended
	unsigned most;
	double seconds, tolerated;
	const struct capacity_step *best;  // the highest that held; NULL: none
	const struct capacity_step *limit; // the lowest that failed; NULL: none
	unsigned count;
	struct capacity_step steps[CAPACITY_STEPS_MAX];
};

// Takes the trial of `next` calls, and chooses the one after it. Returns what it has kept.
const struct capacity_step *capacity_add(struct capacity *search, const struct engine_trial *trial);
