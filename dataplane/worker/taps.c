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
	BATCH = 32,
	PAUSE_US = 50,         // after a look that found nothing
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
	machine->taps->queues[port] = fd;
	return 0;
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

static unsigned write_waiting(struct worker *worker, const struct worker_taps *taps)
{
	struct rte_mbuf *mbufs[BATCH];
	const unsigned count =
		rte_ring_sc_dequeue_burst(worker->machine->kernel, (void **)mbufs, BATCH, NULL);
	for (unsigned i = 0; i < count; i++) {
		const struct packet_private *private = rte_mbuf_to_priv(mbufs[i]);
		if (!tap_queue_send(taps->queues[private->port], mbufs[i]))
			worker->stats.drop[DROP_no_kernel_path]++;
	}
	return count;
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

static unsigned read_queue(struct worker *worker, int fd, uint16_t port)
{
	unsigned count = 0;
	for (; count < BATCH; count++) {
		struct rte_mbuf *mbuf = tap_queue_receive(fd, worker->pool);
		if (!mbuf)
			break;
		if (resets_at_entrance(worker->addresses, mbuf)) {
			worker->stats.event[EVENT_resets_withheld]++;
			buffer_wipe(mbuf);
			rte_pktmbuf_free(mbuf);
		} else {
			worker_transmit(worker, &mbuf, 1, port);
		}
	}
	return count;
}

static unsigned read_ready(struct worker *worker, const struct worker_taps *taps)
{
	struct epoll_event events[PORTS_MAX];
	const int ready = epoll_wait(taps->epoll, events, PORTS_MAX, 0);
	unsigned count = 0;
	for (int i = 0; i < ready; i++) {
		const uint16_t port = (uint16_t)events[i].data.u32;
		// A deleted interface would wake the worker for ever.
		if (events[i].events & EPOLLERR)
			epoll_ctl(taps->epoll, EPOLL_CTL_DEL, taps->queues[port], NULL);
		else
			count += read_queue(worker, taps->queues[port], port);
	}
	return count;
}

static bool has_backlog(const struct worker_machine *machine)
{
	for (unsigned i = 0; i < machine->queue_count; i++)
		if (machine->queues[i].full_bursts > 0)
			return true;
	return false;
}

unsigned taps_turn(struct worker *worker, uint64_t now)
{
	const struct worker_machine *machine = worker->machine;
	struct worker_taps *taps = machine->taps;
	if ((now < taps->read_due && rte_ring_empty(machine->kernel)) ||
		(now < taps->share_due && has_backlog(machine)))
		return 0;
	const uint64_t begin = tsc_now(), hz = tsc_hz();
	unsigned count = write_waiting(worker, taps);
	count += read_ready(worker, taps);
	taps->share_due = begin + (tsc_now() - begin) * BACKLOG_SHARE;
	if (count)
		taps->read_due = taps->last_frame = now;
	else
		taps->read_due =
			now +
			hz / 1000000 * (now - taps->last_frame < hz ? PAUSE_US : QUIET_PAUSE_US);
	return count;
}
