// SPDX-License-Identifier: BSD-3-Clause
// A worker lcore's loop: receive, run the stages, take in what others handed over, execute main's
// commands, expire, transmit, launder; and when there was nothing to do, rest.
//
// One turn costs no system call of ours as long as packets come (drivers, sockets.h and taps.h
// aside), takes no lock, and reads the TSC once, plus once per received burst. Nothing here waits
// for anybody.

#include "dataplane/port/memif_ring.h"
#include "dataplane/port/nic_stall.h"
#include "dataplane/port/scrub.h"
#include "dataplane/stage/cache_upkeep.h"
#include "dataplane/stage/expiry.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/worker.h"
#include "dataplane/table/cached_channels.h"
#include "dataplane/table/fetch.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/steering_audit.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/front.h"
#include "dataplane/worker/sockets.h"
#include "dataplane/worker/taps.h"
#include "dataplane/worker/worker_machine.h"
#include "lib/host/architecture.h"

#include <rte_ethdev.h>
#include <rte_mbuf.h>
#include <rte_ring.h>

#include <assert.h>
#include <string.h>
#include <sys/prctl.h>

enum {
	BACKLOG_BURSTS = 2, // full ones in a row
	COMMAND_BUDGET = 32,
	EXPIRY_BUDGET = 64,
	EXPIRY_INTERVAL_US = 100,
	EXPIRY_BUDGET_MAX = 4096, // after a sleep
};

// A driver that takes the VLAN tag out of the frame tells it aside; the stages parse frames.
static uint16_t restore_tags(struct worker *worker, struct rte_mbuf **mbufs, uint16_t count)
{
	uint16_t kept = 0;
	for (uint16_t i = 0; i < count; i++) {
		if ((mbufs[i]->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED) &&
			rte_vlan_insert(&mbufs[i]) != 0) {
			worker_drop(worker, mbufs[i], DROP_no_mbuf);
			continue;
		}
		mbufs[i]->ol_flags &= ~(RTE_MBUF_F_RX_VLAN | RTE_MBUF_F_RX_VLAN_STRIPPED);
		mbufs[kept++] = mbufs[i];
	}
	return kept;
}

// The packets that come next, and the places of those that are about to leave, are on their way
// from the other end's core while these are relayed.
static void fetch_ahead(
	const struct worker_machine *machine, const struct machine_queue *queue, unsigned count)
{
	const struct machine_transmit *transmit = &machine->transmit[queue->sends_to];
	if (queue->memif)
		memif_ring_fetch_next(queue->device, queue->queue, BURST_MAX);
	if (transmit->memif)
		memif_ring_fetch_free(transmit->device, transmit->queue, count);
}

// Checks that the NIC has steered the first frame of a burst to the right worker. `first` is NULL
// if the queue is empty.
static void audit(
	const struct worker *worker, struct machine_queue *queue, const struct rte_mbuf *first)
{
	const uint32_t round = atomic_load_explicit(&queue->audit->round, memory_order_acquire);
	if (!first)
		queue->audit_round = round;
	else if (round != 0 && round == queue->audit_round)
		steering_audit_frame(queue->audit, worker->addresses, worker->relay_ports,
			worker->id, rte_pktmbuf_mtod(first, const uint8_t *), first->data_len);
}

// A NIC has written these frames past this core's caches. The headers of IPv6 and of a Send
// indication reach into the second line.
static void fetch_frames(struct rte_mbuf *const *mbufs, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		const uint8_t *frame = rte_pktmbuf_mtod(mbufs[i], const uint8_t *);
		fetch_start(frame);
		fetch_start(frame + RTE_CACHE_LINE_MIN_SIZE);
	}
}

static uint16_t poll_queue(const struct worker *worker, struct machine_queue *queue,
	struct rte_mbuf **mbufs, uint16_t most)
{
	if (!worker->machine->scrubs)
		return rte_eth_rx_burst(queue->device, queue->queue, mbufs, most);
	scrub_poll_begin(worker->id, queue->port, queue->rate.busy);
	const uint16_t count = rte_eth_rx_burst(queue->device, queue->queue, mbufs, most);
	scrub_poll_end();
	if (unlikely(worker->machine->launder.sweep.wiped_ports))
		ring_wipe_restore(&worker->machine->launder.sweep.wipe, mbufs, count);
	scrub_note(mbufs, count);
	if (!queue->memif)
		fetch_frames(mbufs, count);
	return count;
}

static_assert((int)BURST_MAX <= SCRUB_MOVE_MAX, "a burst can move");

// A worker keeps only buffers of its own pool (server/ports/buffers.h). Returns how many are left.
static unsigned move_in(struct worker *worker, struct rte_mbuf **mbufs, unsigned count)
{
	const unsigned kept = scrub_move(worker->pool, mbufs, count);
	worker->stats.drop[DROP_no_mbuf] += count - kept;
	return kept;
}

static unsigned receive(struct worker *worker, struct machine_queue *queue, uint64_t *now)
{
	struct rte_mbuf *mbufs[BURST_MAX];
	uint16_t most = BURST_MAX;
	if (queue->packet_ring.receive) {
		const unsigned waiting = packet_ring_prefetch(&queue->packet_ring, BURST_MAX);
		// DPDK's driver has no fence between a frame's status and its bytes.
		if (waiting < most && ARCHITECTURE_REORDERS)
			most = (uint16_t)waiting;
	}
	uint16_t count = poll_queue(worker, queue, mbufs, most);
	if (count < BURST_MAX)
		queue->full_bursts = 0;
	else if (queue->full_bursts < BACKLOG_BURSTS)
		queue->full_bursts++;
	if (queue->audit)
		audit(worker, queue, count ? mbufs[0] : NULL);
	nic_stall_note_received(queue->device, queue->queue, count, &queue->run);
	if (count == 0)
		return 0;
	unsigned received = count;
	queue->packet_ring.taken += count;
	worker->machine->received += count;
	queue->rate.in_interval += count;
	if (queue->vlan_reported)
		count = restore_tags(worker, mbufs, count);
	uint64_t after = tsc_now();
	worker->stats.stage[STAGE_receive].packets += received;
	worker->stats.stage[STAGE_receive].cycles += after - *now;
	*now = after;
	if (count) {
		fetch_ahead(worker->machine, queue, count);
		worker->backlog = queue->full_bursts == BACKLOG_BURSTS;
		pipeline_run(worker, queue->port, mbufs, count, after);
		worker->backlog = false;
		queue->sends_to = worker->machine->sent_to;
	}
	return received;
}

// Frames for our queues go out; what belongs to our mappings goes through the stages.
static void take_in(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	struct rte_mbuf *handed[BURST_MAX];
	uint16_t handed_count = 0;
	for (unsigned i = 0; i < count; i++) {
		const struct packet_private *private = rte_mbuf_to_priv(mbufs[i]);
		if (private->kind == PACKET_TRANSMIT)
			worker_transmit(worker, &mbufs[i], 1, private->port);
		else
			handed[handed_count++] = mbufs[i];
	}
	if (handed_count)
		pipeline_handed(worker, handed, handed_count, now);
}

// Takes up to a burst from each ring. The packets of all rings share bursts, because with many
// workers each ring holds only a few.
static unsigned inbound(struct worker *worker, uint64_t now)
{
	struct worker_machine *machine = worker->machine;
	struct rte_mbuf *mbufs[2 * BURST_MAX];
	unsigned waiting = 0, all = 0;
	for (unsigned i = 0; i <= machine->worker_count; i++) {
		const bool is_main = i == machine->worker_count;
		struct rte_ring *ring = is_main ? machine->from_main : machine->handed_in[i];
		if (ring == NULL)
			continue;
		const unsigned count =
			rte_ring_sc_dequeue_burst(ring, (void **)mbufs + waiting, BURST_MAX, NULL);
		if (count == 0)
			continue;
		machine->handed_in_count += is_main ? 0 : count;
		all += count;
		waiting += machine->several_pools ? move_in(worker, mbufs + waiting, count) : count;
		if (waiting >= BURST_MAX) {
			take_in(worker, mbufs, BURST_MAX, now);
			waiting -= BURST_MAX;
			memcpy(mbufs, mbufs + BURST_MAX, waiting * sizeof(void *));
		}
	}
	if (waiting)
		take_in(worker, mbufs, waiting, now);
	return all;
}

// A budget per interval; all that were slept through at once, within reason.
static unsigned expire(struct worker *worker, uint64_t now, uint64_t *next)
{
	uint64_t interval = tsc_hz() / 1000000 * EXPIRY_INTERVAL_US;
	if (now < *next)
		return 0;
	uint64_t budget = ((now - *next) / interval + 1) * EXPIRY_BUDGET;
	*next = now + interval;
	return expiry_scan(
		worker, now, budget > EXPIRY_BUDGET_MAX ? EXPIRY_BUDGET_MAX : (unsigned)budget);
}

static void keep_cache(struct worker *worker)
{
	const struct cached_channels *cached = worker->mappings->cached;
	if (cached == NULL)
		return;
	const uint64_t kernel_ns = steer_cache_now(cached->shared);
	cache_upkeep(worker, tsc_now(), kernel_ns);
}

unsigned worker_turn(struct worker *worker, uint64_t now, uint64_t *next_expiry)
{
	struct worker_machine *machine = worker->machine;
	unsigned packets = 0;
	for (unsigned i = 0; i < machine->queue_count; i++)
		packets += receive(worker, &machine->queues[i], &now);
	packets += inbound(worker, now);
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		if (machine->fronts[i])
			packets += front_receive(worker, machine->fronts[i], now);
	packets += command_execute(worker, &machine->lane, now, COMMAND_BUDGET);
	pipeline_held(worker, now);
	packets += expire(worker, now, next_expiry);
	if (now >= machine->sockets_due)
		packets += sockets_turn(worker, now);
	if (machine->taps)
		packets += taps_turn(worker, now);
	machine_flush(worker);
	keep_cache(worker);
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		if (machine->fronts[i])
			front_flush(machine->fronts[i]);
	if (packets && !command_lane_idle(&machine->lane))
		machine->ring_doorbell = true;
	if (machine->ring_doorbell) {
		machine->ring_doorbell = false;
		doorbell_ring(machine->main);
	}
	return packets;
}

int worker_run(void *argument)
{
	struct worker *worker = argument;
	struct worker_machine *machine = worker->machine;
	uint64_t last = tsc_now(), next_expiry = last;
	flow_cache_prefault(&worker->mappings->flows);
	prctl(PR_SET_TIMERSLACK, 1000ul);
	real_time_begin(&machine->rest.real_time);
	while (!atomic_load_explicit(machine->stop, memory_order_relaxed)) {
		uint64_t now = tsc_now();
		if (machine->rest.empty_turns)
			machine->idle_cycles += now - last;
		else
			machine->busy_cycles += now - last;
		last = now;
		real_time_poll(&machine->rest.real_time, now);
		unsigned packets = worker_turn(worker, now, &next_expiry);
		launder_turn(worker, &machine->launder, now, packets > 0);
		if (packets) {
			machine_keep_awake(machine);
			// After less than a burst the queues are empty but for what has come since,
			// which may gather as well.
			uint64_t after = tsc_now();
			if (packets < BURST_MAX && rest_gather(worker, after, after - now)) {
				machine->busy_cycles += after - now;
				last = after;
			}
			continue;
		}
		rest_take(worker, now);
	}
	machine_flush(worker);
	return 0;
}
