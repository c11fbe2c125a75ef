// SPDX-License-Identifier: BSD-3-Clause
// Reads the counters of a Blindrelay relay through a command that runs relayctl there. Only numbers
// are kept, so nothing of the relay's names or addresses reaches a result. Main thread.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { RELAY_COUNTERS_WORKERS_MAX = 256 };

struct relay_counters {
	unsigned workers;                              // 0: nothing is known
	uint64_t received[RELAY_COUNTERS_WORKERS_MAX]; // packets of each worker
	uint64_t nic_drops;                            // of all ports, in both directions
};

// Runs `COMMAND -j workers` and `COMMAND -j ports` in a shell. Returns NULL, or what went wrong.
// Then nothing is known.
const char *relay_counters_read(const char *command, struct relay_counters *out);

// Takes the output of these two commands. Returns false if it is not relayctl's.
bool relay_counters_parse(const char *workers, const char *ports, struct relay_counters *out);

// Subtracts an earlier reading. If the relay has restarted between the two, nothing is known.
void relay_counters_subtract(struct relay_counters *later, const struct relay_counters *earlier);

// Returns a worker's part of the received packets, in percent.
double relay_counters_share(const struct relay_counters *counters, unsigned worker);
