// SPDX-License-Identifier: BSD-3-Clause
// Opens all ports again with new buffers, while allocations live. The workers stop meanwhile. This
// is for a port that cannot get its buffers beside the others, or that need not (recovery.h).
#pragma once

#include "dataplane/server/dataplane.h"

// Returns true if all ports are kernel interfaces or NICs. Others have a far end that would see
// them go.
bool reopen_is_possible(const struct config *config);
// Main lcore, while the workers run and recovery_is_busy is false. A port that fails is left
// away, unless it is the last one on a kernel interface. 0, or -errno and a message: then no port
// is open.
int dataplane_reopen(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);
