// SPDX-License-Identifier: BSD-3-Clause
// Resting; see rest.h. Worker's lcore.

#include "dataplane/worker/rest.h"

#include "dataplane/stage/worker_settings.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/front.h"
#include "dataplane/worker/sockets.h"
#include "dataplane/worker/taps.h"
#include "dataplane/worker/worker_machine.h"

#include <rte_pause.h>
#include <rte_ring.h>

#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include <assert.h>
#include <errno.h>
#include <time.h>
#include <unistd.h>

enum { BELL, TIMER, SOCKETS, TAPS, FRONTS, FIRST_QUEUE = FRONTS + FRONTS_MAX };

static_assert(FIRST_QUEUE + MACHINE_QUEUES_MAX <= REST_DESCRIPTORS_MAX, "one for each queue");

int rest_arrange(struct worker_machine *machine, const struct worker_settings *settings)
{
	struct rest *rest = &machine->rest;
	rest->bell.fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	rest->timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
	if (rest->bell.fd < 0 || rest->timer < 0)
		return -errno;
	rest_queues(machine, settings);
	return 0;
}

void rest_queues(struct worker_machine *machine, const struct worker_settings *settings)
{
	struct rest *rest = &machine->rest;
	rest_allow(rest, settings);
	rest->may_sleep = true;
	rest->descriptors[BELL].fd = rest->bell.fd;
	rest->descriptors[TIMER].fd = rest->timer;
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		rest->descriptors[FRONTS + i].fd = -1;
	rest->descriptor_count = FIRST_QUEUE + machine->queue_count;
	for (unsigned i = 0; i < rest->descriptor_count; i++)
		rest->descriptors[i].events = POLLIN;
	for (unsigned i = 0; i < machine->queue_count; i++)
		if (machine->queues[i].wake.kind == WAKE_NONE)
			rest->may_sleep = false;
}

void rest_allow(struct rest *rest, const struct worker_settings *settings)
{
	rest->may_rest = settings->may_rest;
	rest->latency_us = settings->may_rest ? settings->latency_us : 0;
	uint64_t ticks_per_us = tsc_hz() / 1000000;
	gather_allow(&rest->gather, ticks_per_us, settings->latency_us);
	rest->real_time.window = ticks_per_us * REAL_TIME_WINDOW_US;
}

// since: TSC, right before it gave its core away.
static void count_rest(struct rest *rest, uint64_t since)
{
	rest->real_time.rested += tsc_now() - since;
}

static void nap(struct rest *rest, unsigned naps)
{
	uint64_t since = tsc_now();
	unsigned length = naps * REST_NAP_STEP_NS;
	struct timespec time = {.tv_nsec = length > REST_NAP_MAX_NS ? REST_NAP_MAX_NS : length};
	nanosleep(&time, NULL);
	count_rest(rest, since);
}

// Whether another thread has queued something for this one.
static bool was_told(const struct worker_machine *machine)
{
	for (unsigned i = 0; i < machine->worker_count; i++)
		if (machine->handed_in[i] && !rte_ring_empty(machine->handed_in[i]))
			return true;
	for (unsigned i = 0; i < FRONTS_MAX; i++)
		if (machine->fronts[i] && front_has_messages(machine->fronts[i]))
			return true;
	return !rte_ring_empty(machine->from_main) || !rte_ring_empty(machine->lane.to_worker);
}

// A nap that ends by itself or by the bell. length: TSC.
static void let_gather(struct worker_machine *machine, uint64_t now, uint64_t length)
{
	struct rest *rest = &machine->rest;
	struct pollfd *bell = &rest->descriptors[BELL];
	const struct timespec time = {.tv_nsec = (long)(length * 1000000000 / tsc_hz())};
	bell->revents = 0;
	doorbell_announce(&rest->bell);
	if (!was_told(machine)) {
		uint64_t since = tsc_now();
		if (ppoll(bell, 1, &time, NULL) == 0)
			gather_record_nap(&rest->gather, length, tsc_now() - now);
		count_rest(rest, since);
	}
	doorbell_awake(&rest->bell, bell->revents & POLLIN);
	bell->revents = 0;
}

static void announce(struct worker_machine *machine)
{
	struct rest *rest = &machine->rest;
	rest->announced = true;
	for (unsigned i = 0; i < machine->queue_count; i++) {
		struct machine_queue *queue = &machine->queues[i];
		rest->descriptors[FIRST_QUEUE + i].revents = 0;
		rest->descriptors[FIRST_QUEUE + i].fd =
			wake_arm(&queue->wake, queue->device, queue->queue);
	}
	for (unsigned i = 0; i < FRONTS_MAX; i++) {
		struct worker_front *front = machine->fronts[i];
		rest->descriptors[FRONTS + i].revents = 0;
		rest->descriptors[FRONTS + i].fd = front ? front->wake : -1;
		if (front)
			front_mark_worker_asleep(front);
	}
	// Its fence stands between asking the queues and looking at them, too.
	doorbell_announce(&rest->bell);
}

void rest_wake(struct worker_machine *machine)
{
	struct rest *rest = &machine->rest;
	rest->announced = false;
	for (unsigned i = 0; i < machine->queue_count; i++) {
		const struct machine_queue *queue = &machine->queues[i];
		if (rest->descriptors[FIRST_QUEUE + i].revents & POLLERR)
			wake_clear_error(&queue->wake);
		wake_disarm(&queue->wake, queue->device, queue->queue,
			rest->descriptors[FIRST_QUEUE + i].revents & POLLIN);
	}
	for (unsigned i = 0; i < FRONTS_MAX; i++) {
		struct worker_front *front = machine->fronts[i];
		if (front)
			front_mark_worker_awake(
				front, rest->descriptors[FRONTS + i].revents & POLLIN);
		rest->descriptors[FRONTS + i].revents = 0;
	}
	doorbell_awake(&rest->bell, rest->descriptors[BELL].revents & POLLIN);
	rest->descriptors[BELL].revents = 0;
}

static void set_timer(struct rest *rest, unsigned ms)
{
	struct itimerspec time = {.it_value.tv_nsec = ms * 1000000l};
	timerfd_settime(rest->timer, 0, &time, NULL);
	rest->timer_set = true;
}

static void sleep_until_woken(struct worker_machine *machine)
{
	struct rest *rest = &machine->rest;
	if (!rest->timer_set)
		set_timer(rest, launder_is_walking(machine) ? REST_LAUNDER_MS : REST_SLEEP_MS);
	rest->descriptors[SOCKETS].fd = machine->sockets ? machine->sockets->wake.fd : -1;
	rest->descriptors[TAPS].fd = machine->taps ? machine->taps->epoll : -1;
	uint64_t since = tsc_now();
	ppoll(rest->descriptors, rest->descriptor_count, NULL, NULL);
	count_rest(rest, since);
	if (machine->sockets && rest->descriptors[SOCKETS].revents)
		machine->sockets_due = machine->sockets->read_due = 0;
	if (machine->taps && rest->descriptors[TAPS].revents)
		machine->taps->read_due = 0;
	if (rest->descriptors[TIMER].revents & POLLIN) {
		uint64_t times;
		if (read(rest->timer, &times, sizeof(times)) > 0)
			rest->timer_set = false;
	}
	rest_wake(machine);
}

bool rest_gather(struct worker *worker, uint64_t now, uint64_t waited)
{
	struct worker_machine *machine = worker->machine;
	struct rest *rest = &machine->rest;
	if (!rest->may_rest)
		return false;
	uint64_t length =
		gather_sleep_time(&rest->gather, now, machine->received + machine->handed_in_count);
	if (length <= 2 * waited)
		return false;
	let_gather(machine, now, length - waited);
	rest->empty_turns = 1;
	return true;
}

void rest_take(struct worker *worker, uint64_t now)
{
	struct worker_machine *machine = worker->machine;
	struct rest *rest = &machine->rest;
	if (++rest->empty_turns == 1 && rest_gather(worker, now, 0))
		return;
	if (!rest->may_rest || rest->empty_turns < REST_SPINS) {
		rte_pause();
	} else if (!rest->may_sleep) {
		nap(rest, rest->empty_turns - REST_SPINS + 1);
	} else if (!rest->announced) {
		announce(machine);
	} else if (rest->empty_turns > REST_SPINS + REST_CHECKS) {
		sleep_until_woken(machine);
		// If nothing came but the time, the next announcement follows at once.
		rest->empty_turns = REST_SPINS - 1;
	}
}
