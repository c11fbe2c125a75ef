// SPDX-License-Identifier: BSD-3-Clause
// Restores a worker's TURN state after a restart, from the ledger: the copy that the previous
// dataplane process has left (table/ledger.h). This runs before the worker's first packet.
#pragma once

#include "dataplane/api/keeper.h"
#include "dataplane/table/ledger.h"

struct worker;

// Restores the allocations, permissions and channels that belong to this worker, and returns their
// counts. Runs on the worker's lcore.
// - `workers` is the new number of workers. If it has shrunk, the remaining workers share the
//   clients of the removed ones.
// - `earlier` is the previous process's ledger.
// - `clock` returns the TSC.
struct keeper_counts restore_mappings(struct worker *worker, unsigned workers,
	const struct ledger_view *earlier, uint64_t (*clock)(void));
