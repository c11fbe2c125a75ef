// SPDX-License-Identifier: BSD-3-Clause
// Restores a worker's TURN state after a restart, from the ledger: the copy that the previous
// dataplane process has left (table/ledger.h). This runs before the worker's first packet.
#pragma once

#include "dataplane/api/keeper.h"
#include "dataplane/table/ledger.h"

struct worker;

// Restores the allocations, permissions and channels that belong to this worker. Returns how many
// of each it has restored. Runs on the worker's lcore.
// - `workers` is the number of workers after the restart. If there are fewer than before, the
//   clients of the removed workers are divided among the remaining ones.
// - `earlier` is the previous process's ledger.
// - `clock` returns the TSC.
struct keeper_counts restore_mappings(struct worker *worker, unsigned workers,
	const struct ledger_view *earlier, uint64_t (*clock)(void));
