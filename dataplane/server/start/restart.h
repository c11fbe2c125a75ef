// SPDX-License-Identifier: BSD-3-Clause
// Carries TURN calls from one dataplane process to the next: fetches the old ledger from the keeper
// (api/keeper.h), has it replayed, and deposits the new one. An upgrade and a crash take the same
// path. A failure here costs the calls at most, never the start. Main lcore.
#pragma once

#include "dataplane/api/keeper.h"
#include "dataplane/table/ledger.h"

struct config;
struct connection;
struct dataplane;
struct restart_outlook; // host/listen_ports.h

struct restart {
	struct ledger_view ledger; // if the ledger has no memory, the other members are invalid
	int memory;                // the ledger's descriptor
	int keeper;                // the connection; -1: none
	uint64_t control;          // serial of the control connection at the last check
	uint64_t look_ms;          // when to check the keeper next
	struct keeper_message deposit;
	// restart_finish has left the calls to the next dataplane, without a failure.
	bool calls_wait;
};

enum restart_end { RESTART_PLANNED, RESTART_FAILED, RESTART_NEVER };

// Asks the keeper if it holds the previous dataplane's sockets and TAPs (port/lasting.h). Call it
// before any port is made.
struct restart_outlook restart_prepare(const struct config *config);
// Makes the ledger and restores the earlier one. Call it just before dataplane_launch.
void restart_begin(struct dataplane *dataplane);
// Updates the keeper's copies, and deposits the ledger again if the control plane has restarted.
// control may be NULL.
void restart_tick(struct dataplane *dataplane, const struct connection *control, uint64_t now_ms);
// Leaves the ledger to the keeper, or wipes it. Call it after the workers have stopped.
void restart_finish(struct dataplane *dataplane, enum restart_end end);
// Has the keeper close its TAPs. Call it after restart_finish if the process ends with an error.
void restart_report_failure(const struct config *config);
