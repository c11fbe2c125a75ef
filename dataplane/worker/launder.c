// SPDX-License-Identifier: BSD-3-Clause
// Zeroing free packet buffers; see launder.h.

#include "dataplane/worker/launder.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/scrub.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/worker_machine.h"

#include <rte_ethdev.h>
#include <rte_lcore.h>
#include <rte_mbuf.h>
#include <rte_mempool.h>

#include <string.h>

// When the walks after the last packet begin.
static const unsigned walk_after_ms[LAUNDER_WALKS] = {1, 100, 1001};

static uint64_t interval(void)
{
	return tsc_hz() / 1000000 * LAUNDER_INTERVAL_US;
}

// Not inlined: its array must lie where the callees of the caller had their frames.
__attribute__((noinline)) void launder_stack(void)
{
	uint8_t used[LAUNDER_STACK];
	explicit_bzero(used, sizeof(used));
}

static void reclaim(struct worker *worker)
{
	struct worker_machine *machine = worker->machine;
	// Sending nothing makes the AF_XDP driver collect what the kernel has finished with. Other
	// drivers may read the first buffer even of an empty burst, as memif does in DPDK 24.11.
	//
	// A PCI driver is not asked: scrub_sent wipes the buffers in its ring. In DPDK 22.11,
	// rte_eth_tx_done_cleanup frees buffers twice on iavf's vector path. The vector paths of
	// i40e, ice and ixgbe refuse it, and most other drivers lack it.
	for (uint16_t port = 0; port < machine->port_count; port++)
		if (machine->transmit[port].own && machine->transmit[port].xdp)
			(void)rte_eth_tx_burst(machine->transmit[port].device,
				machine->transmit[port].queue, NULL, 0);
	struct rte_mempool *store = scrub_store(worker->pool);
	struct rte_mempool_cache *cache = rte_mempool_default_cache(store, rte_lcore_id());
	if (cache)
		rte_mempool_cache_flush(cache, store);
}

// Returns how many buffers it has wiped.
static unsigned pool_batch(struct worker *worker, struct launder *launder)
{
	struct rte_mempool *store = scrub_store(worker->pool);
	void *mbufs[LAUNDER_BATCH];
	unsigned count = launder->left < LAUNDER_BATCH ? launder->left : LAUNDER_BATCH, wiped = 0;
	if (rte_mempool_generic_get(store, mbufs, count, NULL) != 0) {
		launder->left = 0;
		return 0;
	}
	for (unsigned i = 0; i < count; i++) {
		if (store == worker->pool)
			buffer_wipe(mbufs[i]);
		wiped += store == worker->pool || scrub_finish(mbufs[i]);
	}
	rte_mempool_generic_put(store, mbufs, count, NULL);
	launder->left -= count;
	return wiped;
}

// Returns a bit for each port whose driver keeps buffers that this worker has sent.
static unsigned keeping_ports(const struct worker_machine *machine)
{
	unsigned ports = 0;
	for (uint16_t port = 0; port < machine->port_count; port++)
		if (machine->transmit[port].own && machine->transmit[port].keeps)
			ports |= 1u << port;
	return ports;
}

static void begin_walk(struct worker *worker, struct launder *launder, uint64_t now)
{
	launder->walks++;
	reclaim(worker);
	launder->left = rte_mempool_avail_count(worker->pool);
	launder->next_walk = now + launder->left / LAUNDER_BATCH * interval();
	// At the first walk, a card may still be sending.
	const unsigned ports = keeping_ports(worker->machine);
	if (launder->walks > 1 && ports)
		launder->sent = scrub_sent(worker->pool, NULL, worker->id, ports);
	launder_stack();
	for (unsigned i = 0; i < worker->machine->queue_count; i++)
		packet_ring_begin(&worker->machine->queues[i].packet_ring);
}

void launder_idle(struct worker *worker, uint64_t now)
{
	struct worker_machine *machine = worker->machine;
	struct launder *launder = &machine->launder;
	uint64_t hz = tsc_hz(), *count = &worker->stats.event[EVENT_laundered_buffers];
	bool silent = now - launder->last_packet > hz;
	if (now < launder->next)
		return;
	launder->next = now + interval();
	if (launder->sent)
		launder->sent =
			scrub_sent(worker->pool, launder->sent, worker->id, keeping_ports(machine));
	if (launder->left == 0 && !launder->sent && launder->walks < LAUNDER_WALKS &&
		now >= launder->next_walk &&
		now - launder->last_packet >= hz / 1000 * walk_after_ms[launder->walks])
		begin_walk(worker, launder, now);
	for (unsigned i = 0; launder->walks && i < machine->queue_count; i++)
		*count += packet_ring_launder(&machine->queues[i].packet_ring, silent);
	unsigned wiped = 0;
	for (unsigned i = 0; i < LAUNDER_BATCHES && launder->left && wiped < LAUNDER_BATCH / 2; i++)
		wiped += pool_batch(worker, launder);
	*count += wiped;
}

bool launder_is_walking(const struct worker_machine *machine)
{
	for (unsigned i = 0; machine->launder.walks && i < machine->queue_count; i++)
		if (packet_ring_is_wiping(&machine->queues[i].packet_ring))
			return true;
	return machine->launder.left || machine->launder.sent;
}
