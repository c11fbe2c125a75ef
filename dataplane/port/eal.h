// SPDX-License-Identifier: BSD-3-Clause
// Starts DPDK's environment (EAL) with the configured lcores and memory, without telemetry and
// without creating files. Passes the warnings and errors of DPDK and its drivers on to the log.
// Only the main lcore calls these functions, unless their comment says otherwise.
#pragma once

#include "lib/config/config.h"

#include <stddef.h>
#include <stdint.h>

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

// Writes the messages of DPDK that are due (lib/log/driver_log.h). Call it at least once a second,
// with the time of CLOCK_MONOTONIC. Before an exit without eal_stop, call it with UINT64_MAX.
// Any thread but a worker.
void eal_write_log(uint64_t now_ms);
// Fills `out` with the end of what DPDK has logged on this thread, as one line for an error
// message. The log does not get these messages a second time. Any thread.
void eal_read_log_tail(char *out, size_t size);
// Makes this thread's next eal_read_log_tail begin here, as each call of that function does.
void eal_clear_log(void);
