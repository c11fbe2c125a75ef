// SPDX-License-Identifier: BSD-3-Clause
// The loop of each thread: connections, rings, and what the main thread alone has beside them.
#include "front/private.h"

#include "front/metrics.h"
#include "edge/page.h"
#include "lib/sandbox/watchdog.h"

#include <sodium.h>

#include <sys/epoll.h>
#include <sys/prctl.h>

#include <errno.h>
#include <time.h>

static uint64_t clock_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

uint64_t front_clock(void)
{
	return clock_ns() / 1000000;
}

int front_watch(const struct front *front, int fd, uint64_t tag, uint32_t events, bool anew)
{
	struct epoll_event event = {.events = events, .data.u64 = tag};
	const bool shakes = tag >= TAG_END &&
			    ((const struct client *)(uintptr_t)tag)->state == CLIENT_HANDSHAKE;
	const int epoll = shakes ? front->handshakes.running : front->epoll;
	return epoll_ctl(epoll, anew ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, &event) ? -errno : 0;
}

// Returns why a new client would not be served, or NULL. If both planes restart, only the front can
// tell /ready that the dataplane is gone.
static const char *find_refusal(const struct front *front)
{
	int listeners[LISTENERS_MAX];
	if (accept_list(front, listeners) == 0)
		return "relay-front listens on no TCP port";
	return front->gap.lasts ? "relay-front waits for relay-dataplane" : NULL;
}

static void dispatch(struct front *front, const struct epoll_event *event)
{
	const uint64_t tag = event->data.u64;
	if (tag >= TAG_END)
		client_ready(front, (struct client *)(uintptr_t)tag, event->events);
	else if (tag >= TAG_LISTENERS)
		accept_ready(front, (unsigned)(tag - TAG_LISTENERS));
	else if (tag == TAG_CONTROL)
		front_control_ready(front);
	else if (tag == TAG_LINKS)
		links_ready(front);
	else if (tag == TAG_METRICS && front->metrics)
		metrics_ready(front->metrics, find_refusal(front));
	else if (tag == TAG_HANDOVER)
		handover_ready(front);
	else if (tag == TAG_ORDERS)
		threads_ready(front);
	else if (tag == TAG_WAITING)
		handshakes_ready(front);
	else if (tag == TAG_SIGNALS)
		handover_signalled(front);
}

static void dispatch_all(struct front *front, const struct epoll_event *events, int count)
{
	struct client *readable[LOOP_BATCH];
	unsigned found = 0;
	for (int i = 0; i < count && !front->done; i++) {
		struct client *client = (struct client *)(uintptr_t)events[i].data.u64;
		if (events[i].data.u64 >= TAG_END && events[i].events == EPOLLIN)
			readable[found++] = client;
		else
			dispatch(front, &events[i]);
	}
	if (found == 0)
		return;
	clients_prefetch(readable, found);
	batches_read(front, readable, found);
}

// Returns the preferred port if it is open, else the first open one, or 0.
static uint16_t open_port(const struct front *front, uint16_t preferred)
{
	const struct front_settings *settings = &front->control.settings;
	uint16_t port = 0;
	for (unsigned i = 0; i < settings->port_count; i++)
		if (!front->port_errors[i] && (!port || settings->ports[i] == preferred))
			port = settings->ports[i];
	return port;
}

static void tick_metrics(struct front *front)
{
	metrics_tick(front->metrics, find_refusal(front));
	const struct metrics_offer offer = metrics_current_offer(front->metrics);
	page_publish(&offer, open_port(front, offer.udp_port));
}

// Feeds the watchdog once a second. Of two fronts, only the one that listens speaks for the unit.
static void tick_watchdog(struct front *front)
{
	if (front->handover.state != HANDOVER_NONE && front->handover.state != HANDOVER_GIVES) {
		watchdog_stop();
	} else if (front->now_ms >= front->fed_ms + 1000) {
		front->fed_ms = front->now_ms;
		watchdog_feed();
	}
}

static void tick(struct front *front)
{
	clients_tick(front);
	if (front->number > 0) {
		watchdog_check_in();
		return;
	}
	tick_watchdog(front);
	front_control_tick(front);
	links_tick(front);
	accept_tick(front);
	if (front->metrics)
		tick_metrics(front);
	handover_tick(front);
}

void front_serve(struct front *front)
{
	struct epoll_event events[LOOP_BATCH];
	uint64_t next_tick = 0;
	prctl(PR_SET_TIMERSLACK, 1000ul); // the default adds 50 us to each nap
	for (unsigned work = 1; !front->done;) {
		int wait = 0;
		if (!work && links_announce(front))
			wait = (int)(next_tick > front->now_ms ? next_tick - front->now_ms : 0);
		int count = epoll_wait(front->epoll, events, LOOP_BATCH, wait);
		bool rung = false;
		for (int i = 0; i < count; i++)
			rung |= events[i].data.u64 == TAG_WAKE;
		if (!work || rung)
			links_awake(front, rung);
		front->now_ms = front_clock();
		dispatch_all(front, events, count);
		work = (unsigned)(count > 0 ? count : 0) - rung + links_receive(front);
		if (front->now_ms >= next_tick) {
			next_tick = front->now_ms + TICK_MS;
			tick(front);
			sodium_stackzero(32 << 10); // functions leave clients' addresses there
		}
		work += clients_work(front);
		batches_flush(front);
		links_flush(front);
		threads_flush(front);
		clients_bury(front);
		front->nap.backlog |= count == LOOP_BATCH;
		const struct timespec nap = {.tv_nsec = (long)nap_length(front, clock_ns())};
		if (nap.tv_nsec > 0)
			nanosleep(&nap, NULL);
	}
}
