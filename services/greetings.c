// SPDX-License-Identifier: BSD-3-Clause
// See greetings.h. Handshakes run on the threads of libmicrohttpd. The event loop learns from an
// epoll set of its own that a client has gone on.
#include "services/greetings.h"

#include "lib/host/clock_ms.h"
#include "services/shards.h"

#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <uv.h>

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { EVENTS = 64, TICK_MS = 1000 };

struct greetings {
	uv_poll_t poll;
	uv_timer_t timer;
	unsigned handles; // of the two that are open
	int epoll;
	struct pacer *pacer;
	uint64_t most_ms;
	pthread_mutex_t lock;                            // of what follows, and of all greetings
	TAILQ_HEAD(greeting_list, greeting) in_progress; // the oldest first
	bool is_ending;
};

// ---- on the threads of libmicrohttpd ----

// Suspends first: the event loop may resume the connection as soon as the set has its socket.
static void wait_for_client(struct greeting *greeting)
{
	struct greetings *all = greeting->all;
	struct epoll_event event = {
		.events = EPOLLIN | EPOLLRDHUP | EPOLLONESHOT, .data.ptr = greeting};
	pthread_mutex_lock(&all->lock);
	if (!all->is_ending) {
		MHD_suspend_connection(greeting->connection);
		const int how = greeting->polled ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
		greeting->waits = epoll_ctl(all->epoll, how, greeting->fd, &event) == 0;
		if (greeting->waits) {
			greeting->polled = true;
		} else { // no memory
			shutdown(greeting->fd, SHUT_RDWR);
			shards_resume(greeting->connection);
		}
	}
	pthread_mutex_unlock(&all->lock);
}

static void pause_handshake(void *connection)
{
	MHD_suspend_connection(connection);
}

static void resume_handshake(void *connection)
{
	shards_resume(connection);
}

static ssize_t pull(gnutls_transport_ptr_t transport, void *out, size_t room)
{
	struct greeting *greeting = transport;
	if (!greeting->is_paid &&
		pacer_allow(greeting->all->pacer, &greeting->flow, PACER_HANDSHAKE) == 0) {
		errno = EAGAIN;
		return -1;
	}
	greeting->is_paid = true;
	const ssize_t size = recv(greeting->fd, out, room, 0);
	if (size < 0 && errno == EAGAIN && !greeting->over) {
		wait_for_client(greeting);
		errno = EAGAIN;
	}
	return size;
}

static void forget_time(struct greeting *greeting)
{
	if (greeting->has_time)
		TAILQ_REMOVE(&greeting->all->in_progress, greeting, entry);
	greeting->has_time = false;
}

// The client's last message has come.
static int on_finished(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
	const gnutls_datum_t *message)
{
	gnutls_transport_ptr_t receiving, sending;
	(void)type, (void)when, (void)message;
	if (!incoming)
		return 0;
	gnutls_transport_get_ptr2(session, &receiving, &sending);
	struct greeting *greeting = receiving;
	greeting->over = true;
	pthread_mutex_lock(&greeting->all->lock);
	forget_time(greeting);
	pthread_mutex_unlock(&greeting->all->lock);
	return 0;
}

void greeting_begin(
	struct greetings *greetings, struct greeting *greeting, struct MHD_Connection *connection)
{
	gnutls_session_t session =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)
			->tls_session;
	const int fd =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	*greeting = (struct greeting){.all = greetings,
		.connection = connection,
		.fd = fd,
		.flow = {.pause = pause_handshake,
			.resume = resume_handshake,
			.context = connection},
		.until_ms = clock_ms(CLOCK_MONOTONIC) + greetings->most_ms,
		.has_time = true};
	gnutls_transport_set_ptr2(session, greeting, (gnutls_transport_ptr_t)(intptr_t)fd);
	gnutls_transport_set_pull_function(session, pull);
	gnutls_handshake_set_hook_function(
		session, GNUTLS_HANDSHAKE_FINISHED, GNUTLS_HOOK_POST, on_finished);
	pthread_mutex_lock(&greetings->lock);
	TAILQ_INSERT_TAIL(&greetings->in_progress, greeting, entry);
	pthread_mutex_unlock(&greetings->lock);
}

// Its socket is still open, and could tell the event loop of it.
void greeting_end(struct greeting *greeting)
{
	pthread_mutex_lock(&greeting->all->lock);
	forget_time(greeting);
	if (greeting->polled)
		epoll_ctl(greeting->all->epoll, EPOLL_CTL_DEL, greeting->fd, NULL);
	pthread_mutex_unlock(&greeting->all->lock);
}

// ---- on the event loop ----

static void go_on(struct greeting *greeting)
{
	if (greeting->waits)
		shards_resume(greeting->connection);
	greeting->waits = false;
}

static void on_clients(uv_poll_t *poll, int status, int events)
{
	struct greetings *greetings = poll->data;
	struct epoll_event ready[EVENTS];
	(void)status, (void)events;
	pthread_mutex_lock(&greetings->lock);
	const int count = epoll_wait(greetings->epoll, ready, EVENTS, 0);
	for (int i = 0; i < count; i++)
		go_on(ready[i].data.ptr);
	pthread_mutex_unlock(&greetings->lock);
}

// A connection whose socket is shut down fails when it goes on.
static void on_tick(uv_timer_t *timer)
{
	struct greetings *greetings = timer->data;
	const uint64_t now = clock_ms(CLOCK_MONOTONIC);
	struct greeting *oldest;
	pthread_mutex_lock(&greetings->lock);
	while ((oldest = TAILQ_FIRST(&greetings->in_progress)) && oldest->until_ms <= now) {
		shutdown(oldest->fd, SHUT_RDWR);
		go_on(oldest);
		forget_time(oldest);
	}
	pthread_mutex_unlock(&greetings->lock);
}

int greetings_open(
	struct uv_loop_s *loop, struct pacer *pacer, unsigned seconds, struct greetings **out)
{
	struct greetings *greetings = calloc(1, sizeof(*greetings));
	const int set = epoll_create1(EPOLL_CLOEXEC);
	const int failed = !greetings ? -ENOMEM
			   : set < 0  ? -errno
				      : uv_poll_init(loop, &greetings->poll, set);
	if (failed) {
		if (set >= 0)
			close(set);
		free(greetings);
		return failed;
	}
	greetings->epoll = set;
	greetings->pacer = pacer;
	greetings->most_ms = seconds * 1000u;
	greetings->handles = 2;
	TAILQ_INIT(&greetings->in_progress);
	pthread_mutex_init(&greetings->lock, NULL);
	uv_timer_init(loop, &greetings->timer);
	greetings->poll.data = greetings->timer.data = greetings;
	uv_poll_start(&greetings->poll, UV_READABLE, on_clients);
	uv_timer_start(&greetings->timer, on_tick, TICK_MS, TICK_MS);
	*out = greetings;
	return 0;
}

void greetings_let_go(struct greetings *greetings)
{
	struct greeting *greeting;
	pthread_mutex_lock(&greetings->lock);
	greetings->is_ending = true;
	TAILQ_FOREACH(greeting, &greetings->in_progress, entry)
	go_on(greeting);
	pthread_mutex_unlock(&greetings->lock);
}

static void on_closed(uv_handle_t *handle)
{
	struct greetings *greetings = handle->data;
	if (--greetings->handles > 0)
		return;
	close(greetings->epoll);
	pthread_mutex_destroy(&greetings->lock);
	free(greetings);
}

void greetings_close(struct greetings *greetings)
{
	uv_close((uv_handle_t *)&greetings->poll, on_closed);
	uv_close((uv_handle_t *)&greetings->timer, on_closed);
}
