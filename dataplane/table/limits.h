// SPDX-License-Identifier: BSD-3-Clause
// The upper limits that set the sizes of tables and arrays.
#pragma once

#include "dataplane/api/ways.h"

enum {
	WORKERS_MAX = 64,
	PORTS_MAX = 16,
	BURST_MAX = 64, // the most packets that go through the stages together
	// The most relay-front processes (the daemon for TCP clients) that are connected at once.
	// Each has its own range of the numbers that identify a client's transport (api/ways.h).
	// The first number of a range stands for UDP, and the others for the front's TCP ports.
	FRONTS_MAX = 2,
};
