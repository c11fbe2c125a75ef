// SPDX-License-Identifier: BSD-3-Clause
// All connections: their places, how workers' datagrams find them, and who has to go. A client that
// is ended stays in memory until the end of the turn, because epoll may still have told of it.
#include "front/private.h"

#include "edge/blocklist.h"
#include "front/tls.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>

enum {
	// Memory is taken when it is first used. There are more places than connections may be
	// configured, since one that has ended keeps its place for the rest of the turn.
	SLOTS = FRONT_CONNECTIONS_MAX + 4096,
	BUCKETS = 1 << 17,
	LINE = 64,
	SCAN_TICKS = 10, // in which all connections are looked at once
	VICTIMS = 256,   // looked at for the oldest one without an allocation
};

int clients_open(struct front *front, struct front_limits *limits)
{
	front->limits = limits ? limits : calloc(1, sizeof(*limits));
	front->slots = calloc(SLOTS, sizeof(struct client *));
	front->free_slots = calloc(SLOTS, sizeof(uint32_t));
	front->buckets = calloc(BUCKETS, sizeof(struct client *));
	TAILQ_INIT(&front->flush);
	TAILQ_INIT(&front->dead);
	if (!front->slots || !front->free_slots || !front->buckets || !front->limits)
		return -ENOMEM;
	if (!limits) {
		pacer_open(&front->limits->pacer);
		randombytes_buf(front->limits->hash_key, sizeof(front->limits->hash_key));
	}
	return handshakes_open(front);
}

static uint64_t hash(const struct front *front, const void *bytes, size_t length)
{
	uint64_t out;
	static_assert(crypto_shorthash_BYTES == sizeof(out), "one word");
	crypto_shorthash((uint8_t *)&out, bytes, length, front->limits->hash_key);
	return out;
}

// ---- finding ----

static struct client **bucket(
	const struct front *front, const struct net_address *address, uint16_t port, uint8_t way)
{
	uint8_t key[19];
	memcpy(key, address->bytes, 16);
	memcpy(key + 16, &port, 2);
	key[18] = way;
	return &front->buckets[hash(front, key, sizeof(key)) % BUCKETS];
}

struct client *clients_find(const struct front *front, const struct front_message *m)
{
	struct client *client = *bucket(front, &m->client, m->client_port, m->way);
	while (client && (client->port != m->client_port || client->way != m->way ||
				 client->listen != m->listen ||
				 !net_address_equal(&client->address, &m->client)))
		client = client->next;
	return client;
}

void clients_prefetch(struct client *const *clients, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		for (size_t at = 0; at < sizeof(struct client); at += LINE)
			__builtin_prefetch((const uint8_t *)clients[i] + at);
	for (unsigned i = 0; i < count; i++)
		if (clients[i]->state == CLIENT_OPEN && clients[i]->tls)
			tls_prefetch(clients[i]->tls);
	for (unsigned i = 0; i < count; i++)
		if (clients[i]->state == CLIENT_OPEN && clients[i]->tls)
			tls_prefetch_keys(clients[i]->tls);
}

void clients_prefetch_ring(const struct front *front, struct front_ring ring)
{
	struct client **buckets[LOOP_BATCH], *clients[LOOP_BATCH];
	struct front_message m;
	const uint8_t *bytes;
	unsigned count = 0, found = 0;
	for (; count < LOOP_BATCH && front_peek(&ring, &m, &bytes) > 0; count++) {
		buckets[count] = bucket(front, &m.client, m.client_port, m.way);
		__builtin_prefetch(buckets[count]);
		ring.own += front_padded(m.length);
	}
	for (unsigned i = 0; i < count; i++)
		if (*buckets[i])
			clients[found++] = *buckets[i];
	if (found > 0)
		clients_prefetch(clients, found);
}

static void forget(struct front *front, struct client *client)
{
	struct client **link = bucket(front, &client->address, client->port, client->way);
	while (*link != client)
		link = &(*link)->next;
	*link = client->next;
}

// ---- coming ----

// A /24 or /56.
static uint16_t prefix_of(const struct front *front, const struct net_address *address)
{
	uint8_t prefix[8] = {address->family};
	memcpy(prefix + 1, address->bytes, address->family == NET_IPV4 ? 3 : 7);
	return (uint16_t)hash(front, prefix, sizeof(prefix));
}

static void leave_place(struct front *front, uint16_t prefix)
{
	atomic_fetch_sub(&front->limits->prefixes[prefix], 1);
	atomic_fetch_sub(&front->limits->live, 1);
}

// The oldest of some that have no allocation.
static struct client *choose_victim(struct front *front)
{
	struct client *victim = NULL;
	for (unsigned i = 0; i < VICTIMS && front->slots_used > 0; i++) {
		front->scan = (front->scan + 1) % front->slots_used;
		struct client *client = front->slots[front->scan];
		if (client && client->state != CLIENT_CLOSED && client->until_ms <= front->now_ms &&
			(!victim || client->connected_ms < victim->connected_ms))
			victim = client;
	}
	return victim;
}

// Counts the client, or tells why there is no room for it. The limit of a prefix does not hold for
// a proxy, but later for its client.
static enum front_counter take_place(struct front *front, uint16_t prefix, bool is_proxy)
{
	struct front_limits *limits = front->limits;
	const struct front_settings *settings = &front->control.settings;
	if (atomic_fetch_add(&limits->prefixes[prefix], 1) >= settings->prefix_connections &&
		!is_proxy) {
		atomic_fetch_sub(&limits->prefixes[prefix], 1);
		return FRONT_COUNT_refused_prefix;
	}
	if (atomic_fetch_add(&limits->live, 1) >= settings->connections) {
		struct client *victim = choose_victim(front);
		if (!victim) {
			leave_place(front, prefix);
			return FRONT_COUNT_refused_full;
		}
		clients_end(front, victim, FRONT_COUNT_refused_full);
	}
	return FRONT_COUNT_none;
}

// Finds a way on which the client's address and port are free. Through a proxy or a further
// listener, two connections can have the same. They would otherwise share one allocation.
static bool choose_way(const struct front *front, const struct client *client, uint8_t *way)
{
	struct front_message key = {.client = client->address,
		.client_port = client->port,
		.listen = client->listen,
		.way = client->way};
	unsigned tried = 0;
	while (clients_find(front, &key) && ++tried <= FRONT_WAYS)
		key.way = (uint8_t)(front->links.ways + tried);
	*way = key.way;
	sodium_memzero(&key, sizeof(key));
	return tried <= FRONT_WAYS;
}

struct client *clients_add(struct front *front, const struct client *from)
{
	const uint16_t prefix = prefix_of(front, &from->address);
	const bool is_proxy = from->state == CLIENT_PROXY;
	uint8_t way;
	const enum front_counter reason = choose_way(front, from, &way)
						  ? take_place(front, prefix, is_proxy)
						  : FRONT_COUNT_refused_duplicate;
	if (reason != FRONT_COUNT_none) {
		count(front, reason);
		close(from->fd);
		return NULL;
	}
	const bool room = front->free_count > 0 || front->slots_used < SLOTS;
	struct client *client = room ? malloc(sizeof(*client)) : NULL;
	if (!client) {
		leave_place(front, prefix);
		count(front, FRONT_COUNT_refused_full);
		close(from->fd);
		return NULL;
	}
	*client = *from;
	client->way = way;
	client->prefix = prefix;
	client->wanted = 1;
	client->unasked = UNASKED_MAX;
	client->connected_ms = front->now_ms;
	client->deadline_ms = front->now_ms + FIRST_MS;
	client->slot =
		front->free_count ? front->free_slots[--front->free_count] : front->slots_used++;
	front->slots[client->slot] = client;
	struct client **link = bucket(front, &client->address, client->port, client->way);
	client->next = *link;
	*link = client;
	if (!is_proxy)
		count(front, FRONT_COUNT_accepted);
	// A partial header stays in the socket, so epoll must report it only once.
	const uint32_t events = EPOLLIN | EPOLLRDHUP | (is_proxy ? EPOLLET : 0u);
	if (front_watch(front, client->fd, (uint64_t)(uintptr_t)client, events, true) < 0)
		clients_end(front, client, FRONT_COUNT_none);
	return client;
}

// ---- going ----

// Sends FRONT_CLOSED or FRONT_DROPPED. Returns false if the ring does not take it.
static bool tell_losses(
	struct front *front, struct client *client, enum front_kind kind, enum front_ending ending)
{
	struct front_losses losses = {.ending = ending};
	memcpy(losses.drops, client->drops, sizeof(losses.drops));
	if (!links_send(front, client, kind, (const uint8_t *)&losses, sizeof(losses)))
		return false;
	memset(client->drops, 0, sizeof(client->drops));
	return true;
}

static enum front_ending ending_of(enum front_counter reason)
{
	switch (reason) {
	case FRONT_COUNT_none:
		return FRONT_ENDING_CLOSED;
	case FRONT_COUNT_closed_silent:
		return FRONT_ENDING_SILENT;
	case FRONT_COUNT_closed_slow:
		return FRONT_ENDING_SLOW;
	case FRONT_COUNT_closed_too_big:
		return FRONT_ENDING_TOO_BIG;
	case FRONT_COUNT_closed_malformed:
		return FRONT_ENDING_MALFORMED;
	default:
		return FRONT_ENDING_NONE;
	}
}

static void end(struct front *front, struct client *client, enum front_counter reason,
	enum front_ending ending)
{
	if (client->state == CLIENT_CLOSED)
		return;
	if (reason != FRONT_COUNT_none)
		count(front, reason);
	if (client->state == CLIENT_OPEN && !tell_losses(front, client, FRONT_CLOSED, ending))
		gap_note_closed(front, client);
	if (client->state == CLIENT_TUNNEL)
		close(client->tunnel);
	if (client->listed)
		TAILQ_REMOVE(&front->flush, client, link);
	if (client->state == CLIENT_WAITS)
		handshakes_leave(front, client);
	client->state = CLIENT_CLOSED;
	leave_place(front, client->prefix);
	forget(front, client);
	client_set_allocation(front, client, 0);
	if (client->tls)
		count(front, FRONT_COUNT_tls_ended);
	tls_end(client->tls);
	if (client->fd >= 0)
		close(client->fd);
	TAILQ_INSERT_HEAD(&front->dead, client, link);
}

void clients_end(struct front *front, struct client *client, enum front_counter reason)
{
	end(front, client, reason, ending_of(reason));
}

// The control plane may stop too, and then cannot remove the TIME_WAIT sockets. So the kernel is
// told to reset each connection once the client has acknowledged all data and the FIN. That may
// discard unread data, so HTTP is exempt.
void clients_end_all(struct front *front)
{
	const int never = -1;
	for (uint32_t i = 0; i < front->slots_used; i++) {
		struct client *client = front->slots[i];
		if (!client)
			continue;
		if (client->state != CLIENT_CLOSED && client->state != CLIENT_TUNNEL)
			setsockopt(client->fd, IPPROTO_TCP, TCP_LINGER2, &never, sizeof(never));
		end(front, client, FRONT_COUNT_none, FRONT_ENDING_STOPPED);
	}
}

void clients_bury(struct front *front)
{
	struct client *next = TAILQ_FIRST(&front->dead);
	TAILQ_INIT(&front->dead);
	while (next) {
		struct client *client = next;
		next = TAILQ_NEXT(client, link);
		front->slots[client->slot] = NULL;
		front->free_slots[front->free_count++] = client->slot;
		queue_clear(&client->queue);
		requests_clear(client);
		if (client->partial)
			sodium_memzero(client->partial, client->partial_length);
		free(client->partial);
		sodium_memzero(client, sizeof(*client));
		free(client);
	}
}

// ---- turns ----

void clients_list(struct front *front, struct client *client)
{
	if (client->listed || client->state == CLIENT_CLOSED)
		return;
	client->listed = true;
	TAILQ_INSERT_HEAD(&front->flush, client, link);
}

static void judge(struct front *front, struct client *client)
{
	const uint64_t now = front->now_ms;
	if (client->state != CLIENT_PROXY && blocklist_has(&client->address))
		end(front, client, FRONT_COUNT_none, FRONT_ENDING_BLOCKED);
	else if (client->stuck_ms != 0 && now - client->stuck_ms >= STUCK_MS)
		clients_end(front, client, FRONT_COUNT_closed_slow);
	else if (now >= client->deadline_ms && now >= client->until_ms)
		clients_end(front, client,
			client->state == CLIENT_NEW ? FRONT_COUNT_closed_unknown
						    : FRONT_COUNT_closed_silent);
	if (client->state != CLIENT_OPEN)
		return;
	client_expire(front, client);
	requests_repeat(front, client);
	static const uint32_t none[FRONT_DROP_COUNT];
	if (memcmp(client->drops, none, sizeof(none)) != 0 && links_have_room(front, client))
		tell_losses(front, client, FRONT_DROPPED, FRONT_ENDING_NONE);
}

void clients_tick(struct front *front)
{
	if (front->scan_left < front->slots_used)
		front->scan_left += (front->slots_used + SCAN_TICKS - 1) / SCAN_TICKS;
	handshakes_tick(front);
}

bool clients_work(struct front *front)
{
	for (unsigned i = 0; i < LOOP_BATCH && front->scan_left > 0; i++, front->scan_left--) {
		front->scan = (front->scan + 1) % front->slots_used;
		struct client *client = front->slots[front->scan];
		if (client && client->state != CLIENT_CLOSED)
			judge(front, client);
	}
	const bool names = gap_work(front);
	return handshakes_work(front) || names || front->scan_left > 0;
}
