// SPDX-License-Identifier: BSD-3-Clause
// The netlink socket of routes.h: dumps one after another (the kernel runs one at a time for a
// socket), events between their parts, and requests to resolve.
#include "controlplane/routing/routes.h"

#include "controlplane/link/dataplane_session.h"
#include "controlplane/routing/routes_probe.h"
#include "lib/host/clock_ms.h"
#include "lib/rate/token_bucket.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <sodium.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	RECEIVE_SIZE = 65536,
	RECEIVE_TURN_MS = 4, // of one turn of the loop; a full table takes many
	// A burst of routes (a BGP session coming up) must wait here while we are busy.
	SOCKET_BUFFER = 16 * 1024 * 1024,
	SETTLE_MS = 20, // changes come in bursts: dumps wait this long after the first reason
	RETRY_MS = 200, // after a dump that failed or that the kernel calls inconsistent
	DUMP_LOST_MS = 10000,
	GATEWAYS_MS = 100, // after a route was told
	ROUND_MS = 5000,   // gateways and refused routes
	CONFIRM_ROUNDS = ROUTES_CONFIRM_MS / ROUND_MS,
	RETRY_ROUTES = 64, // in a round; more when something was deleted
	WANTED_SETS = 2048,
	WANTED_SLOTS = 4, // of each set
	FLIGHTS = DATAPLANE_REQUESTS_MAX,
	ALL_DUMPS = (1 << ROUTES_DUMPS) - 1,
};

struct wanted_slot {
	uint64_t hash; // of link and address, under a random key; 0: free
	uint64_t at_ms;
};

// A message to the dataplane that is not answered yet.
struct flight {
	uint32_t id; // 0: free
	enum api_type type;
	uint8_t key[ROUTES_MESSAGE_KEY];
};

struct routes {
	struct routes_owner owner;
	struct routes_mirror *mirror;
	struct routes_probe probe;
	int fd;
	uint32_t port; // the socket's own nl_pid
	uint32_t sequence;
	unsigned dumps_due;     // set of 1 << enum routes_dump
	unsigned dumps_missing; // never read yet
	int dumping;            // enum routes_dump, -1: none
	uint32_t dump_sequence;
	uint64_t dump_heard_ms; // when its last message came
	bool dump_interrupted;
	bool attached, sync_due;
	uv_poll_t poll;
	uv_timer_t settle, round, gateways, more;
	unsigned open_handles;
	bool closing;
	unsigned rounds;
	struct token_bucket asked_before, not_asked_before;
	struct wanted_slot slots[WANTED_SETS][WANTED_SLOTS];
	size_t deleted; // routes that the dataplane dropped since refused ones were offered
	struct flight flights[FLIGHTS];
	uint8_t seed[crypto_shorthash_KEYBYTES];
	struct routes_counters counters;
	alignas(NLMSG_ALIGNTO) uint8_t buffer[RECEIVE_SIZE];
};

static int netlink_send(struct routes *routes, const struct nlmsghdr *message)
{
	const struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
	ssize_t n = sendto(routes->fd, message, message->nlmsg_len, MSG_DONTWAIT,
		(const struct sockaddr *)&kernel, sizeof(kernel));
	return n < 0 ? -errno : 0;
}

// ---- dumps ----

static void on_settle(uv_timer_t *timer);

static void dumps_want(struct routes *routes, unsigned dumps, uint64_t delay_ms)
{
	if (!dumps || routes->closing)
		return;
	routes->dumps_due |= dumps;
	if (routes->dumping < 0 && !uv_is_active((uv_handle_t *)&routes->settle))
		uv_timer_start(&routes->settle, on_settle, delay_ms, 0);
}

static void dump_start(struct routes *routes)
{
	static const struct {
		enum routes_event_kind kind;
		int family;
	} dumps[ROUTES_DUMPS] = {
		[ROUTES_DUMP_LINKS] = {ROUTES_LINK, AF_UNSPEC},
		[ROUTES_DUMP_ADDRESSES] = {ROUTES_ADDRESS, AF_UNSPEC},
		[ROUTES_DUMP_NEXTHOPS] = {ROUTES_NEXTHOP, AF_UNSPEC},
		[ROUTES_DUMP_RULES] = {ROUTES_RULE, AF_UNSPEC},
		[ROUTES_DUMP_ROUTES_V4] = {ROUTES_ROUTE, AF_INET},
		[ROUTES_DUMP_ROUTES_V6] = {ROUTES_ROUTE, AF_INET6},
		[ROUTES_DUMP_NEIGHBOURS] = {ROUTES_NEIGHBOUR, AF_UNSPEC},
	};
	if (routes->dumping >= 0 || !routes->dumps_due)
		return;
	int dump = __builtin_ctz(routes->dumps_due);
	alignas(NLMSG_ALIGNTO) uint8_t request[ROUTES_REQUEST_SIZE];
	routes->dump_sequence = routes->sequence = routes_sequence_after(routes->sequence);
	const struct nlmsghdr *message = routes_encode_dump(request, routes->dump_sequence,
		dumps[dump].kind, dumps[dump].family,
		routes_mirror_leads_elsewhere(routes->mirror) ? RT_TABLE_UNSPEC : RT_TABLE_MAIN);
	if (netlink_send(routes, message)) {
		routes->counters.dumps_failed++;
		dumps_want(routes, 1u << dump, RETRY_MS);
		return;
	}
	routes->dumps_due &= ~(1u << dump);
	routes->dumping = dump;
	routes->dump_interrupted = false;
	routes->dump_heard_ms = clock_ms(CLOCK_MONOTONIC);
	routes_mirror_dump_begin(routes->mirror, (enum routes_dump)dump);
}

static void on_settle(uv_timer_t *timer)
{
	dump_start(timer->data);
}

// A dump that the kernel cannot do (no nexthop objects, no table yet) found nothing.
static bool is_empty_dump(int error)
{
	return error == -EOPNOTSUPP || error == -ENOENT || error == -EAFNOSUPPORT;
}

static void dump_ended(struct routes *routes, int result)
{
	int dump = routes->dumping;
	routes->dumping = -1;
	routes->counters.dumps++;
	if (routes->dump_interrupted || (result < 0 && !is_empty_dump(result))) {
		routes->counters.dumps_failed++;
		dumps_want(routes, 1u << dump, RETRY_MS);
		return;
	}
	routes->dumps_missing &= ~(1u << dump);
	routes->dumps_due |= routes_mirror_dump_end(routes->mirror, (enum routes_dump)dump);
	dump_start(routes);
}

// ---- messages of the kernel ----

// A notice has port and number of the request that made the change, and other programs' numbers
// may be the same as ours.
static bool is_of_dump(const struct routes *routes, const struct nlmsghdr *message)
{
	return routes->dumping >= 0 && message->nlmsg_seq == routes->dump_sequence &&
	       message->nlmsg_pid == routes->port;
}

static void take_end(struct routes *routes, const struct nlmsghdr *message)
{
	int result = 0;
	if (mnl_nlmsg_get_payload_len(message) >= sizeof(result))
		memcpy(&result, mnl_nlmsg_get_payload(message), sizeof(result));
	if (is_of_dump(routes, message))
		dump_ended(routes, result);
	else if (result < 0)
		routes->counters.resolves_failed++; // nothing else is asked for
}

static void overrun(struct routes *routes)
{
	routes->counters.overruns++;
	dumps_want(routes, ALL_DUMPS, SETTLE_MS);
}

static void take_message(struct routes *routes, const struct nlmsghdr *message)
{
	bool dumped = is_of_dump(routes, message);
	routes->counters.messages++;
	if (dumped)
		routes->dump_heard_ms = clock_ms(CLOCK_MONOTONIC);
	if (dumped && (message->nlmsg_flags & NLM_F_DUMP_INTR))
		routes->dump_interrupted = true;
	switch (message->nlmsg_type) {
	case NLMSG_DONE:
	case NLMSG_ERROR:
		take_end(routes, message);
		return;
	case NLMSG_OVERRUN:
		overrun(routes);
		return;
	default:
		break;
	}
	struct routes_event event;
	int rc = routes_decode(message, &event);
	if (rc < 0)
		routes->counters.malformed++;
	if (rc == 1)
		dumps_want(routes, routes_mirror_apply(routes->mirror, &event, dumped), SETTLE_MS);
	sodium_memzero(&event, sizeof(event));
}

// False when nothing waits. After any other error of the socket events may be lost.
static bool receive(struct routes *routes)
{
	struct sockaddr_nl sender = {0};
	struct iovec part = {routes->buffer, sizeof(routes->buffer)};
	struct msghdr header = {.msg_name = &sender,
		.msg_namelen = sizeof(sender),
		.msg_iov = &part,
		.msg_iovlen = 1};
	ssize_t n = recvmsg(routes->fd, &header, MSG_DONTWAIT);
	if (n < 0 && errno == EAGAIN)
		return false;
	if (n < 0) {
		if (errno != EINTR)
			overrun(routes);
		return true;
	}
	// What is longer than the buffer is cut at a message's middle, and that one is lost.
	if (header.msg_flags & MSG_TRUNC)
		overrun(routes);
	struct routes_datagram datagram = {routes->buffer, (size_t)n};
	const struct nlmsghdr *message;
	// Only the kernel's own messages count.
	while (sender.nl_pid == 0 && (message = routes_message_next(&datagram)))
		take_message(routes, message);
	sodium_memzero(routes->buffer, (size_t)n);
	return true;
}

static void addresses_tell(struct routes *routes)
{
	if ((routes->dumps_missing & 1u << ROUTES_DUMP_ADDRESSES) ||
		!routes_mirror_addresses_changed(routes->mirror))
		return;
	struct net_address list[ROUTES_ADDRESSES_MAX];
	size_t count = routes_mirror_addresses(routes->mirror, list, ROUTES_ADDRESSES_MAX);
	if (count > ROUTES_ADDRESSES_MAX)
		count = ROUTES_ADDRESSES_MAX;
	routes->owner.addresses(routes->owner.context, list, count);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
	(void)events;
	struct routes *routes = poll->data;
	// Lost events come as an error of the socket, upon which libuv stops watching it.
	if (status < 0)
		uv_poll_start(poll, UV_READABLE, on_poll);
	uint64_t end = clock_ms(CLOCK_MONOTONIC) + RECEIVE_TURN_MS;
	while (receive(routes) && clock_ms(CLOCK_MONOTONIC) < end)
		;
	addresses_tell(routes);
	routes_continue(routes);
}

// ---- telling the dataplane ----

void routes_attach(struct routes *routes, const char (*names)[ROUTES_NAME_SIZE], size_t count)
{
	routes_mirror_ports(routes->mirror, names, count);
	routes_mirror_forget_sent(routes->mirror);
	routes->attached = true;
	routes->sync_due = true;
	routes_continue(routes);
}

void routes_follow_ports(struct routes *routes, const char (*names)[ROUTES_NAME_SIZE], size_t count)
{
	routes_mirror_ports(routes->mirror, names, count);
	routes_continue(routes);
}

void routes_listen(struct routes *routes, const struct net_address *listen, unsigned count)
{
	dumps_want(routes, routes_mirror_listen(routes->mirror, listen, count), 0);
}

struct routes_mirror *routes_mirror_of(const struct routes *routes)
{
	return routes->mirror;
}

void routes_detach(struct routes *routes)
{
	routes->attached = false;
	routes->sync_due = false;
}

static void on_gateways(uv_timer_t *timer);

static bool emit(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct routes *routes = context;
	uint32_t id = routes->owner.emit(routes->owner.context, type, payload, size);
	if (!id)
		return false;
	struct flight *flight = &routes->flights[id % FLIGHTS];
	*flight = (struct flight){.id = id, .type = type};
	memcpy(flight->key, payload, size < sizeof(flight->key) ? size : sizeof(flight->key));
	// New routes may have gateways that nobody has talked to yet.
	if (type == API_ROUTE_SET && !uv_is_active((uv_handle_t *)&routes->gateways))
		uv_timer_start(&routes->gateways, on_gateways, GATEWAYS_MS, 0);
	return true;
}

void routes_answered(struct routes *routes, uint32_t id, int result)
{
	struct flight *flight = &routes->flights[id % FLIGHTS];
	if (flight->id != id)
		return;
	if (flight->type == API_ROUTE_DELETE && !result)
		routes->deleted++;
	if (result && result != -ENOTCONN)
		routes_mirror_refused(routes->mirror, flight->type, flight->key);
	sodium_memzero(flight, sizeof(*flight));
}

static void on_more(uv_timer_t *timer)
{
	routes_continue(timer->data);
}

void routes_continue(struct routes *routes)
{
	// Before the first reading is whole the dataplane keeps what it had of an earlier mirror.
	if (!routes->attached || routes->dumps_missing)
		return;
	if (routes->deleted)
		routes_mirror_retry(routes->mirror, routes->deleted);
	routes->deleted = 0;
	bool done = routes_mirror_flush(routes->mirror, emit, routes);
	if (routes_mirror_in_part(routes->mirror))
		uv_timer_start(&routes->more, on_more, 0, 0);
	if (!done || !routes->sync_due)
		return;
	routes->sync_due = false;
	routes->owner.synced(routes->owner.context);
}

// ---- resolving ----

static void resolve(void *context, uint32_t ifindex, const struct net_address *address)
{
	struct routes *routes = context;
	alignas(NLMSG_ALIGNTO) uint8_t request[ROUTES_REQUEST_SIZE];
	routes->sequence = routes_sequence_after(routes->sequence);
	const struct nlmsghdr *message =
		routes_encode_resolve(request, routes->sequence, ifindex, address);
	routes->counters.resolves++;
	if (routes->probe.needed ? routes_probe_send(&routes->probe, ifindex, address)
				 : netlink_send(routes, message))
		routes->counters.resolves_failed++;
	sodium_memzero(request, sizeof(request));
}

static void on_gateways(uv_timer_t *timer)
{
	struct routes *routes = timer->data;
	if (routes->attached)
		routes_mirror_for_each_gateway(routes->mirror, resolve, routes);
}

static void on_round(uv_timer_t *timer)
{
	struct routes *routes = timer->data;
	// Its end was among what the kernel dropped.
	if (routes->dumping >= 0 &&
		clock_ms(CLOCK_MONOTONIC) >= routes->dump_heard_ms + DUMP_LOST_MS)
		dump_ended(routes, -ETIMEDOUT);
	on_gateways(timer);
	if (routes->attached && ++routes->rounds % CONFIRM_ROUNDS == 0)
		routes_mirror_for_each_stale(routes->mirror, ROUTES_CONFIRM_MAX, resolve, routes);
	routes_mirror_retry(routes->mirror, RETRY_ROUTES);
	routes_continue(routes);
}

// The address's own slot, else the one that was used least lately.
static struct wanted_slot *wanted_slot_find(struct routes *routes, uint64_t hash)
{
	struct wanted_slot *set = routes->slots[hash % WANTED_SETS], *oldest = set;
	for (unsigned i = 0; i < WANTED_SLOTS; i++) {
		if (set[i].hash == hash)
			return &set[i];
		if (set[i].at_ms < oldest->at_ms)
			oldest = &set[i];
	}
	return oldest;
}

// Any sender on the Internet may make the dataplane want neighbours of a connected prefix: one
// question a second for an address, and a bounded number over all. Addresses that were asked for
// before, which may all be dead, take nothing from others. A gateway waits for neither.
static bool wanted_within_rate(
	struct routes *routes, uint32_t ifindex, const struct net_address *address, bool gateway)
{
	const struct routes_address key = {ifindex, *address};
	static_assert(sizeof(key) == 24, "no padding");
	uint64_t hash, now = clock_ms(CLOCK_MONOTONIC);
	crypto_shorthash(
		(unsigned char *)&hash, (const unsigned char *)&key, sizeof(key), routes->seed);
	struct wanted_slot *slot = wanted_slot_find(routes, hash);
	bool before = slot->hash == hash;
	if (now < slot->at_ms + ROUTES_RESOLVE_PAUSE_MS && (before || !gateway))
		return false;
	if (!gateway &&
		!token_bucket_take_one(before ? &routes->asked_before : &routes->not_asked_before,
			now, 1000000 / ROUTES_RESOLVE_RATE, ROUTES_RESOLVE_RATE))
		return false;
	*slot = (struct wanted_slot){hash, now};
	return true;
}

void routes_neighbour_wanted(struct routes *routes, const struct api_neighbour_wanted *wanted)
{
	struct net_address address = wanted->address.family == NET_IPV4
					     ? net_address_v4(wanted->address.bytes)
					     : net_address_v6(wanted->address.bytes);
	address.family = wanted->address.family;
	routes->counters.wanted++;
	enum routes_wanted found = routes_mirror_wanted(routes->mirror, wanted->ifindex, &address);
	switch (found) {
	case ROUTES_WANTED_GATEWAY:
	case ROUTES_WANTED_RESOLVE:
		if (wanted_within_rate(
			    routes, wanted->ifindex, &address, found == ROUTES_WANTED_GATEWAY))
			resolve(routes, wanted->ifindex, &address);
		else
			routes->counters.wanted_limited++;
		break;
	case ROUTES_WANTED_KNOWN:
		routes_continue(routes);
		break;
	case ROUTES_WANTED_REFUSED:
		routes->counters.wanted_refused++;
		break;
	}
	sodium_memzero(&address, sizeof(address));
}

// ---- life ----

// The socket, subscribed, and in *port the address that the kernel gave it.
static int netlink_open(uint32_t *port)
{
	static const int groups[] = {RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR,
		RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV6_ROUTE, RTNLGRP_NEIGH, RTNLGRP_IPV4_RULE,
		RTNLGRP_IPV6_RULE, RTNLGRP_NEXTHOP};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);
	if (fd < 0)
		return -errno;
	int size = SOCKET_BUFFER, on = 1;
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)))
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	// Lets the kernel pick the table; without it (before 4.20) routes_decode does.
	setsockopt(fd, SOL_NETLINK, NETLINK_GET_STRICT_CHK, &on, sizeof(on));
	struct sockaddr_nl address = {.nl_family = AF_NETLINK};
	socklen_t length = sizeof(address);
	int rc = 0;
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) ||
		getsockname(fd, (struct sockaddr *)&address, &length))
		rc = -errno;
	*port = address.nl_pid;
	for (size_t i = 0; !rc && i < sizeof(groups) / sizeof(groups[0]); i++)
		// Kernels without nexthop objects have no group of them.
		if (setsockopt(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &groups[i],
			    sizeof(groups[i])) &&
			groups[i] != RTNLGRP_NEXTHOP)
			rc = -errno;
	if (rc) {
		close(fd);
		return rc;
	}
	return fd;
}

int routes_open(uv_loop_t *loop, const struct routes_owner *owner, struct routes **out)
{
	struct routes *routes = calloc(1, sizeof(*routes));
	if (!routes)
		return -ENOMEM;
	int rc = -ENOMEM;
	routes->mirror = routes_mirror_create();
	if (!routes->mirror)
		goto free_routes;
	rc = routes->fd = netlink_open(&routes->port);
	if (rc < 0)
		goto free_mirror;
	rc = uv_poll_init(loop, &routes->poll, routes->fd);
	if (rc)
		goto close_socket;
	routes_probe_open(&routes->probe);
	routes->owner = *owner;
	routes->dumping = -1;
	routes->dumps_missing = ALL_DUMPS;
	randombytes_buf(routes->seed, sizeof(routes->seed));
	uv_timer_init(loop, &routes->settle);
	uv_timer_init(loop, &routes->round);
	uv_timer_init(loop, &routes->gateways);
	uv_timer_init(loop, &routes->more);
	routes->open_handles = 5;
	routes->poll.data = routes->settle.data = routes->round.data = routes;
	routes->gateways.data = routes->more.data = routes;
	uv_poll_start(&routes->poll, UV_READABLE, on_poll);
	uv_timer_start(&routes->round, on_round, ROUND_MS, ROUND_MS);
	dumps_want(routes, ALL_DUMPS, 0);
	*out = routes;
	return 0;
close_socket:
	close(routes->fd);
free_mirror:
	routes_mirror_free(routes->mirror);
free_routes:
	free(routes);
	return rc;
}

static void handle_closed(uv_handle_t *handle)
{
	struct routes *routes = handle->data;
	if (--routes->open_handles)
		return;
	close(routes->fd);
	routes_probe_close(&routes->probe);
	routes_mirror_free(routes->mirror);
	sodium_memzero(routes, sizeof(*routes));
	free(routes);
}

void routes_close(struct routes *routes)
{
	if (!routes || routes->closing)
		return;
	routes->closing = true;
	routes->attached = false;
	uv_close((uv_handle_t *)&routes->poll, handle_closed);
	uv_close((uv_handle_t *)&routes->settle, handle_closed);
	uv_close((uv_handle_t *)&routes->round, handle_closed);
	uv_close((uv_handle_t *)&routes->gateways, handle_closed);
	uv_close((uv_handle_t *)&routes->more, handle_closed);
}

void routes_count(const struct routes *routes, struct routes_mirror_counts *out)
{
	routes_mirror_count(routes->mirror, out);
}

const struct routes_counters *routes_counters(const struct routes *routes)
{
	return &routes->counters;
}

bool routes_port_up(struct routes *routes, const char *name)
{
	return routes_mirror_port_up(routes->mirror, name);
}
