// SPDX-License-Identifier: BSD-3-Clause
// See pool.h.
#include "dataplane/server/pool.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/scrub.h"
#include "dataplane/stage/burst.h"

#include <rte_mbuf.h>
#include <rte_mempool.h>

#include <errno.h>
#include <stdio.h>

static int attach_store(struct rte_mempool *pool, unsigned flags)
{
	char name[RTE_MEMPOOL_NAMESIZE];
	snprintf(name, sizeof(name), "%.16s_store", pool->name);
	struct rte_mempool *store =
		rte_mempool_create_empty(name, pool->size, 0, POOL_CACHE, 0, pool->socket_id, 0);
	if (!store)
		return -ENOMEM;
	int result = rte_mempool_set_ops_byname(store, POOL_RING, NULL);
	if (result == 0)
		result = scrub_attach(pool, store, flags & POOL_PAGED);
	if (result != 0)
		rte_mempool_free(store);
	return result;
}

static void begin_buffer(struct rte_mempool *pool, void *context, void *mbuf, unsigned index)
{
	rte_pktmbuf_init(pool, context, mbuf, index);
	if (!scrub_is_attached(pool))
		buffer_mark_clean(mbuf);
}

int pool_create(unsigned count, uint16_t room, unsigned flags, struct rte_mempool **out)
{
	static uint16_t made; // DPDK wants another name for each
	const bool scrubbed = flags & POOL_SCRUBBED;
	char name[RTE_MEMPOOL_NAMESIZE];
	snprintf(name, sizeof(name), "packets%u", (unsigned)made++);
	struct rte_pktmbuf_pool_private sizes = {
		.mbuf_data_room_size = room,
		.mbuf_priv_size = PACKET_PRIVATE_SIZE,
	};
	// The AF_XDP driver lets the kernel write up to a buffer's end, with any padding.
	struct rte_mempool *pool = rte_mempool_create_empty(name, count,
		(unsigned)sizeof(struct rte_mbuf) + PACKET_PRIVATE_SIZE + room,
		scrubbed ? 0 : POOL_CACHE, sizeof(sizes), SOCKET_ID_ANY,
		(flags & POOL_PHYSICAL ? 0 : RTE_MEMPOOL_F_NO_IOVA_CONTIG) |
			(scrubbed ? RTE_MEMPOOL_F_NO_SPREAD : 0));
	if (!pool)
		return -ENOMEM;
	int result = scrubbed ? attach_store(pool, flags)
			      : rte_mempool_set_ops_byname(pool, POOL_RING, NULL);
	if (result == 0) {
		rte_pktmbuf_pool_init(pool, &sizes);
		if (rte_mempool_populate_default(pool) < 0 ||
			(flags & POOL_ONE_PIECE && pool->nb_mem_chunks != 1))
			result = -ENOMEM;
	}
	if (result != 0) {
		rte_mempool_free(pool);
		return result;
	}
	rte_mempool_obj_iter(pool, begin_buffer, NULL);
	*out = pool;
	return 0;
}
