// SPDX-License-Identifier: BSD-3-Clause
// Health checks that keep the dataplane running for months.
//
// Workers: the service manager gets its keep-alive (WatchdogSec= of the unit) only while all
// workers make progress. So it restarts the dataplane if a worker or the main lcore hangs.
//
// Ports: each kind tells of its faults, and follows its interface (port/kind.h). recovery.h then
// opens a port again, or has the dataplane restart. The drivers' timers run here.
//
// Bonds: ports follow the state of their members (bonds.h).
//
// Main lcore.
#pragma once

#include "dataplane/server/ports/bonds.h"

#include <stdint.h>

struct dataplane;

enum {
	WATCH_INTERVAL_MS = 1000, // between checks of workers and interfaces
	// Intervals between checks of RSS tables, queues and steering programs. These take the
	// kernel's RTNL lock, and a driver may have to ask its firmware.
	WATCH_SETTINGS_LOOKS = 5,
};

struct watch {
	uint64_t looked_ms;
	unsigned looks;
	uint64_t cycles[64]; // each worker's cycle count at the last check
	unsigned launches;   // the dataplane's count at the last check
	bool hung;           // a hang was reported to the service manager
	uint64_t sockets_ms; // when the AF_XDP sockets were last checked
	uint64_t ticked_ms;  // the last call of watch_tick
	uint64_t timers_ms;  // the drivers' timers do not run earlier
	struct bonds bonds;
};

// Runs the checks that are due. Call it at least every STALL_LOOK_MS. now_ms: dataplane_now_ms
// clock. Returns false if the dataplane has lost its ports and must exit.
bool watch_tick(struct watch *watch, struct dataplane *dataplane, uint64_t now_ms);
