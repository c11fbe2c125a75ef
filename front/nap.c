// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a thread naps after a turn. Under load, a nap lets datagrams gather, which saves
// wake-ups of this thread and of the workers. The policy and its budget are those of the workers.
#include "front/private.h"

enum {
	FULL_NS = 100000,     // for a worker to catch up
	BUDGET_MAX_US = 1000, // as [dataplane] latency; the rings are not trusted
};

uint64_t nap_length(struct front *front, uint64_t now_ns)
{
	const uint64_t datagrams =
		front->counters[FRONT_COUNT_received] + front->counters[FRONT_COUNT_sent];
	const uint64_t in_turn = datagrams - front->nap.datagrams;
	const uint32_t budget = front->links.latency_us;
	const bool full = front->links.full, backlog = front->nap.backlog || in_turn >= LOOP_BATCH;
	front->nap.datagrams = datagrams;
	front->links.full = front->nap.backlog = false;
	if (full)
		return FULL_NS;
	if (in_turn == 0 || backlog)
		return 0;
	gather_allow(&front->nap.gather, 1000, budget < BUDGET_MAX_US ? budget : BUDGET_MAX_US);
	return gather_sleep_time(&front->nap.gather, now_ns, datagrams);
}
