// SPDX-License-Identifier: BSD-3-Clause
// Thread t sends on queue t, and receives on the queues t, t + threads, and so on. An idle kernel
// socket holds each UDP port, so that no other program has it or gets it.
#include "perf/relayload/xdp.h"

#include "lib/net/address_text.h"
#include "perf/generator/fail.h"
#include "perf/generator/flow_frames.h"
#include "perf/relayload/xdp_handoff.h"
#include "perf/relayload/xdp_program.h"
#include "perf/relayload/xdp_queue.h"

#include <err.h>
#include <sodium.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

enum {
	PORT_FIRST = 1024,
	PORTS = XDP_MAPS_PORTS - PORT_FIRST,
	RX_BUFFERS_MIN = 4096, // of a queue
	RX_BUFFERS = 32768,    // of all queues together, at least
	IDLE_US = 50,          // adds to the measured delay, twice at most
	PREFETCH = 4,
	MACS_LENGTH = 12,
};

struct port {
	int fd;
	uint16_t number;
	uint8_t source; // index of the address within its family
};

// What one thread owns.
struct xdp_thread {
	struct xdp *xdp;
	unsigned index;
	struct port *ports; // of each end
	uint32_t **owners;  // of each end, in the XDP program's map
};

// Only the main thread writes the members, except those that say otherwise.
struct xdp {
	const struct sockets_sources *sources;
	struct flow_path paths[2];
	uint16_t vlans[2];
	struct xdp_filter filter;
	unsigned threads, queue_count, rx_buffers;
	uint8_t *buffers;
	size_t stride;            // bytes of `buffers` for each queue
	struct xdp_queue *queues; // each is its thread's
	struct handoff *rings;    // [lender * threads + borrower]
	struct xdp_thread per_thread[XDP_THREADS_MAX];
	atomic_uint next_port[2][SOCKETS_SOURCES_MAX]; // all threads: rw
};

// ---- ports ----

static uint32_t *owner_of(const struct xdp *xdp, bool ipv6, unsigned source, uint16_t port)
{
	return &xdp->filter.ports[(ipv6 ? xdp->sources[0].count : 0) + source].owner[port];
}

// The kernel's own choice would use less than half of an address's ports.
static int open_port(void *context, unsigned end, bool ipv6, struct net_endpoint *local)
{
	struct xdp_thread *thread = context;
	struct xdp *xdp = thread->xdp;
	const unsigned source = end / 2 % xdp->sources[ipv6].count;
	struct net_endpoint at = {.address = xdp->sources[ipv6].addresses[source]};
	int fd = -EADDRINUSE;
	for (unsigned i = 0; i < PORTS && fd == -EADDRINUSE; i++) {
		at.port = (uint16_t)(PORT_FIRST + xdp->next_port[ipv6][source]++ % PORTS);
		if (!__atomic_load_n(owner_of(xdp, ipv6, source, at.port), __ATOMIC_RELAXED))
			fd = sockets_bind(&at, local);
	}
	if (fd < 0)
		return fd;
	thread->ports[end] = (struct port){fd, at.port, (uint8_t)source};
	thread->owners[end] = owner_of(xdp, ipv6, source, at.port);
	__atomic_store_n(
		thread->owners[end], 1 + end * XDP_THREADS_MAX + thread->index, __ATOMIC_RELAXED);
	return 0;
}

static void close_port(void *context, unsigned end)
{
	const struct xdp_thread *thread = context;
	__atomic_store_n(thread->owners[end], 0, __ATOMIC_RELAXED);
	close(thread->ports[end].fd);
}

// Returns what open_port() has noted for a frame's destination, or 0.
static uint32_t find_owner(const struct xdp *xdp, const struct headers *h)
{
	const bool ipv6 = h->family == NET_IPV6;
	const struct net_address to =
		ipv6 ? net_address_v6(h->destination) : net_address_v4(h->destination);
	for (unsigned i = 0; i < xdp->sources[ipv6].count; i++)
		if (net_address_equal(&to, &xdp->sources[ipv6].addresses[i]))
			return __atomic_load_n(
				owner_of(xdp, ipv6, i, h->destination_port), __ATOMIC_RELAXED);
	return 0;
}

// ---- sending ----

static void send_datagram(void *context, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	const struct xdp_thread *thread = context;
	const struct xdp *xdp = thread->xdp;
	struct xdp_queue *queue = &xdp->queues[thread->index];
	const bool ipv6 = to->address.family == NET_IPV6;
	const struct net_endpoint from = {
		.address = xdp->sources[ipv6].addresses[thread->ports[end].source],
		.port = thread->ports[end].number};
	const uint16_t vlan = xdp->vlans[ipv6];
	const unsigned tag_length = vlan ? HEADERS_VLAN_LENGTH : 0;
	uint8_t *frame = xdp_queue_take_buffer(queue);
	if (frame == NULL)
		return;
	const unsigned untagged =
		flow_write_datagram(frame + tag_length, &xdp->paths[ipv6], &from, to, data, length);
	if (vlan) {
		const uint8_t tag[] = {
			HEADERS_ETHERTYPE_VLAN >> 8, 0, (uint8_t)(vlan >> 8), (uint8_t)vlan};
		memmove(frame, frame + tag_length, MACS_LENGTH);
		memcpy(frame + MACS_LENGTH, tag, sizeof(tag));
	}
	xdp_queue_send(queue, frame, tag_length + untagged);
}

static uint64_t count_unsent(void *context)
{
	const struct xdp_thread *thread = context;
	return thread->xdp->queues[thread->index].unsent;
}

// ---- receiving ----

static struct handoff *ring_of(const struct xdp *xdp, unsigned lender, unsigned borrower)
{
	return &xdp->rings[lender * xdp->threads + borrower];
}

// Puts a queue's datagrams into the rings to their threads, this one included. Returns how many.
static unsigned sort_frames(const struct xdp_thread *thread, struct xdp_queue *queue)
{
	struct xdp_queue_frame frames[XDP_QUEUE_BURST];
	const unsigned count = xdp_queue_receive(queue, frames);
	for (unsigned i = 0; i < count; i++) {
		struct headers h;
		uint32_t owner = 0;
		if (headers_parse(frames[i].bytes, frames[i].length, &h) == HEADERS_UDP &&
			h.payload_length)
			owner = find_owner(thread->xdp, &h);
		if (owner-- == 0) {
			xdp_queue_free(queue, frames[i].bytes);
			continue;
		}
		struct handoff *ring = ring_of(thread->xdp, thread->index, owner % XDP_THREADS_MAX);
		*handoff_at(ring, ring->written++) =
			(struct handoff_datagram){frames[i].bytes + h.payload_offset,
				owner / XDP_THREADS_MAX, h.payload_length};
	}
	return count;
}

// Shows the borrower what is new, and frees what it has read.
static void lend(const struct xdp *xdp, struct handoff *ring)
{
	if (ring->reclaimed == ring->written)
		return;
	if (ring->written != atomic_load_explicit(&ring->published, memory_order_relaxed))
		atomic_store_explicit(&ring->published, ring->written, memory_order_release);
	const uint32_t read = atomic_load_explicit(&ring->read, memory_order_acquire);
	for (; ring->reclaimed != read; ring->reclaimed++) {
		const uint8_t *payload = handoff_at(ring, ring->reclaimed)->payload;
		xdp_queue_free(
			&xdp->queues[(size_t)(payload - xdp->buffers) / xdp->stride], payload);
	}
}

// Passes a burst of a ring's datagrams to the engine. Returns how many.
static unsigned borrow(struct handoff *ring, struct engine *engine, uint64_t now)
{
	const uint32_t first = atomic_load_explicit(&ring->read, memory_order_relaxed);
	const uint32_t waiting =
		atomic_load_explicit(&ring->published, memory_order_acquire) - first;
	const uint32_t count = MIN(waiting, 4 * XDP_QUEUE_BURST);
	for (uint32_t i = 0; engine && i < count; i++) {
		const struct handoff_datagram *one = handoff_at(ring, first + i);
		if (i + PREFETCH < count) {
			const uint8_t *ahead = handoff_at(ring, first + i + PREFETCH)->payload;
			__builtin_prefetch(ahead);
			__builtin_prefetch(ahead + HANDOFF_CACHE_LINE);
		}
		engine_receive(engine, one->end, one->payload, one->length, now);
	}
	if (count)
		atomic_store_explicit(&ring->read, first + count, memory_order_release);
	return count;
}

static bool poll_queues(void *context, struct engine *engine, bool idle)
{
	const struct xdp_thread *thread = context;
	const struct xdp *xdp = thread->xdp;
	unsigned most = 0;
	for (unsigned q = thread->index; q < xdp->queue_count; q += xdp->threads) {
		xdp_queue_flush(&xdp->queues[q]);
		const unsigned count = sort_frames(thread, &xdp->queues[q]);
		most = MAX(most, count);
	}
	const uint64_t now = engine_now();
	for (unsigned other = 0; other < xdp->threads; other++) {
		lend(xdp, ring_of(xdp, thread->index, other));
		const unsigned count = borrow(ring_of(xdp, other, thread->index), engine, now);
		most = MAX(most, count);
	}
	if (idle && most == 0)
		usleep(IDLE_US);
	return most >= XDP_QUEUE_BURST;
}

// ---- opening ----

[[noreturn]] static void refuse(const char *what, const struct uplink *uplink, int error)
{
	const char *advice = "leave --af-xdp out to use kernel sockets";
	if (error == -EPERM)
		advice = "--af-xdp needs root";
	else if (error == -EBUSY)
		advice = "another program uses XDP there; end it, or use another NIC";
	else if (error == -ENOMEM || error == -ENOBUFS)
		advice =
			"each queue locks 12 MiB; free memory, or lower the queues with ethtool -L";
	errx(1, "cannot %s %s: %s; %s", what, uplink->name, strerror(-error), advice);
}

static void find_next_hops(struct xdp *xdp, const struct uplink *uplink)
{
	for (unsigned i = 0; i < 2; i++) {
		struct uplink_route route = uplink->routes[i];
		char text[NET_ADDRESS_TEXT_SIZE];
		const int error = route.index ? uplink_resolve(&route) : 0;
		if (error == -EHOSTUNREACH)
			errx(1,
				"the next hop %s does not answer on %s; check the address and the "
				"link",
				net_address_format(&route.next_hop, text), route.name);
		if (error)
			refuse("find the next hop on", uplink, error);
		memcpy(xdp->paths[i].relay_mac, route.next_mac, sizeof(route.next_mac));
		memcpy(xdp->paths[i].own_mac, route.own_mac, sizeof(route.own_mac));
		xdp->vlans[i] = route.vlan;
	}
}

static unsigned power_of_two_from(unsigned least)
{
	unsigned power = 1;
	while (power < least)
		power *= 2;
	return power;
}

static void open_queues(struct xdp *xdp, const struct uplink *uplink)
{
	xdp->rx_buffers = power_of_two_from(MAX(RX_BUFFERS_MIN, RX_BUFFERS / xdp->queue_count));
	xdp->stride = (size_t)(xdp->rx_buffers + XDP_QUEUE_TX_BUFFERS) * XDP_QUEUE_BUFFER_SIZE;
	xdp->queues = take(xdp->queue_count, sizeof(*xdp->queues));
	xdp->buffers = mmap(NULL, xdp->queue_count * xdp->stride, PROT_READ | PROT_WRITE,
		MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (xdp->buffers == MAP_FAILED)
		refuse("get buffers for", uplink, -errno);
	madvise(xdp->buffers, xdp->queue_count * xdp->stride, MADV_HUGEPAGE);
	for (unsigned q = 0; q < xdp->queue_count; q++) {
		int error = xdp_queue_open(&xdp->queues[q], uplink->name, q,
			xdp->buffers + q * xdp->stride, xdp->rx_buffers, q < xdp->threads);
		if (error || (error = xdp_program_add_socket(&xdp->filter, q, xdp->queues[q].fd)))
			refuse("open an AF_XDP socket on", uplink, error);
	}
}

static void open_threads(struct xdp *xdp, unsigned room)
{
	const unsigned rings = xdp->threads * xdp->threads,
		       places = power_of_two_from(
			       howmany(xdp->queue_count, xdp->threads) * xdp->rx_buffers);
	xdp->rings = aligned_alloc(alignof(struct handoff), rings * sizeof(*xdp->rings));
	if (xdp->rings == NULL)
		fail("no memory", NULL);
	for (unsigned i = 0; i < rings; i++)
		xdp->rings[i] =
			(struct handoff){.places = take(places, sizeof(struct handoff_datagram)),
				.mask = places - 1};
	for (unsigned i = 0; i < xdp->threads; i++)
		xdp->per_thread[i] = (struct xdp_thread){xdp, i,
			take(2 * room, sizeof(struct port)), take(2 * room, sizeof(uint32_t *))};
	// The server may still have the allocations of a run that was killed.
	for (unsigned i = 0; i < 2 * SOCKETS_SOURCES_MAX; i++)
		xdp->next_port[i % 2][i / 2] = randombytes_uniform(PORTS);
}

struct xdp *xdp_open(const struct uplink *uplink, const struct sockets_sources sources[static 2],
	const struct engine_plan *plan, unsigned room)
{
	struct xdp *xdp = take(1, sizeof(*xdp));
	xdp->sources = sources;
	xdp->threads = plan->engines;
	xdp->queue_count = uplink->rx_queues;
	int error = xdp_program_load(&xdp->filter, sources, xdp->queue_count);
	if (error)
		refuse("load the XDP program for", uplink, error);
	find_next_hops(xdp, uplink);
	error = xdp_program_attach(&xdp->filter, uplink->index);
	if (error)
		refuse("attach the XDP program to", uplink, error);
	if (xdp->filter.generic)
		warnx("the driver of %s has refused XDP, so the kernel runs it, which is slower; "
		      "if "
		      "the MTU is above 1500, lower it",
			uplink->name);
	open_queues(xdp, uplink);
	open_threads(xdp, room);
	// Many drivers reset the NIC for an XDP program.
	if (!uplink_wait(uplink, &plan->stop) && !plan->stop)
		errx(1, "%s has no carrier; check its link", uplink->name);
	return xdp;
}

void xdp_close(struct xdp *xdp)
{
	for (unsigned q = 0; q < xdp->queue_count; q++)
		xdp_queue_close(&xdp->queues[q]);
	xdp_program_close(&xdp->filter);
	munmap(xdp->buffers, xdp->queue_count * xdp->stride);
	for (unsigned i = 0; i < xdp->threads * xdp->threads; i++)
		free(xdp->rings[i].places);
	for (unsigned i = 0; i < xdp->threads; i++) {
		free(xdp->per_thread[i].ports);
		free(xdp->per_thread[i].owners);
	}
	free(xdp->rings);
	free(xdp->queues);
	free(xdp);
}

struct engine_transport xdp_transport(struct xdp *xdp, unsigned engine)
{
	return (struct engine_transport){&xdp->per_thread[engine], open_port, close_port,
		send_datagram, poll_queues, count_unsent};
}

uint64_t xdp_overflows(const struct xdp *xdp)
{
	uint64_t sum = 0;
	for (unsigned q = 0; q < xdp->queue_count; q++)
		sum += xdp_queue_overflows(&xdp->queues[q]);
	return sum;
}

const char *xdp_mode(const struct xdp *xdp)
{
	if (xdp->filter.generic)
		return "generic";
	for (unsigned q = 0; q < xdp->queue_count; q++)
		if (!xdp->queues[q].zero_copy)
			return "copy";
	return "zero-copy";
}
