// SPDX-License-Identifier: BSD-3-Clause
// Several threads share the connections ([front] threads). The main thread accepts clients, speaks
// with the other processes, and serves its part of the clients. Each of the others serves nothing
// but clients, and has rings of its own to every worker:
//
//     client == accept ==> main thread -- orders --> thread == its rings ==> worker
//                                                      ^--- the client's messages, both ways
//
// A keyed hash of its address and port says which thread has a client. The dataplane computes the
// same one (front_thread). Orders are taken in the order in which they were given.
#include "front/private.h"

#include "lib/host/descriptors.h"
#include "front/tls.h"
#include "front/uring.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <errno.h>
#include <stdlib.h>
#include <syslog.h>

enum order_kind {
	ORDER_SETTINGS,
	ORDER_LINKS,
	ORDER_CALL,
	ORDER_CLIENT,
	ORDER_END,
};

struct order {
	struct order *next;
	enum order_kind kind;
	union {
		struct {
			struct front_settings values;
			struct tls_store *tls;
		} settings;
		struct links *links;
		void (*function)(struct front *front);
		struct client client;
	};
};

struct thread {
	struct front front; // its own
	pthread_t id;
	int bell;  // eventfd
	bool told; // since it was woken; main thread
	pthread_mutex_t lock;
	struct order *first, **end; // under the lock
};

// ---- in the thread ----

static void take_settings(struct front *front, const struct order *order)
{
	front->control.settings = order->settings.values;
	tls_store_release(front->tls);
	front->tls = order->settings.tls;
}

static void take_links(struct front *front, struct links *links)
{
	int result = links_adopt(front, links);
	free(links);
	if (result < 0)
		front_say(LOG_ERR, "clients of one thread are not served: %s", strerror(-result));
}

static void take_client(struct front *front, const struct client *from)
{
	struct client client = *from;
	if (!links_open(front) && !front->gap.lasts) {
		close(client.fd);
		return;
	}
	client.worker = links_choose(front);
	clients_add(front, &client);
}

static struct order *next_order(struct thread *self)
{
	pthread_mutex_lock(&self->lock);
	struct order *order = self->first;
	self->first = order ? order->next : NULL;
	if (!self->first)
		self->end = &self->first;
	pthread_mutex_unlock(&self->lock);
	return order;
}

void threads_ready(struct front *front)
{
	struct thread *self = front->self;
	eventfd_t rings;
	eventfd_read(self->bell, &rings);
	for (unsigned i = 0; i < LOOP_BATCH; i++) {
		struct order *order = next_order(self);
		if (!order)
			return;
		if (order->kind == ORDER_SETTINGS)
			take_settings(front, order);
		else if (order->kind == ORDER_LINKS)
			take_links(front, order->links);
		else if (order->kind == ORDER_CALL)
			order->function(front);
		else if (order->kind == ORDER_CLIENT)
			take_client(front, &order->client);
		else
			front->done = true;
		explicit_bzero(order, sizeof(*order));
		free(order);
	}
	eventfd_write(self->bell, 1); // the next turn takes the rest
}

static void *run(void *argument)
{
	struct front *front = argument;
	front->uring = uring_enable(front->uring);
	front_serve(front);
	uring_close(front->uring);
	clients_end_all(front);
	clients_bury(front);
	return NULL;
}

// ---- in the main thread ----

static bool give(struct thread *thread, const struct order *from)
{
	struct order *order = malloc(sizeof(*order));
	if (!order)
		return false;
	*order = *from;
	order->next = NULL;
	pthread_mutex_lock(&thread->lock);
	*thread->end = order;
	thread->end = &order->next;
	pthread_mutex_unlock(&thread->lock);
	thread->told = true;
	return true;
}

static unsigned others(const struct front *front)
{
	return front->threads > 1 ? front->threads - 1 : 0;
}

static int start(const struct front *main, struct thread *thread, unsigned number)
{
	struct front *front = &thread->front;
	thread->end = &thread->first;
	pthread_mutex_init(&thread->lock, NULL);
	thread->bell = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	*front = (struct front){.run = main->run,
		.now_ms = main->now_ms,
		.number = number,
		.threads = main->threads,
		.self = thread,
		.links.wake = -1,
		.services = -1,
		.epoll = epoll_create1(EPOLL_CLOEXEC)};
	int result = front->epoll < 0 || thread->bell < 0 ? -errno : 0;
	if (result == 0)
		result = clients_open(front, main->limits);
	if (result == 0)
		result = front_watch(front, thread->bell, TAG_ORDERS, EPOLLIN, true);
	if (result < 0)
		return result;
	front->uring = uring_take();
	result = -pthread_create(&thread->id, NULL, run, front);
	if (result < 0)
		uring_close(front->uring);
	return result;
}

void threads_start(struct front *front, unsigned count)
{
	front->threads = count;
	front->others = count > 1 ? calloc(count - 1, sizeof(*front->others)) : NULL;
	int result = count > 1 && !front->others ? -ENOMEM : 0;
	for (unsigned i = 1; i < count && result == 0; i++) {
		result = start(front, &front->others[i - 1], i);
		if (result < 0)
			front->threads = i;
	}
	uring_close_spares();
	if (!front->others)
		front->threads = 1;
	if (result < 0)
		front_say(LOG_ERR, "only %u threads serve connections instead of %u: %s",
			front->threads, count, strerror(-result));
}

void threads_tell(struct front *front)
{
	for (unsigned i = 0; i < others(front); i++) {
		const struct order order = {.kind = ORDER_SETTINGS,
			.settings = {front->control.settings, tls_store_hold(front->tls)}};
		if (!give(&front->others[i], &order))
			tls_store_release(front->tls);
	}
}

bool threads_link(struct front *front, unsigned number, struct links *links)
{
	const struct order order = {.kind = ORDER_LINKS, .links = links};
	return give(&front->others[number - 1], &order);
}

void threads_call(struct front *front, void (*function)(struct front *front))
{
	const struct order order = {.kind = ORDER_CALL, .function = function};
	function(front);
	for (unsigned i = 0; i < others(front); i++) {
		front->others[i].front.links_broken = false;
		// Without the order its state is unknown, so all threads get new rings.
		if (!give(&front->others[i], &order))
			front->others[i].front.links_broken = true;
	}
}

void threads_give(struct front *front, const struct client *client)
{
	const struct order order = {.kind = ORDER_CLIENT, .client = *client};
	const unsigned number = links_thread(front, client);
	if (number == 0)
		take_client(front, client);
	else if (!give(&front->others[number - 1], &order))
		close(client->fd);
}

void threads_flush(struct front *front)
{
	for (unsigned i = 0; front->others && i < others(front); i++) {
		if (!front->others[i].told) // a write could take a cache line from that thread
			continue;
		eventfd_write(front->others[i].bell, 1);
		front->others[i].told = false;
	}
}

void threads_end(struct front *front)
{
	const struct order order = {.kind = ORDER_END};
	for (unsigned i = 0; i < others(front); i++)
		while (!give(&front->others[i], &order)) {
			// It must end before what it uses does.
		}
	threads_flush(front);
	for (unsigned i = 0; i < others(front); i++)
		pthread_join(front->others[i].id, NULL);
}

bool threads_broken(const struct front *front)
{
	for (unsigned i = 0; i < others(front); i++)
		if (front->others[i].front.links_broken)
			return true;
	return false;
}

uint64_t threads_count(const struct front *front, enum front_counter counter)
{
	uint64_t sum = atomic_load_explicit(&front->counters[counter], memory_order_relaxed);
	for (unsigned i = 0; i < others(front); i++)
		sum += atomic_load_explicit(
			&front->others[i].front.counters[counter], memory_order_relaxed);
	return sum;
}
