// SPDX-License-Identifier: BSD-3-Clause
// Gives TLS handshakes half of each thread's time, so their rate grows with the threads. A client
// above that waits in the queue of its network, and the networks take turns. So no step passes over
// other waiting clients.
//
// Waiting clients have an epoll of their own, which is one event in the thread's. epoll reports in
// order of arrival, so a call's datagram would otherwise wait behind all clients that give up.
// Running handshakes have a third epoll, because each of their steps may take an RSA signature.
#include "front/private.h"

#include <sys/epoll.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>

enum {
	SHARE_NS = TICK_MS * 1000000 / 2, // of CPU time in a tick
	NETWORK_MAX = 100,                // a second
	TURN_MAX = 8,                     // steps; running calls wait while these are computed
	GONE_MAX = 64,                    // in one turn
};

int handshakes_open(struct front *front)
{
	TAILQ_INIT(&front->handshakes.ready);
	TAILQ_INIT(&front->handshakes.limited);
	front->handshakes.networks = calloc(PREFIXES, sizeof(struct waiting_network));
	if (!front->handshakes.networks)
		return -ENOMEM;
	front->handshakes.epoll = epoll_create1(EPOLL_CLOEXEC);
	front->handshakes.running = epoll_create1(EPOLL_CLOEXEC);
	if (front->handshakes.epoll < 0 || front->handshakes.running < 0)
		return -errno;
	const int result = front_watch(front, front->handshakes.epoll, TAG_WAITING, EPOLLIN, true);
	return result ? result
		      : front_watch(front, front->handshakes.running, TAG_WAITING, EPOLLIN, true);
}

// Moves a network to the end of a list. list NULL: to none.
static void move(struct waiting_network *network, struct network_list *list)
{
	if (network->list)
		TAILQ_REMOVE(network->list, network, link);
	network->list = list;
	if (list)
		TAILQ_INSERT_TAIL(list, network, link);
}

// Tells if the share of time and [node] bandwidth allow a handshake.
static bool may_begin(struct front *front)
{
	return front->handshakes.left_ns > 0 && !pacer_is_overdrawn(&front->limits->pacer);
}

// Counts a handshake. Returns false if a limit forbids it.
static bool take(struct front *front, const struct client *client)
{
	_Atomic uint8_t *of_network = &front->limits->handshakes[client->prefix];
	if (!may_begin(front) || *of_network >= NETWORK_MAX)
		return false;
	(*of_network)++;
	return true;
}

bool handshakes_admit(struct front *front, struct client *client)
{
	struct waiting_network *network = &front->handshakes.networks[client->prefix];
	if (!network->list) {
		if (TAILQ_EMPTY(&front->handshakes.ready) && !front->handshakes.is_behind &&
			take(front, client))
			return true;
		TAILQ_INIT(&network->clients);
		move(network, &front->handshakes.ready);
	}
	TAILQ_INSERT_TAIL(&network->clients, client, link);
	struct epoll_event event = {.events = EPOLLRDHUP, .data.ptr = client};
	epoll_ctl(front->epoll, EPOLL_CTL_DEL, client->fd, NULL);
	// If this fails, the handshake finds out whether the client has gone.
	epoll_ctl(front->handshakes.epoll, EPOLL_CTL_ADD, client->fd, &event);
	return false;
}

void handshakes_ready(struct front *front)
{
	struct epoll_event events[GONE_MAX];
	const int gone = epoll_wait(front->handshakes.epoll, events, GONE_MAX, 0);
	front->handshakes.is_due = true;
	for (int i = 0; i < gone; i++)
		clients_end(front, events[i].data.ptr, FRONT_COUNT_none);
}

void handshakes_leave(struct front *front, struct client *client)
{
	struct waiting_network *network = &front->handshakes.networks[client->prefix];
	TAILQ_REMOVE(&network->clients, client, link);
	if (TAILQ_EMPTY(&network->clients))
		move(network, NULL);
}

// Continues running handshakes, and returns the number of steps. Leaves one step for a new
// handshake, so that slow clients cannot keep out the others.
static unsigned continue_running(struct front *front)
{
	struct epoll_event events[TURN_MAX - 1];
	if (!front->handshakes.is_due)
		return 0;
	const int steps = epoll_wait(front->handshakes.running, events, TURN_MAX - 1, 0);
	for (int i = 0; i < steps; i++)
		client_ready(front, events[i].data.ptr, events[i].events);
	front->handshakes.is_due = front->handshakes.is_behind = steps == TURN_MAX - 1;
	front->nap.backlog |= front->handshakes.is_behind;
	return steps > 0 ? (unsigned)steps : 0;
}

static bool run_steps(struct front *front)
{
	for (unsigned i = continue_running(front); i < TURN_MAX; i++) {
		struct waiting_network *network = TAILQ_FIRST(&front->handshakes.ready);
		if (!network || !may_begin(front))
			return front->handshakes.is_behind;
		struct client *client = TAILQ_FIRST(&network->clients);
		if (take(front, client)) {
			move(network, &front->handshakes.ready);
			handshakes_leave(front, client);
			client_shake(front, client);
		} else {
			move(network, &front->handshakes.limited);
		}
	}
	return true;
}

static int64_t thread_ns(void)
{
	struct timespec used;
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
	return used.tv_sec * 1000000000 + used.tv_nsec;
}

bool handshakes_work(struct front *front)
{
	// Reading this clock is a system call.
	if (!front->handshakes.is_due &&
		(TAILQ_EMPTY(&front->handshakes.ready) || !may_begin(front)))
		return false;
	const int64_t begin = thread_ns();
	const bool has_more = run_steps(front);
	front->handshakes.left_ns -= thread_ns() - begin;
	return has_more;
}

void handshakes_tick(struct front *front)
{
	// No debt is kept, or slow clients in running handshakes could keep out all new ones.
	front->handshakes.left_ns = SHARE_NS;
	if (front->number == 0 && front->now_ms >= front->limits->handshakes_until) {
		for (unsigned i = 0; i < PREFIXES; i++)
			atomic_store_explicit(
				&front->limits->handshakes[i], 0, memory_order_relaxed);
		front->limits->handshakes_until = front->now_ms + 1000;
	}
	// This list is short: each of its networks has had NETWORK_MAX handshakes in this second.
	while (!TAILQ_EMPTY(&front->handshakes.limited))
		move(TAILQ_FIRST(&front->handshakes.limited), &front->handshakes.ready);
}
