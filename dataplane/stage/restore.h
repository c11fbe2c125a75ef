// SPDX-License-Identifier: BSD-3-Clause
// Restores a worker's TURN mappings from the copy that the previous dataplane has left
// (table/ledger.h). This runs before the worker's first packet.
#pragma once

#include "dataplane/api/keeper.h"
#include "dataplane/table/ledger.h"

struct worker;

// Restores the allocations, permissions and channels that front_next_worker assigns to this worker,
// and returns their counts. `earlier` is the previous dataplane's ledger, and `clock` returns the
// TSC. Runs on the worker's lcore.
struct keeper_counts restore_mappings(struct worker *worker, unsigned workers,
	const struct ledger_view *earlier, uint64_t (*clock)(void));
