// SPDX-License-Identifier: BSD-3-Clause
// The upper limits that set the sizes of tables and arrays.
#pragma once

#include "dataplane/api/ways.h"

enum {
	WORKERS_MAX = 64,
	PORTS_MAX = 16,
	BURST_MAX = 64, // the most packets that a worker processes as one batch
	// The most relay-front processes that can be connected to the dataplane at once.
	// relay-front is the daemon that serves TCP clients. Two run while one replaces the other.
	// The dataplane tells their TCP listen ports apart by ids below WAYS_MAX, so each process
	// gets an equal share of those ids.
	FRONTS_MAX = 2,
};
