// SPDX-License-Identifier: BSD-3-Clause
// The watchdog of ena, on DPDK's own timers. DPDK's interrupt thread notes the NIC's keep-alive
// messages (ena_keep_alive). An rte_timer reports a reset after 3 s without one
// (check_for_missing_keep_alive).
#pragma once

#include <rte_timer.h>

struct cable;

struct keep_alive {
	struct cable *cable; // NULL before the first start
	struct rte_timer timer;
	_Atomic uint64_t heard; // in timer cycles; interrupt thread: w, timer: r
};

// Arms the timer for the caller's lcore, as ena_start does.
void keep_alive_start(struct keep_alive *keep_alive, struct cable *cable);
void keep_alive_stop(struct keep_alive *keep_alive);
