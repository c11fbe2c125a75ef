// SPDX-License-Identifier: BSD-3-Clause
// Restores a worker's TURN state after a restart, from the ledger: the copy that the previous
// dataplane process has left (table/ledger.h). This runs before the worker's first packet.
#pragma once

#include "dataplane/api/keeper.h"
#include "dataplane/table/ledger.h"

struct worker;

// Restores this worker's share of the allocations, permissions and channels, and returns their
// counts. `earlier` is the previous process's saved state. `workers` is the new number of workers,
// which may differ from the old one (see front_next_worker in api/front.h). `clock` returns the
// TSC. Runs on the worker's lcore.
struct keeper_counts restore_mappings(struct worker *worker, unsigned workers,
	const struct ledger_view *earlier, uint64_t (*clock)(void));
