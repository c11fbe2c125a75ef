// SPDX-License-Identifier: BSD-3-Clause
// See launder.h.

#include "dataplane/worker/launder.h"

#include "dataplane/port/buffer.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/worker_machine.h"

#include <rte_ethdev.h>
#include <rte_lcore.h>
#include <rte_mbuf.h>
#include <rte_mempool.h>

#include <string.h>

static uint64_t interval(void)
{
	return tsc_hz() / 1000000 * LAUNDER_INTERVAL_US;
}

static uint64_t period(void)
{
	return tsc_hz() / 1000 * LAUNDER_PERIOD_MS;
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
	// A PCI driver is not asked: the sweep wipes the buffers in its ring. In DPDK 22.11,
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

// Returns how many buffers the walk and the sweep each look at in an interval.
static unsigned looks(const struct worker *worker)
{
	return RTE_MAX(worker->pool->size / LAUNDER_INTERVALS, LAUNDER_LOOKS + 0u);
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
	for (unsigned i = 0; i < count; i++)
		rte_prefetch1(
			RTE_PTR_ADD(mbufs[i], store == worker->pool ? 0 : RTE_CACHE_LINE_MIN_SIZE));
	for (unsigned i = 0; i < count; i++)
		wiped += store == worker->pool ? buffer_finish(mbufs[i]) : scrub_finish(mbufs[i]);
	rte_mempool_generic_put(store, mbufs, count, NULL);
	launder->left -= count;
	return wiped;
}

// Returns how many buffers it has wiped.
static unsigned walk(struct worker *worker, struct launder *launder)
{
	unsigned wiped = 0;
	for (unsigned seen = 0; seen < looks(worker) && launder->left && wiped < LAUNDER_BATCH / 2;
		seen += LAUNDER_BATCH)
		wiped += pool_batch(worker, launder);
	return wiped;
}

// Closes an interval for the rates of the queues. Returns a bit for each port that has had more
// than a few packets in it.
static unsigned measure_queues(struct worker_machine *machine, bool new_period)
{
	unsigned active = 0;
	for (unsigned i = 0; i < machine->queue_count; i++) {
		struct launder_queue *rate = &machine->queues[i].rate;
		if (rate->in_interval >= LAUNDER_QUIET)
			active |= 1u << machine->queues[i].port;
		rate->in_period += rate->in_interval;
		rate->in_interval = 0;
		const uint32_t least = rate->zero_copy ? LAUNDER_BUSY_ZERO_COPY : LAUNDER_BUSY;
		rate->busy = rate->in_period >= least || (rate->busy && !new_period);
		if (new_period)
			rate->in_period = 0;
	}
	return active;
}

// Forgets what the sweep has saved, once its rings have been emptied or have turned over.
static void forget_saved(struct launder *launder, uint64_t now, unsigned active)
{
	struct scrub_sweep *sweep = &launder->sweep;
	if (now < launder->reported ||
		(active & sweep->wiped_ports && ++launder->waited < LAUNDER_BUSY / LAUNDER_QUIET))
		return;
	ring_wipe_forget(&sweep->wipe);
	sweep->wiped_ports = launder->waited = 0;
}

// Tells if a transmit ring has turned over in the last few intervals, so that no buffer rests in
// it.
static bool turns_over(struct machine_transmit *transmit)
{
	transmit->lately -= transmit->lately / LAUNDER_LATELY;
	return transmit->lately >= LAUNDER_TURNS_OVER;
}

// Returns how many buffers it has wiped. The receive rings of `active` ports may hold new packets.
static unsigned sweep(struct worker *worker, struct launder *launder, unsigned active)
{
	struct worker_machine *machine = worker->machine;
	unsigned own = 0, keeping = 0, zero_copy = 0;
	for (uint16_t port = 0; port < machine->port_count; port++) {
		struct machine_transmit *transmit = &machine->transmit[port];
		own |= (unsigned)transmit->own << port;
		keeping |= (unsigned)(transmit->keeps && !turns_over(transmit)) << port;
	}
	for (unsigned i = 0; i < machine->queue_count; i++)
		zero_copy |= (unsigned)machine->queues[i].rate.zero_copy << machine->queues[i].port;
	launder->sweep.zero_copy_ports = zero_copy;
	launder->sweep.worker = worker->id;
	launder->sweep.transmit_ports = own & keeping;
	launder->sweep.receive_ports = own & ~active;
	// If the worker has lost its core since its last poll, any ring may hold new packets. Later
	// rounds make up for the buffers that are passed now.
	if (tsc_now() >= launder->next) {
		launder->sweep.receive_ports = 0;
		launder->rounds_due = LAUNDER_ROUNDS;
	}
	const unsigned wiped =
		scrub_sweep(worker->pool, &launder->sweep, looks(worker), LAUNDER_BATCH);
	// A NIC reports a packet some tens of microseconds after it has written it.
	launder->reported = tsc_now() + interval() / 2;
	return wiped;
}

// Returns how many frames it has wiped. silence: TSC since the last packet.
static unsigned wipe_packet_rings(struct worker_machine *machine, uint64_t silence)
{
	unsigned wiped = 0;
	for (unsigned i = 0; i < machine->queue_count; i++) {
		struct packet_ring *ring = &machine->queues[i].packet_ring;
		if (machine->launder.packet_rings_due)
			packet_ring_begin(ring);
		wiped += packet_ring_launder(ring, silence > tsc_hz());
	}
	machine->launder.packet_rings_due = false;
	return wiped;
}

static void begin_round(struct worker *worker, struct launder *launder)
{
	launder->rounds_due--;
	reclaim(worker);
	launder_stack();
	launder->left = rte_mempool_avail_count(worker->pool);
	launder->sweep.left = scrub_is_attached(worker->pool) ? worker->pool->size : 0;
	launder->packet_rings_due = true;
	for (uint16_t port = 0; port < worker->machine->port_count; port++)
		worker->machine->transmit[port].lately = 0;
}

void launder_step(struct worker *worker, uint64_t now)
{
	struct worker_machine *machine = worker->machine;
	struct launder *launder = &machine->launder;
	uint64_t *count = &worker->stats.event[EVENT_laundered_buffers];
	const unsigned active = measure_queues(machine, now / period() != launder->period);
	const bool is_under_way = launder->left || launder->sweep.left;
	const bool begins = !is_under_way && launder->rounds_due && now >= launder->next_round;
	launder->next = now + interval();
	launder->period = now / period();
	scrub_set_period(launder->period);
	if (launder->sweep.wiped_ports)
		forget_saved(launder, now, active);
	// Rings come first, while the last poll is recent.
	if (launder->sweep.left && !launder->sweep.wiped_ports)
		*count += sweep(worker, launder, active);
	if (now - launder->last_packet >= interval())
		*count += wipe_packet_rings(machine, now - launder->last_packet);
	*count += walk(worker, launder);
	if (begins)
		begin_round(worker, launder);
	if (begins || is_under_way)
		launder->next_round = now + period();
}

bool launder_is_walking(const struct worker_machine *machine)
{
	for (unsigned i = 0; i < machine->queue_count; i++)
		if (packet_ring_is_wiping(&machine->queues[i].packet_ring))
			return true;
	const struct launder *launder = &machine->launder;
	return launder->left || launder->sweep.left || launder->sweep.wiped_ports;
}
