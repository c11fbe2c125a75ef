// SPDX-License-Identifier: BSD-3-Clause
// See host.h.

#include "dataplane/server/host.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/descriptors.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/pool.h"
#include "dataplane/server/privileges.h"
#include "dataplane/server/redirects.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/fragment.h"
#include "dataplane/table/client_index.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/prefix_shares.h"
#include "dataplane/table/relay_ports.h"
#include "ebpf/door.h"

#include <rte_errno.h>
#include <rte_mbuf.h>
#include <rte_mempool.h>
#include <rte_ring.h>

#include <netinet/in.h>
#include <sys/random.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	// Where a payload is received: behind the longest headers that it can get.
	PAYLOAD = RTE_PKTMBUF_HEADROOM + HEADERS_ETHERNET_LENGTH + HEADERS_IPV6_LENGTH +
		  HEADERS_UDP_LENGTH,
	ROOM = RTE_ALIGN_CEIL(PAYLOAD + HOST_DATAGRAM_MAX + 4, RTE_CACHE_LINE_SIZE),
	SOCKET_BUFFER = 4 << 20,
	WINDOW_MS = 100,  // in which HOST_RATE is measured
	NARROWEST = 1280, // MTU of an interface, as far as the door cuts packets
	QUIET_MS = 100,   // before buffers are wiped
};

struct host {
	int socket;
	int raw[2]; // [0] IPv4, [1] IPv6; -1: none
	int link;   // keeps the program in its place
	int one;    // filter for AF_PACKET ports
	struct steer_handles steering;
	struct redirects redirects;
	struct rte_mempool *pool;
	struct prefix_shares shares; // of the window
	uint64_t window_ms, used_ms; // when it began; when a datagram came last
	uint32_t taken;              // in the window
	bool dirty;                  // free buffers may hold something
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
	return host->socket;
}

const struct steer_handles *host_steering(const struct host *host)
{
	return &host->steering;
}

uint64_t host_count(const struct host *host, enum host_counter counter)
{
	return host->counters[counter];
}

// ---- opening ----

static int option(int fd, int level, int name)
{
	const int on = 1;
	return setsockopt(fd, level, name, &on, sizeof(on)) ? -errno : 0;
}

// Bound to loopback, so that nothing reaches it but by the program. In IPv6's form for an IPv6
// socket: bound to ::1 it would be one for IPv6 alone.
static int udp_bind(int fd, int family, uint16_t port)
{
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6,
		.sin6_port = htons(port),
		.sin6_addr.s6_addr = {[10] = 0xFF, [11] = 0xFF, [12] = 127, [15] = 1}};
	struct sockaddr_in v4 = {.sin_family = AF_INET,
		.sin_port = htons(port),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int result = family == AF_INET6 ? bind(fd, (const struct sockaddr *)&v6, sizeof(v6))
					: bind(fd, (const struct sockaddr *)&v4, sizeof(v4));
	return result ? -errno : 0;
}

// The port does not matter, so the kernel picks one. If every port that it may pick is reserved
// (ip_local_reserved_ports), a relayed one serves: the relay sends from none on loopback.
static int udp_bind_anywhere(int fd, int family, const struct steer_config *steer)
{
	int result = udp_bind(fd, family, 0);
	for (uint32_t port = steer->relay_last;
		result == -EADDRINUSE && port >= steer->relay_first && port > 0; port--)
		result = udp_bind(fd, family, (uint16_t)port);
	return result;
}

static int udp_open(int family, const struct steer_config *steer)
{
	int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const int size = SOCKET_BUFFER, all = 0;
	if (fd < 0)
		return -errno;
	int result = 0;
	if (family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &all, sizeof(all)))
		result = -errno;
	if (result == 0)
		result = udp_bind_anywhere(fd, family, steer);
	static const int v4[] = {IP_RECVORIGDSTADDR, IP_RECVTTL, IP_RECVTOS};
	static const int v6[] = {IPV6_RECVORIGDSTADDR, IPV6_RECVHOPLIMIT, IPV6_RECVTCLASS};
	for (unsigned i = 0; result == 0 && i < RTE_DIM(v4); i++)
		result = option(fd, IPPROTO_IP, v4[i]);
	for (unsigned i = 0; result == 0 && family == AF_INET6 && i < RTE_DIM(v6); i++)
		result = option(fd, IPPROTO_IPV6, v6[i]);
	if (result) {
		close(fd);
		return result;
	}
	// Without the privilege the system's limit holds, which is smaller.
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)))
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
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
		if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_BPF, &host->one, sizeof(host->one)))
			result = -errno;
	return result;
}

static const char *open_all(struct host *host, const struct steer_config *steer)
{
	bool ipv4 = serves(steer, NET_IPV4), ipv6 = serves(steer, NET_IPV6);
	// Without the tc program, the socket would get a second copy of each datagram.
	if (privileges_without_programs()) {
		errno = EPERM;
		return "attaching BPF programs (CAP_NET_ADMIN, CAP_BPF, CAP_SYS_ADMIN)";
	}
	host->pool = rte_pktmbuf_pool_create_by_ops(
		"host", HOST_BUFFERS, 0, PACKET_PRIVATE_SIZE, ROOM, SOCKET_ID_ANY, POOL_RING);
	if (!host->pool || !prefix_shares_open(&host->shares,
				   HOST_RATE / HOST_SHARE / (1000 / WINDOW_MS), SOCKET_ID_ANY)) {
		errno = ENOMEM;
		return "taking memory";
	}
	host->socket = udp_open(ipv6 ? AF_INET6 : AF_INET, steer);
	if (host->socket < 0) {
		errno = -host->socket;
		return "opening a UDP socket";
	}
	host->raw[0] = ipv4 ? socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW) : -1;
	host->raw[1] = ipv6 ? socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW) : -1;
	if ((ipv4 && host->raw[0] < 0) || (ipv6 && host->raw[1] < 0))
		return "opening a raw socket (CAP_NET_RAW)";
	host->link = steer_door_open(host->socket, steer, &host->one, &host->steering);
	if (host->link < 0) {
		errno = -host->link;
		return "loading a BPF program of type sk_lookup (Linux 5.9, CAP_BPF, "
		       "CAP_NET_ADMIN)";
	}
	errno = -host_filter(host);
	return errno ? "filtering the sockets of AF_PACKET ports" : NULL;
}

struct host *host_open(const struct steer_config *steer, char error[static HOST_ERROR_SIZE])
{
	struct host *host = calloc(1, sizeof(*host));
	if (!host) {
		snprintf(error, HOST_ERROR_SIZE, "%s", strerror(ENOMEM));
		return NULL;
	}
	host->socket = host->raw[0] = host->raw[1] = host->link = host->one = -1;
	host->redirects.socket = -1;
	host->steering = STEER_HANDLES_NONE;
	const char *failed = open_all(host, steer);
	if (failed) {
		last_error = errno;
		snprintf(error, HOST_ERROR_SIZE, "%s: %s", failed, strerror(errno));
		host_close(host);
		return NULL;
	}
	return host;
}

static void close_one(int fd)
{
	if (fd >= 0)
		close(fd);
}

void host_close(struct host *host)
{
	if (!host)
		return;
	close_one(host->link);
	close_one(host->one);
	close_one(host->socket);
	close_one(host->raw[0]);
	close_one(host->raw[1]);
	steer_handles_close(&host->steering);
	redirects_close(&host->redirects);
	if (host->shares.taken)
		prefix_shares_close(&host->shares);
	rte_mempool_free(host->pool);
	free(host);
}

// ---- in ----

// A received datagram: what the kernel told beside its payload.
struct arrival {
	struct net_endpoint source, destination; // destination.reserved: the way
	uint8_t ttl, tos;
};

// An IPv4 address that an IPv6 socket shows is one again.
static bool endpoint_of(const void *address, struct net_endpoint *out)
{
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	memcpy(&v4, address, sizeof(v4));
	if (v4.sin_family == AF_INET) {
		out->address = net_address_v4(&v4.sin_addr);
		out->port = ntohs(v4.sin_port);
		return true;
	}
	if (v4.sin_family != AF_INET6)
		return false;
	memcpy(&v6, address, sizeof(v6));
	out->address = IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr)
			       ? net_address_v4(v6.sin6_addr.s6_addr + 12)
			       : net_address_v6(&v6.sin6_addr);
	out->port = ntohs(v6.sin6_port);
	return true;
}

static bool arrival_read(struct msghdr *message, struct arrival *out)
{
	*out = (struct arrival){.ttl = DATAGRAM_TTL};
	bool whole = endpoint_of(message->msg_name, &out->source), there = false;
	for (struct cmsghdr *c = CMSG_FIRSTHDR(message); c; c = CMSG_NXTHDR(message, c)) {
		const uint8_t *data = CMSG_DATA(c);
		if (c->cmsg_level == IPPROTO_IP) {
			if (c->cmsg_type == IP_ORIGDSTADDR)
				there = endpoint_of(data, &out->destination);
			else if (c->cmsg_type == IP_TTL)
				out->ttl = data[0];
			else if (c->cmsg_type == IP_TOS)
				out->tos = data[0];
		} else if (c->cmsg_level == IPPROTO_IPV6) {
			if (c->cmsg_type == IPV6_ORIGDSTADDR)
				there = endpoint_of(data, &out->destination);
			else if (c->cmsg_type == IPV6_HOPLIMIT)
				out->ttl = data[0];
			else if (c->cmsg_type == IPV6_TCLASS)
				out->tos = data[0];
		}
	}
	return whole && there && out->source.address.family == out->destination.address.family;
}

// The headers that it came with. Its checksum has been looked at by the kernel. It may be cut up
// again wherever it goes.
static void put_headers(struct rte_mbuf *mbuf, const struct arrival *arrival)
{
	const struct datagram d = {
		.source = arrival->source.address.bytes,
		.destination = arrival->destination.address.bytes,
		.source_port = arrival->source.port,
		.destination_port = arrival->destination.port,
		.family = arrival->source.address.family,
		.ttl = arrival->ttl,
		.tos = arrival->tos,
	};
	datagram_frame(mbuf, &d);
}

// The owner of the mapping; for what has none, always the same worker for one client.
static unsigned worker_for(const struct dataplane *dataplane, const struct arrival *arrival)
{
	const struct node_addresses *addresses = &publish_current(dataplane)->addresses;
	const struct net_endpoint *source = &arrival->source, *to = &arrival->destination;
	struct relay_port_owner owner;
	struct client_key key;
	uint32_t hash = 0;
	if (dataplane->worker_count == 1)
		return 0;
	unsigned own = own_address_find(addresses, to->address.family, to->address.bytes);
	if (own != OWN_ADDRESS_NONE &&
		relay_ports_contains(dataplane->relay_ports, own, to->port) &&
		relay_ports_find(dataplane->relay_ports, own, to->port, &owner))
		return owner.worker;
	int server = own_server_find(addresses, to);
	client_key_set(&key, source->address.bytes, source->address.family, source->port, 0,
		server < 0 ? 0 : (unsigned)server);
	int worker = client_index_find(dataplane->client_index, &key, &hash);
	return worker >= 0 ? (unsigned)worker : hash % dataplane->worker_count;
}

static enum host_counter hand_over(
	struct dataplane *dataplane, struct rte_mbuf *mbuf, const struct arrival *arrival)
{
	struct worker *worker = dataplane->workers[worker_for(dataplane, arrival)];
	struct packet_private *private = rte_mbuf_to_priv(mbuf);
	put_headers(mbuf, arrival);
	private->kind = PACKET_FROM_HOST;
	private->port = arrival->destination.reserved == WAY_KERNEL ? PORT_REDIRECTED : API_NO_PORT;
	if (rte_ring_sp_enqueue(worker->machine->from_main, mbuf) != 0) {
		rte_pktmbuf_free(mbuf);
		return HOST_ring_full;
	}
	doorbell_ring(&worker->machine->rest.bell);
	return HOST_datagrams;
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

// False: there is no more.
static bool receive_one(struct dataplane *dataplane, struct host *host, uint64_t now)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(host->pool);
	uint8_t nowhere[4], control[256];
	struct sockaddr_in6 source;
	struct arrival arrival;
	struct iovec part = {.iov_base = nowhere, .iov_len = sizeof(nowhere)};
	struct msghdr message = {
		.msg_name = &source,
		.msg_namelen = sizeof(source),
		.msg_iov = &part,
		.msg_iovlen = 1,
		.msg_control = control,
		.msg_controllen = sizeof(control),
	};
	if (mbuf)
		part = (struct iovec){(uint8_t *)mbuf->buf_addr + PAYLOAD, HOST_DATAGRAM_MAX};
	ssize_t length = recvmsg(host->socket, &message, MSG_DONTWAIT);
	enum host_counter result = HOST_datagrams;
	if (length < 0 || !arrival_read(&message, &arrival)) {
		rte_pktmbuf_free(mbuf);
		return length >= 0;
	}
	host->dirty = true;
	host->used_ms = now;
	result = ration(host, &arrival.source.address, now);
	if (result == HOST_datagrams && !mbuf)
		result = HOST_no_buffer;
	else if (result == HOST_datagrams && message.msg_flags & MSG_TRUNC)
		result = HOST_too_big;
	if (result == HOST_datagrams) {
		if (arrival.destination.port == publish_current(dataplane)->addresses.port &&
			redirects_has(&host->redirects, &arrival.source, &arrival.destination, now))
			arrival.destination.reserved = WAY_KERNEL;
		mbuf->data_off = PAYLOAD;
		mbuf->data_len = (uint16_t)length;
		mbuf->pkt_len = (uint32_t)length;
		result = hand_over(dataplane, mbuf, &arrival);
	} else {
		rte_pktmbuf_free(mbuf);
	}
	host->counters[result]++;
	return true;
}

unsigned host_receive(struct dataplane *dataplane)
{
	uint64_t now = dataplane_now_ms();
	unsigned count = 0;
	while (count < HOST_BATCH && receive_one(dataplane, dataplane->host, now))
		count++;
	return count;
}

// ---- out ----

// Names the source beside the header's, because the kernel's routing rules go by that. 0 or -errno.
static int send_raw(const struct host *host, const struct rte_mbuf *mbuf)
{
	uint8_t *ip = rte_pktmbuf_mtod(mbuf, uint8_t *);
	const bool ipv6 = ip[0] >> 4 == 6;
	struct sockaddr_in v4 = {.sin_family = AF_INET};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
	struct in_pktinfo from4 = {0};
	struct in6_pktinfo from6 = {0};
	const size_t size = ipv6 ? sizeof(from6) : sizeof(from4);
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(from6))] = {0};
	struct iovec part = {ip, rte_pktmbuf_data_len(mbuf)};
	const struct msghdr message = {
		.msg_name = ipv6 ? (void *)&v6 : (void *)&v4,
		.msg_namelen = ipv6 ? sizeof(v6) : sizeof(v4),
		.msg_iov = &part,
		.msg_iovlen = 1,
		.msg_control = control,
		.msg_controllen = CMSG_SPACE(size),
	};
	const struct cmsghdr head = {.cmsg_len = CMSG_LEN(size),
		.cmsg_level = ipv6 ? IPPROTO_IPV6 : IPPROTO_IP,
		.cmsg_type = ipv6 ? IPV6_PKTINFO : IP_PKTINFO};

	if (ipv6) {
		memcpy(&from6.ipi6_addr, ip + 8, 16);
		memcpy(&v6.sin6_addr, ip + 24, 16);
	} else {
		memcpy(&from4.ipi_spec_dst, ip + 12, 4);
		memcpy(&v4.sin_addr, ip + 16, 4);
	}
	memcpy(control, &head, sizeof(head));
	memcpy(control + CMSG_LEN(0), ipv6 ? (const void *)&from6 : (const void *)&from4, size);
	return sendmsg(host->raw[ipv6], &message, MSG_DONTWAIT) < 0 ? -errno : 0;
}

static void forget(struct rte_mbuf *mbuf)
{
	buffer_wipe(mbuf);
	rte_pktmbuf_free(mbuf);
}

// A raw socket takes nothing above the interface's MTU. Cuts the packet, unless it has DF.
static int send_in_fragments(struct host *host, struct rte_mbuf *mbuf)
{
	struct rte_mbuf *fragments[FRAGMENTS_MAX];
	const bool ipv6 = rte_pktmbuf_mtod(mbuf, const uint8_t *)[0] >> 4 == 6;
	uint32_t identification = 0;
	int result = 0;

	if (getrandom(&identification, sizeof(identification), 0) < 0)
		return -errno;
	rte_mbuf_refcnt_update(mbuf, 1); // it is freed by the caller, who wipes it first
	const int count =
		ipv6 ? fragment_ipv6(mbuf, NARROWEST, identification, host->pool, fragments)
		     : fragment_ipv4(mbuf, NARROWEST, host->pool, fragments);
	if (count < 0) {
		rte_mbuf_refcnt_update(mbuf, -1);
		return count;
	}
	for (int i = 0; i < count; i++) {
		result = result ? result : send_raw(host, fragments[i]);
		forget(fragments[i]);
	}
	return result;
}

void host_send(struct host *host, struct rte_mbuf *mbuf)
{
	int result = send_raw(host, mbuf);
	if (result == -EMSGSIZE)
		result = send_in_fragments(host, mbuf);
	host->counters[result < 0 ? HOST_to_kernel_failed : HOST_to_kernel]++;
	forget(mbuf);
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

void host_tick(struct host *host, uint64_t now_ms)
{
	struct rte_mbuf *mbufs[HOST_BUFFERS];
	unsigned count = 0;
	if (!host->dirty || now_ms - host->used_ms < QUIET_MS)
		return;
	while (count < HOST_BUFFERS && (mbufs[count] = rte_pktmbuf_alloc(host->pool)) != NULL)
		buffer_wipe(mbufs[count++]);
	// Others are still on their way.
	host->dirty = count < HOST_BUFFERS;
	rte_pktmbuf_free_bulk(mbufs, count);
}
