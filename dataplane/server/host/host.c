// SPDX-License-Identifier: BSD-3-Clause
// See host.h.

#include "dataplane/server/host/host.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/descriptors.h"
#include "dataplane/port/kernel_socket.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/udp_holds.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/pool.h"
#include "dataplane/server/privileges.h"
#include "dataplane/server/host/redirects.h"
#include "dataplane/server/say.h"
#include "dataplane/table/client_index.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/prefix_shares.h"
#include "dataplane/worker/sockets.h"
#include "ebpf/door.h"
#include "ebpf/door_flows.h"

#include <rte_errno.h>
#include <rte_mbuf.h>
#include <rte_mempool.h>
#include <rte_ring.h>

#include <netinet/in.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	ROOM = RTE_ALIGN_CEIL(RTE_PKTMBUF_HEADROOM + UDP_HEADERS_ROOM + UDP_DATAGRAM_MAX + 4,
		RTE_CACHE_LINE_SIZE),
	WINDOW_MS = 100, // in which HOST_RATE is measured
	QUIET_MS = 100,  // before buffers are wiped
};

static_assert((int)WORKERS_MAX <= (int)STEER_DOOR_WORKERS, "a socket for each");

struct host {
	struct udp_source socket;
	struct udp_reader *reader;
	int raw[2]; // [0] IPv4, [1] IPv6; -1: none
	struct steer_door door;
	struct redirects redirects;
	struct rte_mempool *pool;
	struct prefix_shares shares; // of the window
	uint64_t window_ms, used_ms; // when it began; when a datagram came last
	uint32_t taken;              // in the window
	bool told_of_holds;          // the log has said that a relayed port could not be held
	bool dirty;                  // free buffers may hold something
	bool unasked;                // flows were added while the kernel tracked no connection
	uint64_t age_ms;             // when flows are a second older; 0: there are none
	uint64_t counters[HOST_COUNTER_COUNT];
};

#define HOST_COUNTER_NAME(name) [HOST_##name] = "host_" #name,
const char *const host_counter_names[HOST_COUNTER_COUNT] = {HOST_COUNTERS(HOST_COUNTER_NAME)};

static int last_error;

int host_error(void)
{
	return last_error;
}

int host_socket(const struct host *host)
{
	return host->socket.fd;
}

const struct steer_handles *host_steering(const struct dataplane *dataplane, unsigned index)
{
	static const struct steer_handles none = STEER_HANDLES_NONE;
	if (index < dataplane->port_count)
		return &dataplane->ports[index].steering;
	return dataplane->host ? &dataplane->host->door.steering : &none;
}

uint64_t host_count(const struct dataplane *dataplane, enum host_counter counter)
{
	uint64_t sum = dataplane->host->counters[counter];
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		const struct worker_sockets *sockets = dataplane->workers[w]->machine->sockets;
		if (counter == HOST_datagrams)
			sum += sockets->packets;
		else if (counter == HOST_to_kernel)
			sum += sockets->writer.packets;
		else if (counter == HOST_to_kernel_failed)
			sum += sockets->writer.failed;
	}
	return sum;
}

// ---- opening ----

// Binds to loopback, so that nothing reaches the socket but by the program. An IPv6 socket gets the
// IPv4-mapped address: bound to ::1 it would be one for IPv6 alone.
//
// The port does not matter, so the kernel picks one. If every port that it may pick is reserved
// (ip_local_reserved_ports), a relayed one serves: the relay sends from none on loopback.
static int udp_open(bool ipv6, const struct steer_config *steer)
{
	static const uint8_t mapped[16] = {[10] = 0xFF, [11] = 0xFF, [12] = 127, [15] = 1};
	struct net_endpoint at = {
		.address = ipv6 ? net_address_v6(mapped) : net_address_v4(mapped + 12)};
	int fd = kernel_socket_open(&at, KERNEL_SOCKET_BUSY, NULL, 0);
	for (at.port = steer->relay_last;
		fd == -EADDRINUSE && at.port >= steer->relay_first && at.port > 0; at.port--)
		fd = kernel_socket_open(&at, KERNEL_SOCKET_BUSY, NULL, 0);
	return fd;
}

static bool serves(const struct steer_config *steer, unsigned family)
{
	for (unsigned i = 0; i < steer->address_count; i++)
		if (steer->addresses[i].family == family)
			return true;
	return false;
}

// This process has no other sockets of that kind.
int host_filter(const struct host *host)
{
	const struct descriptors none = {0};
	int result = 0;
	for (int fd = -1; (fd = descriptors_new(&none, DESCRIPTOR_PACKET, fd + 1)) >= 0;)
		if (setsockopt(
			    fd, SOL_SOCKET, SO_ATTACH_BPF, &host->door.one, sizeof(host->door.one)))
			result = -errno;
	return result;
}

// Opens the main thread's socket, those of the workers, and the sink. Returns 0 or -errno.
static int open_sockets(struct dataplane *dataplane, const struct steer_config *steer, int *fds)
{
	struct host *host = dataplane->host;
	for (unsigned i = 0; i <= dataplane->worker_count; i++) {
		fds[i] = udp_open(serves(steer, NET_IPV6), steer);
		if (fds[i] < 0)
			return fds[i];
		if (i == 0)
			host->socket.fd = fds[i];
		else if (!sockets_create(dataplane->workers[i - 1], fds[i], 0, host->pool))
			return -ENOMEM;
	}
	host->door.sink = udp_open(serves(steer, NET_IPV6), steer);
	return host->door.sink < 0 ? host->door.sink : 0;
}

// Returns NULL, or the step that failed, with errno.
static const char *open_door(struct dataplane *dataplane)
{
	const struct steer_config steer = dataplane_steering(dataplane);
	struct host *host = dataplane->host;
	int fds[1 + WORKERS_MAX];
	// Without the tc program, the socket would get a second copy of each datagram.
	if (privileges_without_programs()) {
		errno = EPERM;
		return "attaching BPF programs (CAP_NET_ADMIN, CAP_BPF, CAP_SYS_ADMIN)";
	}
	host->reader = udp_reader_create();
	if (!host->reader || !prefix_shares_open(&host->shares,
				     HOST_RATE / HOST_SHARE / (1000 / WINDOW_MS), SOCKET_ID_ANY)) {
		errno = ENOMEM;
		return "taking memory";
	}
	errno = -open_sockets(dataplane, &steer, fds);
	if (errno)
		return "opening a UDP socket";
	for (unsigned v6 = 0; v6 < 2; v6++) {
		if (!serves(&steer, v6 ? NET_IPV6 : NET_IPV4))
			continue;
		host->raw[v6] =
			socket(v6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
		if (host->raw[v6] < 0)
			return "opening a raw socket (CAP_NET_RAW)";
		kernel_socket_enlarge(host->raw[v6], KERNEL_SOCKET_BUSY);
	}
	errno = -steer_door_open(&host->door, fds, dataplane->worker_count, &steer);
	if (errno)
		return "loading a BPF program of type sk_lookup (Linux 5.9, CAP_BPF, "
		       "CAP_NET_ADMIN)";
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker_sockets *sockets = dataplane->workers[w]->machine->sockets;
		memcpy(sockets->raw, host->raw, sizeof(host->raw));
		sockets->door = host->door.workers;
	}
	errno = -host_filter(host);
	return errno ? "filtering the sockets of AF_PACKET ports" : NULL;
}

bool host_open(struct dataplane *dataplane, bool with_door, char error[static HOST_ERROR_SIZE])
{
	struct host *host = calloc(1, sizeof(*host));
	if (!host) {
		snprintf(error, HOST_ERROR_SIZE, "%s", strerror(ENOMEM));
		return false;
	}
	dataplane->host = host;
	host->socket.fd = host->raw[0] = host->raw[1] = host->redirects.socket = -1;
	host->door = STEER_DOOR_NONE;
	host->pool = rte_pktmbuf_pool_create_by_ops(
		"host", HOST_BUFFERS, 0, PACKET_PRIVATE_SIZE, ROOM, SOCKET_ID_ANY, POOL_RING);
	errno = ENOMEM;
	const char *failed = !host->pool ? "taking memory"
			     : with_door ? open_door(dataplane)
					 : NULL;
	if (failed) {
		last_error = errno;
		snprintf(error, HOST_ERROR_SIZE, "%s: %s", failed, strerror(errno));
		host_close(dataplane);
		return false;
	}
	lasting_add(host->door.link);
	lasting_add(host->door.sink);
	return true;
}

static void close_one(int fd)
{
	if (fd >= 0)
		close(fd);
}

void host_close(struct dataplane *dataplane)
{
	struct host *host = dataplane->host;
	if (!host)
		return;
	dataplane->host = NULL;
	steer_door_close(&host->door);
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		sockets_free(dataplane->workers[w]->machine);
	close_one(host->socket.fd);
	close_one(host->raw[0]);
	close_one(host->raw[1]);
	free(host->reader);
	redirects_close(&host->redirects);
	if (host->shares.taken)
		prefix_shares_close(&host->shares);
	rte_mempool_free(host->pool);
	free(host);
}

// ---- in ----

// Finds the worker with the client's allocation. A client without one always gets the same worker.
static unsigned worker_for(const struct dataplane *dataplane, const struct net_endpoint *source,
	const struct net_endpoint *to)
{
	struct client_key key;
	uint32_t hash = 0;
	if (dataplane->worker_count == 1)
		return 0;
	int server = own_server_find(&publish_current(dataplane)->addresses, to);
	client_key_set(&key, source->address.bytes, source->address.family, source->port, 0,
		server < 0 ? 0 : (unsigned)server);
	int worker = client_index_find(dataplane->client_index, &key, &hash);
	return worker >= 0 ? (unsigned)worker : hash % dataplane->worker_count;
}

// Has the kernel give the rest of the flow to the worker.
static void add_flow(struct dataplane *dataplane, const struct net_endpoint *from,
	const struct net_endpoint *to, unsigned worker, uint64_t now)
{
	struct host *host = dataplane->host;
	if (own_address_find(&publish_current(dataplane)->addresses, from->address.family,
		    from->address.bytes) != OWN_ADDRESS_NONE)
		return;
	door_flows_add(host->door.workers, from, to, worker, to->reserved == WAY_KERNEL);
	host->unasked |= !redirects_possible(&host->redirects, now);
	if (!host->age_ms)
		host->age_ms = now + 1000;
}

static enum host_counter enqueue(struct worker *worker, struct rte_mbuf *mbuf)
{
	if (rte_ring_sp_enqueue(worker->machine->from_main, mbuf) != 0) {
		rte_pktmbuf_free(mbuf);
		return HOST_ring_full;
	}
	doorbell_ring(&worker->machine->rest.bell);
	return HOST_datagrams;
}

static enum host_counter hand_over(
	struct dataplane *dataplane, const struct udp_arrival *arrival, uint64_t now)
{
	struct net_endpoint to = arrival->destination;
	if (arrival->length > UDP_DATAGRAM_MAX)
		return HOST_too_big;
	struct rte_mbuf *mbuf = udp_arrival_frame(arrival, dataplane->host->pool);
	if (!mbuf)
		return HOST_no_buffer;
	if (to.port == publish_current(dataplane)->addresses.port &&
		redirects_has(&dataplane->host->redirects, &arrival->source, &to, now)) {
		to.reserved = WAY_KERNEL;
		((struct packet_private *)rte_mbuf_to_priv(mbuf))->port = PORT_REDIRECTED;
	}
	struct worker *worker = dataplane->workers[worker_for(dataplane, &arrival->source, &to)];
	add_flow(dataplane, &arrival->source, &to, worker->id, now);
	return enqueue(worker, mbuf);
}

static enum host_counter ration(struct host *host, const struct net_address *source, uint64_t now)
{
	if (now - host->window_ms >= WINDOW_MS) {
		if (host->taken)
			memset(host->shares.taken, 0,
				PREFIX_SHARES_PLACES * sizeof(*host->shares.taken));
		host->window_ms = now;
		host->taken = 0;
	}
	uint16_t place = prefix_shares_place(&host->shares, source);
	if (host->taken >= HOST_RATE / (1000 / WINDOW_MS))
		return HOST_rate;
	if (!prefix_shares_has(&host->shares, place, 1))
		return HOST_share;
	prefix_shares_take(&host->shares, place);
	host->taken++;
	return HOST_datagrams;
}

static void take(void *context, const struct udp_arrival *arrival)
{
	struct dataplane *dataplane = context;
	const uint64_t now = dataplane_now_ms();
	enum host_counter result = ration(dataplane->host, &arrival->source.address, now);
	if (result == HOST_datagrams)
		result = hand_over(dataplane, arrival, now);
	dataplane->host->counters[result]++;
	host_used(dataplane->host, now);
}

void host_hand_frame(
	struct dataplane *dataplane, const struct net_address *source, struct rte_mbuf *mbuf)
{
	struct host *host = dataplane->host;
	struct packet_private *private = rte_mbuf_to_priv(mbuf);
	enum host_counter result = ration(host, source, dataplane_now_ms());
	private->kind = PACKET_FROM_HOST;
	private->port = API_NO_PORT;
	if (result == HOST_datagrams) // the worker hands it to its owner
		result = enqueue(dataplane->workers[host->taken % dataplane->worker_count], mbuf);
	else
		rte_pktmbuf_free(mbuf);
	host->counters[result]++;
}

unsigned host_receive(struct dataplane *dataplane)
{
	struct host *host = dataplane->host;
	return udp_reader_read(
		host->reader, &host->socket, &host->counters[HOST_socket_receive], take, dataplane);
}

// ---- nothing is remembered ----

struct rte_mempool *host_buffers(const struct host *host)
{
	return host->pool;
}

void host_used(struct host *host, uint64_t now_ms)
{
	host->dirty = true;
	host->used_ms = now_ms;
}

static void age_flows(struct host *host, uint64_t now_ms)
{
	if (host->unasked && redirects_possible(&host->redirects, now_ms)) {
		host->unasked = false;
		door_flows_recall(host->door.workers);
	}
	if (now_ms >= host->age_ms)
		host->age_ms = door_flows_age(host->door.workers) ? now_ms + 1000 : 0;
}

static void tell_of_holds(struct host *host)
{
	if (host->told_of_holds || udp_holds_failure() == 0)
		return;
	host->told_of_holds = true;
	dataplane_say(LOG_WARNING,
		"cannot hold all relayed ports (%s), so another program that binds one gets no "
		"packets; raise the limit of open files (ulimit -Hn, LimitNOFILE)",
		strerror(udp_holds_failure()));
}

void host_tick(struct dataplane *dataplane, uint64_t now_ms)
{
	struct host *host = dataplane->host;
	tell_of_holds(host);
	if (host->age_ms)
		age_flows(host, now_ms);
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker_sockets *sockets = dataplane->workers[w]->machine->sockets;
		if (sockets->large_used) {
			sockets->large_used = false;
			host_used(host, now_ms);
		}
	}
	if (!host->dirty || now_ms - host->used_ms < QUIET_MS)
		return;
	// One at a time, so that workers never find the pool empty. It is first in, first out.
	const unsigned count = rte_mempool_avail_count(host->pool);
	for (unsigned i = 0; i < count; i++) {
		struct rte_mbuf *mbuf = rte_pktmbuf_alloc(host->pool);
		if (mbuf)
			buffer_wipe(mbuf);
		rte_pktmbuf_free(mbuf);
	}
	// Others are still on their way.
	host->dirty = count < HOST_BUFFERS;
}
