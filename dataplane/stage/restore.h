// SPDX-License-Identifier: BSD-3-Clause
// Replays an earlier dataplane's ledger into a worker's tables, before its first packet.
#pragma once

#include "dataplane/api/keeper.h"
#include "dataplane/table/ledger.h"

struct worker;

// Restores the records that front_next_worker gives to this worker.
// Runs on the worker's lcore. clock: returns the TSC.
struct keeper_counts restore_mappings(struct worker *worker, unsigned workers,
	const struct ledger_view *earlier, uint64_t (*clock)(void));
