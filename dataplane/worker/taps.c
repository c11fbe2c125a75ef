// SPDX-License-Identifier: BSD-3-Clause
// See taps.h.
#include "dataplane/worker/taps.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/tap_queue.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/worker_machine.h"
#include "lib/wire/headers.h"

#include <rte_mbuf.h>
#include <rte_ring.h>

#include <sys/epoll.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	BATCH = 64,            // frames that an exchange writes, and that it reads from one queue
	PAUSE_US = 50,         // after an exchange that has emptied the queues
	QUIET_PAUSE_US = 1000, // after a second without a frame
	BACKLOG_SHARE = 4,
};

static struct worker_taps *create(void)
{
	struct worker_taps *taps = calloc(1, sizeof(*taps));
	if (!taps)
		return NULL;
	for (unsigned p = 0; p < PORTS_MAX; p++)
		taps->queues[p] = -1;
	taps->ring = tap_queue_open_ring();
	taps->ring_error = taps->ring ? 0 : errno;
	taps->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (taps->epoll >= 0)
		return taps;
	free(taps);
	return NULL;
}

int taps_add(struct worker_machine *machine, uint16_t port, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u32 = port};
	if (!machine->taps)
		machine->taps = create();
	if (!machine->taps || epoll_ctl(machine->taps->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
		const int result = -errno;
		close(fd);
		return result;
	}
	struct worker_taps *taps = machine->taps;
	unsigned others = 0;
	for (unsigned p = 0; p < PORTS_MAX; p++)
		others += taps->reads[p] > 0;
	taps->queues[port] = fd;
	taps->reads[port] = 1;
	taps->reads_max = (uint8_t)RTE_MIN((TAP_TRANSFERS_MAX - BATCH) / (others + 1), BATCH + 0u);
	return 0;
}

static void stop_reading(struct worker_taps *taps, uint16_t port)
{
	epoll_ctl(taps->epoll, EPOLL_CTL_DEL, taps->queues[port], NULL);
	taps->reads[port] = 0;
}

void taps_free(struct worker_machine *machine)
{
	struct worker_taps *taps = machine->taps;
	if (!taps)
		return;
	for (unsigned p = 0; p < PORTS_MAX; p++)
		if (taps->queues[p] >= 0)
			close(taps->queues[p]);
	close(taps->epoll);
	free(taps);
	machine->taps = NULL;
}

// ---- an exchange ----

struct exchange {
	unsigned writes,
		count; // the writes come first, so the same call reads the kernel's answers
	uint8_t reads[PORTS_MAX];
	struct tap_transfer transfers[TAP_TRANSFERS_MAX];
};

static void prepare(struct worker *worker, struct exchange *exchange)
{
	const struct worker_taps *taps = worker->machine->taps;
	struct rte_mbuf *mbufs[BATCH];
	unsigned count =
		rte_ring_sc_dequeue_burst(worker->machine->kernel, (void **)mbufs, BATCH, NULL);
	for (unsigned i = 0; i < count; i++) {
		const struct packet_private *private = rte_mbuf_to_priv(mbufs[i]);
		exchange->transfers[i] = (struct tap_transfer){.mbuf = mbufs[i],
			.queue = mbufs[i]->nb_segs == 1 ? taps->queues[private->port] : -1};
	}
	exchange->writes = count;
	for (unsigned p = 0; p < worker->machine->port_count; p++) {
		uint8_t reads = (uint8_t)RTE_MIN(taps->reads[p], taps->reads_max);
		while (reads > 0 && rte_pktmbuf_alloc_bulk(worker->pool, mbufs, reads) != 0)
			reads /= 2;
		exchange->reads[p] = reads;
		for (unsigned i = 0; i < reads; i++)
			exchange->transfers[count++] = (struct tap_transfer){
				.mbuf = mbufs[i], .queue = taps->queues[p], .reads = true};
	}
	exchange->count = count;
}

static void discard(struct rte_mbuf *mbuf)
{
	buffer_wipe(mbuf);
	rte_pktmbuf_free(mbuf);
}

// Tells if the kernel resets a connection that another machine of the site has. A machine with a
// TAP is silent while its dataplane restarts, so the router moves its flows here for some seconds.
// Without the reset, the client retransmits until the route is back.
static bool resets_at_entrance(const struct node_addresses *addresses, const struct rte_mbuf *mbuf)
{
	struct net_address source;
	if (addresses->entrance_count == 0 ||
		!headers_is_bare_reset(
			rte_pktmbuf_mtod(mbuf, const uint8_t *), mbuf->data_len, &source))
		return false;
	const unsigned own = own_address_find(addresses, source.family, source.bytes);
	return own != OWN_ADDRESS_NONE &&
	       own >= addresses->listen_count - addresses->entrance_count;
}

// Transmits what `count` reads of a port's queue have brought. Returns how many frames that were.
static unsigned transmit(
	struct worker *worker, uint16_t port, const struct tap_transfer *reads, unsigned count)
{
	unsigned frames = 0;
	for (unsigned i = 0; i < count; i++) {
		struct rte_mbuf *mbuf = reads[i].mbuf;
		if (reads[i].result <= 0) {
			rte_pktmbuf_free(mbuf);
			continue;
		}
		frames++;
		rte_pktmbuf_append(mbuf, (uint16_t)reads[i].result);
		if (resets_at_entrance(worker->addresses, mbuf)) {
			worker->stats.event[EVENT_resets_withheld]++;
			discard(mbuf);
		} else {
			worker_transmit(worker, &mbuf, 1, port);
		}
	}
	return frames;
}

// A read that finds nothing costs time, and a frame that finds no read costs another exchange. So
// the number of reads rises at once, and falls slowly.
static uint8_t next_reads(unsigned asked, unsigned got)
{
	const unsigned wanted = got == asked ? 4 * got : got + got / 4 + 1;
	return (uint8_t)RTE_MIN(RTE_MAX(wanted, asked * 3 / 4), BATCH + 0u);
}

// Returns how many frames it has moved. Sets `more` if the kernel may have further ones.
static unsigned exchange_frames(struct worker *worker, bool *more)
{
	struct worker_taps *taps = worker->machine->taps;
	struct exchange exchange;
	prepare(worker, &exchange);
	tap_queue_transfer(taps->ring, exchange.transfers, exchange.count);
	const struct tap_transfer *next = exchange.transfers;
	unsigned frames = exchange.writes;
	for (; next < exchange.transfers + exchange.writes; next++) {
		worker->stats.drop[DROP_no_kernel_path] += next->result < 0;
		discard(next->mbuf);
	}
	for (uint16_t p = 0; next < exchange.transfers + exchange.count; p++) {
		const unsigned asked = exchange.reads[p];
		if (asked == 0)
			continue;
		const unsigned got = transmit(worker, p, next, asked);
		taps->reads[p] = next_reads(asked, got);
		if (next->result == -EBADFD) // a deleted interface would wake the worker for ever
			stop_reading(taps, p);
		*more |= got == asked;
		frames += got;
		next += asked;
	}
	return frames;
}

// ---- its time ----

static bool has_backlog(const struct worker_machine *machine)
{
	for (unsigned i = 0; i < machine->queue_count; i++)
		if (machine->queues[i].full_bursts > 0)
			return true;
	return false;
}

// Tells if the frames of both directions may wait for more.
static bool may_wait(const struct worker_machine *machine, unsigned waiting, uint64_t now)
{
	const struct worker_taps *taps = machine->taps;
	return waiting < BATCH && taps->read_due != 0 && machine->rest.may_rest &&
	       now - taps->last_exchange < gather_spare_time(&machine->rest.gather);
}

unsigned taps_turn(struct worker *worker, uint64_t now)
{
	const struct worker_machine *machine = worker->machine;
	struct worker_taps *taps = machine->taps;
	const unsigned waiting = rte_ring_count(machine->kernel);
	if ((now < taps->read_due && waiting == 0) ||
		(now < taps->share_due && has_backlog(machine)))
		return 0;
	if (may_wait(machine, waiting, now))
		return waiting > 0;
	const uint64_t begin = tsc_now(), hz = tsc_hz();
	bool more = false;
	const unsigned count = exchange_frames(worker, &more);
	taps->share_due = begin + (tsc_now() - begin) * BACKLOG_SHARE;
	taps->last_exchange = now;
	if (count)
		taps->last_frame = now;
	const unsigned pause_us = now - taps->last_frame < hz ? PAUSE_US : QUIET_PAUSE_US;
	taps->read_due = more || waiting > BATCH ? 0 : now + hz / 1000000 * pause_us;
	return count;
}
