// SPDX-License-Identifier: BSD-3-Clause
// See sockets.h.
#include "dataplane/worker/sockets.h"

#include "dataplane/port/kernel_socket.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/udp_holds.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/udp_errors.h"
#include "dataplane/worker/worker_machine.h"
#include "ebpf/door_flows.h"

#include <rte_mbuf.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

// The pause after a look that found nothing.
enum {
	PORT_PAUSE_US = 5,
	DOOR_PAUSE_US = 50,
	QUIET_DOOR_PAUSE_US = 1000, // after a second without a datagram
};

// Packets that a turn sends before the worker looks at its sockets and rings again.
enum { SEND_BUDGET = 4 * BURST_MAX };

// ---- opening and closing ----

struct worker_sockets *sockets_create(
	struct worker *worker, int wake, unsigned addresses, struct rte_mempool *large)
{
	struct worker_sockets *sockets = calloc(1, sizeof(*sockets));

	if (!sockets) {
		close(wake);
		return NULL;
	}
	worker->machine->sockets = sockets;
	sockets->wake.fd = wake;
	sockets->large = large;
	sockets->addresses = addresses;
	sockets->writer.raw = addresses == 0;
	sockets->reader = udp_reader_create();
	if (addresses)
		sockets->bound = calloc((size_t)addresses << 16, sizeof(*sockets->bound));
	if (!sockets->reader || (addresses && !sockets->bound))
		sockets_free(worker->machine);
	return worker->machine->sockets;
}

void sockets_free(struct worker_machine *machine)
{
	struct worker_sockets *sockets = machine->sockets;

	if (!sockets)
		return;
	for (unsigned i = 0; sockets->bound && i < sockets->addresses << 16; i++)
		if (sockets->bound[i].fd)
			close(sockets->bound[i].fd);
	close(sockets->wake.fd);
	free(sockets->bound);
	free(sockets->reader);
	free(sockets);
	machine->sockets = NULL;
}

int sockets_bind(struct worker *worker, unsigned own, uint16_t port, unsigned flags)
{
	struct worker_sockets *sockets = worker->machine->sockets;
	const struct node_addresses *addresses = worker->addresses;
	const struct net_endpoint at = {.address = addresses->listen[own], .port = port};
	struct epoll_event event = {.events = EPOLLIN, .data.u32 = own << 16 | port};
	const int fd = kernel_socket_open(
		&at, flags | KERNEL_SOCKET_MERGES, addresses->listen, addresses->listen_count);

	if (fd < 0)
		return fd == -ENFILE ? -EMFILE : fd;
	if (fd >= sockets->fd_limit ||
		epoll_ctl(sockets->wake.fd, EPOLL_CTL_ADD, fd, &event) != 0) {
		close(fd);
		return -EMFILE;
	}
	sockets->bound[event.data.u32].fd = fd;
	lasting_add(fd);
	return 0;
}

static _Atomic uint8_t *owner_of(struct worker_sockets *sockets, uint16_t port)
{
	return (_Atomic uint8_t *)&sockets->door->owners[port];
}

int worker_open_port(struct worker *worker, unsigned own, uint16_t port)
{
	struct worker_sockets *sockets = worker->machine->sockets;

	if (sockets && sockets->bound)
		return sockets_bind(worker, own, port, KERNEL_SOCKET_ERRORS);
	const struct net_endpoint at = {.address = worker->addresses->listen[own], .port = port};
	const int result = udp_holds_take(own, &at);
	if (result == 0 && sockets && sockets->door)
		*owner_of(sockets, port) = (uint8_t)worker->id;
	return result;
}

void worker_close_port(struct worker *worker, unsigned own, uint16_t port)
{
	struct worker_sockets *sockets = worker->machine->sockets;
	uint8_t id = (uint8_t)worker->id;

	if (sockets && sockets->door)
		atomic_compare_exchange_strong(owner_of(sockets, port), &id, 0);
	if (!sockets || !sockets->bound) {
		udp_holds_release(own, port);
		return;
	}
	struct udp_source *source = &sockets->bound[own << 16 | port];
	udp_writer_flush(
		worker, &sockets->writer, source->fd); // queued packets name the descriptor
	udp_source_count_drops(source, &worker->stats.drop[DROP_socket_receive]);
	// The keeper's copy would keep the socket in the epoll set.
	epoll_ctl(sockets->wake.fd, EPOLL_CTL_DEL, source->fd, NULL);
	lasting_remove(source->fd);
	close(source->fd);
	*source = (struct udp_source){0};
}

// ---- out ----

// Finds the socket with the packet's source. Returns 0 if there is none, as for an ICMP error.
static int socket_for(const struct worker *worker, const uint8_t *ip)
{
	const struct worker_sockets *sockets = worker->machine->sockets;
	const bool v4 = ip[0] >> 4 == 4;

	if (!sockets->bound)
		return sockets->raw[!v4];
	const uint8_t *udp = ip + (v4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	const unsigned own =
		own_address_find(worker->addresses, v4 ? NET_IPV4 : NET_IPV6, ip + (v4 ? 12 : 8));
	if (own == OWN_ADDRESS_NONE || ip[v4 ? 9 : 6] != IPPROTO_UDP)
		return 0;
	return sockets->bound[own << 16 | (unsigned)udp[0] << 8 | udp[1]].fd;
}

void sockets_send(struct worker *worker, struct rte_mbuf *mbuf)
{
	struct worker_machine *machine = worker->machine;
	const int fd = machine->sockets ? socket_for(worker, rte_pktmbuf_mtod(mbuf, uint8_t *)) : 0;

	if (fd <= 0) {
		worker_drop(worker, mbuf, DROP_no_kernel_path);
		return;
	}
	udp_writer_add(worker, &machine->sockets->writer, fd, mbuf);
	machine->sockets_due = 0;
}

// ---- in ----

struct intake {
	struct worker *worker;
	uint64_t now;
	unsigned count;
	bool redirected; // all of them, by the kernel's NAT
	struct rte_mbuf *mbufs[BURST_MAX];
};

static void run_stages(struct intake *intake)
{
	struct worker *worker = intake->worker;

	worker->backlog = intake->count == BURST_MAX && worker->machine->sockets->was_full;
	if (intake->count && intake->redirected)
		pipeline_front(worker, WAY_KERNEL, intake->mbufs, intake->count, intake->now);
	else if (intake->count)
		pipeline_sockets(worker, intake->mbufs, intake->count, intake->now);
	worker->backlog = false;
	intake->count = 0;
}

static void take(void *context, const struct udp_arrival *arrival)
{
	struct intake *intake = context;
	struct worker *worker = intake->worker;
	struct worker_sockets *sockets = worker->machine->sockets;

	if (arrival->length > UDP_DATAGRAM_MAX) {
		worker->stats.drop[DROP_too_big]++;
		return;
	}
	const bool fits = udp_arrival_fits(arrival, worker->pool);
	struct rte_mbuf *mbuf = udp_arrival_frame(arrival, fits ? worker->pool : sockets->large);
	if (mbuf == NULL) {
		worker->stats.drop[DROP_no_mbuf]++;
		return;
	}
	if (!fits)
		sockets->large_used = true;
	sockets->packets++;
	sockets->bytes += mbuf->pkt_len;
	const bool redirected =
		sockets->door && arrival->destination.port == worker->addresses->port &&
		door_flows_redirected(sockets->door, &arrival->source, &arrival->destination);
	if (redirected != intake->redirected)
		run_stages(intake);
	intake->redirected = redirected;
	intake->mbufs[intake->count++] = mbuf;
	if (intake->count == BURST_MAX)
		run_stages(intake);
}

static unsigned read_socket(struct intake *intake, struct udp_source *source)
{
	struct worker *worker = intake->worker;
	struct worker_sockets *sockets = worker->machine->sockets;

	if (source->fd == 0) // its allocation has ended since epoll named it
		return 0;
	const unsigned count = udp_reader_read(
		sockets->reader, source, &worker->stats.drop[DROP_socket_receive], take, intake);
	if (sockets->bound && (uint16_t)(source - sockets->bound) == worker->addresses->port)
		sockets->from_clients += count;
	return count;
}

static unsigned read_errors(struct intake *intake, uint32_t index)
{
	struct worker *worker = intake->worker;
	const struct net_endpoint at = {
		.address = worker->addresses->listen[index >> 16], .port = (uint16_t)index};
	const int fd = worker->machine->sockets->bound[index].fd;

	run_stages(intake);
	const unsigned count =
		fd ? udp_errors_read(fd, &at, worker->pool, intake->mbufs, BURST_MAX) : 0;
	intake->count = count;
	run_stages(intake);
	return count;
}

// Reads about one burst from the sockets that epoll has named. The next turn goes on from there.
static unsigned read_ready(struct intake *intake, struct worker_sockets *sockets)
{
	const uint16_t listen_port = intake->worker->addresses->port;
	const bool goes_on = sockets->ready_next < sockets->ready_count;
	unsigned count = 0;

	if (!goes_on) {
		sockets->ready_next = 0;
		sockets->ready_count = epoll_wait(sockets->wake.fd, sockets->ready, BURST_MAX, 0);
	}
	while (count < BURST_MAX && sockets->ready_next < sockets->ready_count) {
		struct epoll_event *event = &sockets->ready[sockets->ready_next++];
		if (event->events & EPOLLERR)
			count += read_errors(intake, event->data.u32);
		count += read_socket(intake, &sockets->bound[event->data.u32]);
		event->data.u32 = 0;
	}
	// All clients share the listen port, so it must not queue behind thousands of relayed ones.
	if (goes_on || sockets->ready_count == BURST_MAX)
		for (unsigned own = 0; own < sockets->addresses; own++)
			count += read_socket(intake, &sockets->bound[own << 16 | listen_port]);
	return count;
}

static unsigned receive(struct worker *worker, struct worker_sockets *sockets, uint64_t now)
{
	struct intake intake = {.worker = worker, .now = now};
	const uint64_t hz = tsc_hz();
	const unsigned count = sockets->bound ? read_ready(&intake, sockets)
					      : read_socket(&intake, &sockets->wake);

	run_stages(&intake);
	sockets->was_full = count >= BURST_MAX;
	worker->machine->received += count;
	worker->stats.stage[STAGE_receive].packets += count;
	if (count)
		sockets->read_last = now;
	else if (sockets->bound)
		sockets->read_due = now + hz / 1000000 * PORT_PAUSE_US;
	else if (now - sockets->read_last < hz)
		sockets->read_due = now + hz / 1000000 * DOOR_PAUSE_US;
	else
		sockets->read_due = now + hz / 1000000 * QUIET_DOOR_PAUSE_US;
	return count;
}

unsigned sockets_turn(struct worker *worker, uint64_t now)
{
	struct worker_sockets *sockets = worker->machine->sockets;

	if (!sockets) {
		worker->machine->sockets_due = UINT64_MAX;
		return 0;
	}
	sockets->from_clients = 0;
	const unsigned count = now >= sockets->read_due ? receive(worker, sockets, now) : 0;
	struct udp_writer *writer = &sockets->writer;
	// A backlog of the listen port mixes all flows, so it waits in the writer and forms runs
	// there. A backlog of a relayed port is a run already.
	const bool holds = sockets->bound && sockets->from_clients >= BURST_MAX;

	udp_writer_send(
		worker, writer, holds ? writer->count / UDP_WRITER_BURSTS + 1 : SEND_BUDGET);
	if (sockets->bound)
		worker->stats.stage[STAGE_transmit].packets = worker->machine->transmitted =
			writer->packets;
	worker->machine->sockets_due = writer->count ? 0 : sockets->read_due;
	return count + writer->count;
}
