// SPDX-License-Identifier: BSD-3-Clause
// Starts DPDK's environment (EAL) with the configured lcores and memory, without telemetry and
// without creating files. DPDK's log is buffered, and shown only after a failure. Only the main
// lcore calls these functions.
#pragma once

#include "lib/config/config.h"

#include <stddef.h>

enum { EAL_ERROR_SIZE = 1024 };

struct eal {
	bool hugepages;
	int node;          // the NUMA node of the hugepages; -1: any
	char warning[256]; // a warning about hugepages for the log; "": none
	unsigned main_core;
	unsigned worker_cores[64];  // CPU of each worker
	unsigned worker_lcores[64]; // EAL's lcore id of each worker
	bool shared_cores;          // fewer CPUs than lcores: some CPUs run several lcores
};

// Starts DPDK and fills *eal. Returns 0, or a negative errno with a message in `error`.
int eal_start(const struct config *config, struct eal *eal, char error[static EAL_ERROR_SIZE]);
// Stops DPDK. Call it at exit, after the devices are closed.
void eal_stop(void);

// Fills `out` with the end of DPDK's log, as one line for an error message. Includes only text that
// was logged since the previous call.
void eal_read_log_tail(char *out, size_t size);
// Discards the buffered text of DPDK's log.
void eal_clear_log(void);
