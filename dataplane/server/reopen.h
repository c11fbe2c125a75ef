// SPDX-License-Identifier: BSD-3-Clause
// Opens the ports a second time while allocations live: an interface was deleted and made again,
// the kernel no longer takes a port's packets, or an MTU has risen. Ports share
// their buffers, and what a broken one holds of them is lost. So all ports get new buffers, and the
// workers stop meanwhile.
#pragma once

#include "dataplane/server/dataplane.h"

// Returns true if all ports are kernel interfaces or NICs. Others have a far end that would see
// them go.
bool reopen_is_possible(const struct config *config);
// Main lcore, while the workers run and recovery_is_busy is false. A port that fails is left
// away, unless it is the last one on a kernel interface. 0, or -errno and a message: then no port
// is open.
int dataplane_reopen(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);
