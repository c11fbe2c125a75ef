// SPDX-License-Identifier: BSD-3-Clause
// When a worker without work polls, looks once more, sleeps, and is woken; and when it naps.
// wrap: ppoll wrap: nanosleep wrap: wake_arm wrap: wake_disarm wrap: rte_get_tsc_hz
#include "dataplane/stage/worker_settings.h"
#include "dataplane/worker/worker_machine.h"

#include <rte_ring.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { QUEUE_FD = 77 };
enum { HZ = 1000000000, US = HZ / 1000000, LATENCY_US = 200 };

static unsigned slept, gathered, napped, armed, disarmed, disarmed_readable;
static long nap_longest, gather_last;
static bool rung; // the next ppoll says so of the bell, else of the queue

int __wrap_ppoll(
	struct pollfd *fds, nfds_t count, const struct timespec *timeout, const sigset_t *mask);
int __wrap_ppoll(
	struct pollfd *fds, nfds_t count, const struct timespec *timeout, const sigset_t *mask)
{
	(void)mask;
	if (timeout) {
		assert_int_equal(count, 1); // the bell
		assert_in_range(timeout->tv_nsec, 1, LATENCY_US * 1000);
		gathered++;
		gather_last = timeout->tv_nsec;
		fds[0].revents = rung ? POLLIN : 0;
		return rung;
	}
	slept++;
	for (nfds_t i = 0; i < count; i++)
		fds[i].revents = (rung ? i == 0 : fds[i].fd == QUEUE_FD) ? POLLIN : 0;
	return 1;
}

uint64_t __wrap_rte_get_tsc_hz(void);
uint64_t __wrap_rte_get_tsc_hz(void)
{
	return HZ;
}

int __wrap_nanosleep(const struct timespec *time, struct timespec *left);
int __wrap_nanosleep(const struct timespec *time, struct timespec *left)
{
	(void)left;
	assert_int_equal(time->tv_sec, 0);
	napped++;
	nap_longest = time->tv_nsec > nap_longest ? time->tv_nsec : nap_longest;
	return 0;
}

int __wrap_wake_arm(struct wake *wake, uint16_t port, uint16_t queue);
int __wrap_wake_arm(struct wake *wake, uint16_t port, uint16_t queue)
{
	(void)port;
	(void)queue;
	armed++;
	return wake->fd;
}

void __wrap_wake_disarm(const struct wake *wake, uint16_t port, uint16_t queue, bool readable);
void __wrap_wake_disarm(const struct wake *wake, uint16_t port, uint16_t queue, bool readable)
{
	(void)wake;
	(void)port;
	(void)queue;
	disarmed++;
	disarmed_readable += readable;
}

static struct worker_machine machine;
static struct worker worker = {.machine = &machine};
static uint64_t now;

static void begin(enum wake_kind kind, bool may_rest)
{
	memset(&machine, 0, sizeof(machine));
	const struct worker_settings settings = {.may_rest = may_rest, .latency_us = LATENCY_US};
	now = HZ;
	slept = gathered = napped = armed = disarmed = disarmed_readable = 0;
	nap_longest = 0;
	rung = false;
	machine.queue_count = 1;
	machine.queues[0].wake =
		(struct wake){.kind = kind, .fd = kind == WAKE_NONE ? -1 : QUEUE_FD};
	assert_int_equal(rest_arrange(&machine, &settings), 0);
}

static void end(void)
{
	close(machine.rest.bell.fd);
	close(machine.rest.timer);
}

static void empty_turns(unsigned count)
{
	while (count--)
		rest_take(&worker, now);
}

static void test_poll_never_rests(void **state)
{
	(void)state;
	begin(WAKE_DESCRIPTOR, false);
	empty_turns(100000);
	assert_int_equal(slept + napped + armed, 0);
	end();
}

static void test_looks_again_between_asking_and_sleeping(void **state)
{
	(void)state;
	begin(WAKE_DESCRIPTOR, true);
	empty_turns(REST_SPINS - 1);
	assert_int_equal(armed, 0);
	assert_false(atomic_load(&machine.rest.bell.sleeping));
	empty_turns(1);
	assert_int_equal(armed, 1);
	assert_true(atomic_load(&machine.rest.bell.sleeping));
	empty_turns(REST_CHECKS);
	assert_int_equal(slept, 0);
	empty_turns(1);
	assert_int_equal(slept, 1);
	assert_int_equal(disarmed, 1);
	assert_int_equal(disarmed_readable, 1);
	assert_false(atomic_load(&machine.rest.bell.sleeping));
	end();
}

static void test_work_after_the_announcement(void **state)
{
	(void)state;
	begin(WAKE_INTERRUPT, true);
	empty_turns(REST_SPINS);
	assert_int_equal(armed, 1);
	machine_keep_awake(&machine);
	assert_int_equal(disarmed, 1);
	assert_int_equal(disarmed_readable, 0);
	assert_false(atomic_load(&machine.rest.bell.sleeping));
	// And all over again.
	empty_turns(REST_SPINS - 1);
	assert_int_equal(armed, 1);
	machine_keep_awake(&machine);
	assert_int_equal(disarmed, 1);
	end();
}

static void test_sleeps_on_when_only_time_passed(void **state)
{
	(void)state;
	begin(WAKE_MEMIF, true);
	empty_turns(REST_SPINS + REST_CHECKS + 1);
	assert_int_equal(slept, 1);
	// The duties of a turn are done and all is looked at again, without spinning first.
	empty_turns(1);
	assert_int_equal(armed, 2);
	empty_turns(REST_CHECKS + 1);
	assert_int_equal(slept, 2);
	end();
}

static void test_the_bell_is_taken(void **state)
{
	(void)state;
	begin(WAKE_DESCRIPTOR, true);
	empty_turns(REST_SPINS);
	doorbell_ring(&machine.rest.bell);
	uint64_t count = 0;
	rung = true;
	empty_turns(REST_CHECKS + 1);
	assert_int_equal(slept, 1);
	// Nothing is left in it that would wake the next sleep.
	assert_int_equal(read(machine.rest.bell.fd, &count, sizeof(count)), -1);
	end();
}

static void test_naps_where_nothing_wakes(void **state)
{
	(void)state;
	begin(WAKE_NONE, true);
	empty_turns(REST_SPINS - 1);
	assert_int_equal(napped, 0);
	empty_turns(1000);
	assert_int_equal(napped, 1000);
	assert_int_equal(slept, 0);
	assert_int_equal(nap_longest, REST_NAP_MAX_NS);
	machine_keep_awake(&machine);
	nap_longest = 0;
	empty_turns(REST_SPINS);
	assert_int_equal(nap_longest, REST_NAP_STEP_NS);
	end();
}

// `packets` in a time in which the worker learns how fast they come.
static void load(unsigned packets)
{
	now += 2 * GATHER_WINDOW_US * US;
	machine.received += packets;
	machine_keep_awake(&machine);
	empty_turns(1);
}

static void give_rings(void)
{
	machine.from_main = machine_ring_create("from_main", 16);
	machine.lane.to_worker = machine_ring_create("to_worker", 16);
	assert_true(machine.from_main && machine.lane.to_worker);
}

static void take_rings(void)
{
	machine_ring_free(machine.from_main);
	machine_ring_free(machine.lane.to_worker);
}

// Senders pay nothing: no queue is asked for a word.
static void test_packets_gather_under_load(void **state)
{
	(void)state;
	begin(WAKE_DESCRIPTOR, true);
	give_rings();
	load(1);
	assert_int_equal(gathered, 0);
	load(200);
	assert_int_equal(gathered, 1);
	assert_int_equal(armed + slept, 0);
	assert_false(atomic_load(&machine.rest.bell.sleeping));
	// The nap brought nothing: it sleeps until a packet comes.
	empty_turns(REST_SPINS + REST_CHECKS);
	assert_int_equal(gathered, 1);
	assert_int_equal(slept, 1);
	take_rings();
	end();
}

// What comes while others are relayed gathers as well; the time that it has waited counts.
static void test_packets_gather_between_two_turns_with_work(void **state)
{
	(void)state;
	begin(WAKE_DESCRIPTOR, true);
	give_rings();
	load(1);
	load(200);
	assert_int_equal(gathered, 1);
	machine_keep_awake(&machine);
	assert_true(rest_gather(&worker, now, 50 * US));
	assert_int_equal(gathered, 2);
	assert_in_range(gather_last, 1, (LATENCY_US - 50) * 1000);
	assert_false(rest_gather(&worker, now, LATENCY_US * US));
	assert_int_equal(gathered, 2);
	take_rings();
	end();
}

static void test_commands_do_not_wait(void **state)
{
	(void)state;
	begin(WAKE_DESCRIPTOR, true);
	give_rings();
	// One that came before the announcement: no nap at all.
	assert_int_equal(rte_ring_sp_enqueue(machine.lane.to_worker, &machine), 0);
	load(200);
	assert_int_equal(gathered, 0);
	void *command;
	assert_int_equal(rte_ring_sc_dequeue(machine.lane.to_worker, &command), 0);
	// One that comes meanwhile rings, and the bell is silent for the next nap.
	uint64_t one = 1, count;
	assert_int_equal(write(machine.rest.bell.fd, &one, sizeof(one)), sizeof(one));
	rung = true;
	load(200);
	assert_int_equal(gathered, 1);
	assert_int_equal(read(machine.rest.bell.fd, &count, sizeof(count)), -1);
	take_rings();
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_poll_never_rests),
		cmocka_unit_test(test_looks_again_between_asking_and_sleeping),
		cmocka_unit_test(test_work_after_the_announcement),
		cmocka_unit_test(test_sleeps_on_when_only_time_passed),
		cmocka_unit_test(test_the_bell_is_taken),
		cmocka_unit_test(test_naps_where_nothing_wakes),
		cmocka_unit_test(test_packets_gather_under_load),
		cmocka_unit_test(test_packets_gather_between_two_turns_with_work),
		cmocka_unit_test(test_commands_do_not_wait),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
