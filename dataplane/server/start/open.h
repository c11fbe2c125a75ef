// SPDX-License-Identifier: BSD-3-Clause
// Makes the dataplane, and takes it down. Main lcore.
#pragma once

#include "dataplane/server/dataplane.h"

struct eal;

// Makes ports, packet buffers, tables and workers, and starts the ports. A port that cannot start
// falls back if it can. The caller zeroes *dataplane, except for the doorbell, `fallback` and
// `self_restart`. Returns 0, or a negative errno and a message. Call dataplane_close in both cases.
[[nodiscard]] int dataplane_open(struct dataplane *dataplane, const struct eal *eal,
	char error[static DATAPLANE_ERROR_SIZE]);
// Takes ports down, wipes and frees tables.
void dataplane_close(struct dataplane *dataplane);
