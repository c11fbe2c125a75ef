// SPDX-License-Identifier: BSD-3-Clause
// One run at one rate: what was asked, what was sent, what came back, and how late. Any clock; one
// thread.
#pragma once

#include "perf/generator/histogram.h"

#include <stdint.h>

struct trial {
	double asked, offered;   // packets/s
	double rate_back;        // received/s while sending
	uint64_t sent, received; // sent counts what was refused, too
	uint64_t refused;        // the device under test had left no room
	uint64_t flood_sent, flood_refused;
	uint64_t other;           // received, but not of this trial's flows
	uint64_t foul;            // ours, but not as it should have come back
	double busy;              // share of the generator's time in which it had work
	uint64_t silence;         // TSC: the longest time in which no packet came back
	struct histogram latency; // TSC
};

static inline int64_t trial_lost(const struct trial *t)
{
	return (int64_t)(t->sent - t->received);
}

// Did the generator keep up with the rate? (A refused packet was offered.) What it falls short of
// is in `offered`, which is what a result should quote.
static inline bool trial_offered(const struct trial *t)
{
	return t->offered >= t->asked * 0.95;
}

// Prints one JSON object. extra: further members (`"frame":64,`) or "". hz: of the TSC.
void trial_print(const char *kind, const char *extra, const struct trial *t, double hz);
