// SPDX-License-Identifier: BSD-3-Clause
// The rings to and from the workers (dataplane/api/front.h). If the dataplane ends and its
// allocations are kept, the connections wait for the next one (gap.c). Otherwise they end.
#include "front/private.h"

#include "front/numa.h"
#include "dataplane/api/keeper.h"
#include "lib/host/descriptors.h"
#include "lib/host/listener.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>

enum { AGAIN_MS = 200, FIRST_STUN_RESPONSE = 1 };

bool links_open(const struct front *front)
{
	return front->links.workers > 0;
}

// ---- the rings of a thread ----

static void unmap(struct links *links)
{
	for (unsigned w = 0; w < links->workers; w++) {
		front_unmap(&links->worker[w].rings);
		descriptors_close(&links->worker[w].wake, 1);
	}
	links->workers = 0;
	descriptors_close(&links->wake, 1);
}

// Gives up the rings, and ends all clients of this thread.
static void links_drop(struct front *front)
{
	unmap(&front->links);
	gap_end(front);
	clients_end_all(front);
}

static void suspend(struct front *front)
{
	unmap(&front->links);
	gap_begin(front);
}

int links_adopt(struct front *front, const struct links *links)
{
	if (links_open(front))
		links_drop(front);
	front->links = *links;
	numa_bind(front);
	int result = front_watch(front, links->wake, TAG_WAKE, EPOLLIN, true);
	if (result < 0)
		links_drop(front);
	front->links_broken = result < 0;
	return result;
}

// What a welcome has brought. 0 or -errno.
static int map(const struct front_welcome *welcome, int *descriptors, struct links *links)
{
	*links = (struct links){.ways = welcome->ways, .wake = descriptors[0]};
	descriptors[0] = -1;
	for (unsigned w = 0; w < welcome->workers; w++) {
		struct front_link *link = &links->worker[w];
		int result = front_map(descriptors[1 + 2 * w], &link->rings);
		if (result < 0) {
			unmap(links);
			return result;
		}
		link->wake = descriptors[2 + 2 * w];
		descriptors[2 + 2 * w] = -1;
		links->workers = w + 1;
	}
	return 0;
}

// ---- the connection to the dataplane: main thread ----

static bool keeps(const struct links *links)
{
	const struct front_ends *ends = links->worker[0].rings.ring[0].ends;
	return ends && ends->keeps;
}

static void end_connections(struct front *front)
{
	if (front->dataplane.threads > 0 || front->gap.lasts)
		front_say(LOG_WARNING,
			"relay-dataplane has ended, or [front] enabled is no: all connections end");
	accept_close(front);
	threads_call(front, links_drop);
}

static bool gap_is_too_long(const struct front *front)
{
	return front->gap.lasts && front->now_ms >= front->dataplane.gap_until_ms;
}

static void lose(struct front *front, int error)
{
	const bool may_wait = links_open(front) ? keeps(&front->links) : front->gap.lasts;
	if (!may_wait || !links_accept(front) || error == EBADMSG || gap_is_too_long(front)) {
		end_connections(front);
	} else if (links_open(front)) {
		front_say(
			LOG_NOTICE, "relay-dataplane has ended: connections wait for the next one");
		front->dataplane.gap_until_ms = front->now_ms + KEEPER_GAP_MS;
		threads_call(front, suspend);
	}
	front->dataplane.error = error;
	front->dataplane.again_ms = front->now_ms + AGAIN_MS;
	front->dataplane.threads = 0;
	front->dataplane.asked = false;
	descriptors_close(&front->dataplane.fd, 1);
	front->links_broken = false;
}

static int connect_to(struct front *front)
{
	front->dataplane.fd = listener_connect(front->run, "rings.sock");
	if (front->dataplane.fd < 0)
		return front->dataplane.fd;
	return front_watch(front, front->dataplane.fd, TAG_LINKS, EPOLLIN, true);
}

bool links_complete(const struct front *front)
{
	return links_open(front) && front->threads > 0 &&
	       front->dataplane.threads >= front->threads;
}

bool links_accept(const struct front *front)
{
	return front->gap.lasts || links_complete(front);
}

unsigned links_thread(const struct front *front, const struct client *client)
{
	return front_thread(front->dataplane.key, front->threads, &client->address, client->port);
}

// For the rings of the next thread, if there is one.
static int ask(struct front *front)
{
	if (!links_open(front) || front->dataplane.asked ||
		front->dataplane.threads >= front->threads)
		return 0;
	if (front->dataplane.threads == 1 && !front->gap.lasts)
		randombytes_buf(&front->dataplane.key, sizeof(front->dataplane.key));
	const struct front_more message = {
		.key = front->dataplane.key, .thread = front->dataplane.threads};
	front->dataplane.asked = true;
	return descriptors_send(front->dataplane.fd, &message, sizeof(message), NULL, 0);
}

static bool broken(const struct front *front)
{
	return front->links_broken || threads_broken(front);
}

void links_tick(struct front *front)
{
	int result = 0;
	if (gap_is_too_long(front))
		result = -ETIMEDOUT;
	else if (front->dataplane.fd >= 0)
		result = broken(front) ? -EBADMSG : ask(front);
	else if (front->now_ms >= front->dataplane.again_ms)
		result = connect_to(front);
	if (result < 0)
		lose(front, -result);
}

// Gives the rings to the thread that they are for.
static int hand_on(struct front *front, unsigned number, struct links *links)
{
	if (number > 0 && threads_link(front, number, links))
		return 0;
	int result = number > 0 ? -ENOMEM : links_adopt(front, links);
	if (number > 0)
		unmap(links);
	free(links);
	return result;
}

// Tells if the connections can go on with this dataplane, by the same ways.
static bool can_resume(const struct front *front, const struct links *links)
{
	return keeps(links) && links->ways == front->links.ways;
}

static int adopt(struct front *front, const struct front_welcome *welcome, int *descriptors)
{
	const unsigned number = front->dataplane.threads;
	if (welcome->version != FRONT_VERSION)
		return -EPROTONOSUPPORT;
	struct links *links = malloc(sizeof(*links));
	if (!links)
		return -ENOMEM;
	int result = map(welcome, descriptors, links);
	if (result < 0) {
		free(links);
		return result;
	}
	if (number == 0 && front->gap.lasts && !can_resume(front, links))
		end_connections(front);
	result = hand_on(front, number, links);
	front->dataplane.threads = number + 1;
	front->dataplane.asked = false;
	// Before all threads have rings, the workers would answer to the wrong ones.
	if (result == 0 && front->gap.lasts && links_complete(front))
		threads_call(front, gap_end);
	return result ? result : ask(front);
}

static int take_welcome(struct front *front)
{
	struct front_welcome welcome = {0};
	int descriptors[DESCRIPTORS_MAX] = {0};
	unsigned count;
	static_assert((int)DESCRIPTORS_MAX >= 1 + 2 * (int)FRONT_WORKERS_MAX, "room for all");
	ssize_t length = descriptors_receive(
		front->dataplane.fd, &welcome, sizeof(welcome), descriptors, &count);
	if (length < 0)
		return length == -EAGAIN ? 0 : (int)length;
	// To a user that may not connect, and while two others are connected.
	if (length == 0)
		return links_open(front) ? -ECONNRESET : -EACCES;
	int result = length == sizeof(welcome) && welcome.workers <= FRONT_WORKERS_MAX &&
				     count == 1u + 2u * welcome.workers
			     ? adopt(front, &welcome, descriptors)
			     : -EPROTO;
	descriptors_close(descriptors, count);
	return result;
}

void links_ready(struct front *front)
{
	char nothing;
	int result;
	if (!links_open(front) || front->dataplane.asked)
		result = take_welcome(front);
	else
		result = recv(front->dataplane.fd, &nothing, 1, MSG_DONTWAIT) < 0 && errno == EAGAIN
				 ? 0
				 : -ECONNRESET;
	if (result < 0)
		lose(front, -result);
	else
		front->dataplane.error = 0;
}

// ---- datagrams ----

uint16_t links_choose(struct front *front)
{
	struct links *links = &front->links;
	if (front->gap.lasts)
		return (uint16_t)(links->next++ % FRONT_WORKERS_MAX);
	while (links->far_workers >> links->next % links->workers & 1)
		links->next++;
	return (uint16_t)(links->next++ % links->workers);
}

bool links_have_room(const struct front *front, const struct client *client)
{
	return !links_open(front) || front->gap.lasts ||
	       front_room(&front->links.worker[client->worker].rings.ring[FRONT_TO_WORKER]) >=
		       FRONT_RING / 2;
}

bool links_send(struct front *front, const struct client *client, enum front_kind kind,
	const uint8_t *datagram, uint32_t length)
{
	if (!links_open(front) || front->gap.lasts)
		return false;
	struct front_link *link = &front->links.worker[client->worker];
	struct front_ring *ring = &link->rings.ring[FRONT_TO_WORKER];
	const struct front_message message = {.client = client->address,
		.client_port = client->port,
		.listen = client->listen,
		.way = client->way,
		.length = (uint16_t)length,
		.kind = (uint16_t)kind,
		.is_plain = client->tls == NULL};
	if (front_room(ring) < front_padded(length)) {
		count(front, FRONT_COUNT_ring_full);
		return false;
	}
	if (length > 0)
		memcpy(front_next(ring), datagram, length);
	front_put(ring, &message);
	link->told = true;
	return true;
}

void links_flush(struct front *front)
{
	for (unsigned w = 0; w < front->links.workers; w++) {
		struct front_link *link = &front->links.worker[w];
		if (link->told)
			front_ring_bell(&link->rings.ring[FRONT_TO_WORKER], link->wake);
		link->told = false;
	}
}

// If the client left before this answer to its Allocate, what it was given ends now. The worker
// was told before it had anything to end.
static void answer_nobody(struct front *front, unsigned worker, const struct front_message *m)
{
	const struct client gone = {.address = m->client,
		.port = m->client_port,
		.listen = m->listen,
		.way = m->way,
		.worker = (uint16_t)worker};
	links_send(front, &gone, FRONT_CLOSED, NULL, 0);
}

unsigned links_receive(struct front *front)
{
	unsigned all = 0;
	for (unsigned w = 0; w < front->links.workers; w++) {
		struct front_ring *ring = &front->links.worker[w].rings.ring[FRONT_TO_CLIENT];
		struct front_message message;
		const uint8_t *bytes;
		int found = 0;
		clients_prefetch_ring(front, *ring);
		for (unsigned i = 0;
			i < LOOP_BATCH && (found = front_peek(ring, &message, &bytes)) > 0;
			i++, all++) {
			struct client *client = clients_find(front, &message);
			front->links.latency_us = message.latency_us;
			if (!client)
				count(front, FRONT_COUNT_client_unknown);
			else if (message.kind != FRONT_LOST)
				client_take(front, client, bytes, message.length);
			else if (client->until_ms)
				clients_end(front, client, FRONT_COUNT_none);
			if (!client && message.length > 0 && bytes[0] == FIRST_STUN_RESPONSE)
				answer_nobody(front, w, &message);
			front_release(ring, &message);
		}
		if (found < 0) { // the main thread connects again
			links_drop(front);
			front->links_broken = true;
			return all;
		}
	}
	return all;
}

bool links_announce(struct front *front)
{
	bool empty = true;
	for (unsigned w = 0; w < front->links.workers; w++)
		front_announce_sleep(&front->links.worker[w].rings.ring[FRONT_TO_CLIENT]);
	for (unsigned w = 0; w < front->links.workers; w++)
		empty &= front_empty(&front->links.worker[w].rings.ring[FRONT_TO_CLIENT]);
	return empty;
}

void links_awake(struct front *front, bool rung)
{
	for (unsigned w = 0; w < front->links.workers; w++)
		front_awake(&front->links.worker[w].rings.ring[FRONT_TO_CLIENT], front->links.wake,
			rung && w == 0);
}
