// SPDX-License-Identifier: BSD-3-Clause
// See larger_buffers.h.

#include "dataplane/server/larger_buffers.h"

#include "dataplane/port/scrub.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/pool.h"

#include <rte_malloc.h>
#include <rte_mempool.h>

static unsigned memory_for_both(const struct buffers *buffers, const struct footprint *need)
{
	return need->ample_mib + buffers->mib + buffers->former_mib;
}

unsigned larger_buffers_advice(const struct dataplane *dataplane, const struct footprint *need)
{
	return dataplane->port_count > 1 ? memory_for_both(&dataplane->buffers, need)
					 : need->ample_mib;
}

static bool make_all(struct buffers *buffers, unsigned room, unsigned flags)
{
	for (unsigned i = 0; i < buffers->count; i++) {
		const struct buffers_plan *plan = &buffers->plans[i];
		struct rte_mempool **pool = &buffers->larger[i];
		if (pool_create_on(plan->node, plan->count, (uint16_t)room, flags, pool) != 0 &&
			pool_create(plan->count, (uint16_t)room, flags, pool) != 0) {
			while (i > 0)
				rte_mempool_free(buffers->larger[--i]);
			return false;
		}
	}
	return true;
}

void larger_buffers_make(
	struct buffers *buffers, const struct config *config, const struct footprint_port *shapes)
{
	const struct footprint need = footprint_of(config, shapes);
	if (need.room <= buffers->room || !(buffers->flags & POOL_SCRUBBED) ||
		memory_for_both(buffers, &need) > config->dataplane.memory)
		return;
	for (unsigned p = 0; p < config->dataplane.port_count; p++)
		if (shapes[p].type == CONFIG_PORT_AF_XDP && !buffers_suit_xdp(need.room))
			return;
	rte_free(buffers->reserve);
	buffers->reserve = NULL;
	if (make_all(buffers, need.room, buffers->flags)) {
		buffers->larger_room = need.room;
		buffers->larger_mib = need.pools_mib;
	}
}

void larger_buffers_switch(struct buffers *buffers)
{
	for (unsigned i = 0; i < buffers->count; i++) {
		scrub_replace(buffers->pools[i], buffers->larger[i]);
		buffers->pools[i] = buffers->larger[i];
	}
	buffers->former_mib += buffers->mib;
	buffers->mib = buffers->larger_mib;
	buffers->room = buffers->larger_room;
	buffers->larger_room = buffers->planned_mib = 0;
}

void larger_buffers_wipe_former(const struct buffers *buffers)
{
	for (unsigned i = 0; i < buffers->count; i++)
		scrub_finish_free(*scrub_former(buffers->pools[i]));
}

// The transmit ring of another port may still hold a buffer that has been sent.
static bool is_used(const struct dataplane *dataplane, const struct rte_mempool *pool)
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		for (uint16_t q = 0; dataplane->ports[p].made && q < dataplane->ports[p].queues;
			q++)
			if (dataplane->ports[p].pools[q] == pool)
				return true;
	return !rte_mempool_full(pool);
}

struct rte_mempool *larger_buffers_take_unused(struct dataplane *dataplane)
{
	struct buffers *buffers = &dataplane->buffers;
	struct rte_mempool *unused = NULL;
	bool any_remains = false;
	for (unsigned i = 0; buffers->former_mib && i < buffers->count; i++)
		for (struct rte_mempool **link = scrub_former(buffers->pools[i]), *pool;
			(pool = *link);)
			if (is_used(dataplane, pool)) {
				any_remains = true;
				link = scrub_former(pool);
			} else {
				*link = *scrub_former(pool);
				*scrub_former(pool) = unused;
				unused = pool;
			}
	if (!any_remains)
		buffers->former_mib = 0;
	return unused;
}
