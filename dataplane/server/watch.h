// SPDX-License-Identifier: BSD-3-Clause
// What the main lcore looks after, so that the relay serves for months.
//
// Workers: only while all of them turn, the service manager hears that the dataplane is alive
// (WatchdogSec= of the unit). It starts the dataplane again if a worker or the main lcore hangs.
//
// Interfaces: one that was deleted and made again has another index. Its port is opened again.
//
// AF_XDP sockets: one whose packets the kernel no longer takes (stall.h) is noticed within a
// second, and opened again.
//
// NICs of pci ports: they follow the kernel's multicast groups, and are opened again after a reset.
//
// Main lcore.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct dataplane;

enum {
	WATCH_INTERVAL_MS = 1000, // workers and interfaces
	WATCH_REOPEN_MS = 10000,  // between two times for a dead socket: it may not help
};

struct watch {
	uint64_t looked_ms;
	uint64_t cycles[64];  // each worker's, when it was looked at
	bool hung;            // the service manager was told so
	bool told;            // of an interface that has gone
	uint64_t sockets_ms;  // when they were looked at
	uint64_t reopened_ms; // for a dead socket; 0: never
};

// To be called every STALL_LOOK_MS at least. now_ms: dataplane_now_ms clock. false: the dataplane
// has no ports any more and has to end.
bool watch_tick(struct watch *watch, struct dataplane *dataplane, uint64_t now_ms);
