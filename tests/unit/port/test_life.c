// SPDX-License-Identifier: BSD-3-Clause
// The ports' life cycle on a virtual clock. The test plays the NICs, the kernel and the thread that
// closes and opens ports, and checks each step against what has really happened to the port.
#include "dataplane/port/kind.h"
#include "dataplane/port/life.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TICK_MS = 50, KINDS = 8, MINUTE_MS = 60000 };

static const struct config_port kinds[KINDS] = {{.type = CONFIG_PORT_AF_XDP},
	{.type = CONFIG_PORT_AF_PACKET}, {.type = CONFIG_PORT_PCI},
	{.type = CONFIG_PORT_PCI, .bifurcated = true}, {.type = CONFIG_PORT_TAP},
	{.type = CONFIG_PORT_MEMIF}, {.type = CONFIG_PORT_RING}, {.type = CONFIG_PORT_SOCKET}};
enum { XDP = 0, PCI = 2 };

static struct nic {
	bool missing, keeps_buffers;
	enum life_outcome outcome; // of opening it
	unsigned takes_ms;         // for closing or opening
	bool is_open, serves, held;
	enum life_fault fault; // that was accepted
	unsigned openings, closings;
	uint64_t opened_ms, gap_ms; // the last attempt, and the time since the one before
} nics[PORTS_MAX];
static struct lives lives;
static uint64_t now_ms;
static struct {
	struct nic *nic; // nullptr: the thread is free
	bool opens;
	uint64_t end_ms;
} thread;

static void begin(unsigned count, const unsigned *kind)
{
	lives = (struct lives){.count = count};
	thread.nic = nullptr;
	now_ms = 1;
	for (unsigned p = 0; p < count; p++) {
		nics[p] = (struct nic){.is_open = true, .serves = true};
		lives.ports[p].state = LIFE_SERVING;
		lives.ports[p].on_interface = port_kind_of(&kinds[kind[p]])->on_interface;
	}
}

static bool report(unsigned port, enum life_fault fault)
{
	const bool is_new = life_report(&lives.ports[port], fault, now_ms);
	if (fault == LIFE_BROKEN)
		assert_int_equal(is_new, nics[port].serves && nics[port].fault != LIFE_BROKEN);
	if (fault == LIFE_IMPAIRED)
		assert_int_equal(is_new, nics[port].serves && nics[port].fault == LIFE_FINE);
	assert_false(is_new && (fault == LIFE_FINE || !nics[port].serves));
	if (is_new)
		nics[port].fault = fault;
	return is_new;
}

static void start_thread(struct nic *nic, bool opens)
{
	assert_null(thread.nic);
	assert_false(nic->serves);
	assert_int_equal(opens, !nic->is_open && !nic->held);
	assert_int_equal(lives.ports[nic - nics].state, opens ? LIFE_OPENING : LIFE_CLOSING);
	thread.nic = nic;
	thread.opens = opens;
	thread.end_ms = now_ms + nic->takes_ms;
	if (!opens) {
		nic->closings++;
		return;
	}
	nic->openings++;
	nic->gap_ms = now_ms - nic->opened_ms;
	nic->opened_ms = now_ms;
}

static void end_thread(void)
{
	struct nic *nic = thread.nic;
	const enum life_outcome outcome = thread.opens ? nic->outcome : LIFE_DONE;
	nic->is_open = nic->serves = thread.opens && outcome == LIFE_DONE;
	nic->held = !nic->is_open && nic->keeps_buffers;
	thread.nic = nullptr;
	life_end(&lives, outcome, nic->held, now_ms);
}

static void take_steps(void)
{
	unsigned steps = 0;
	for (struct life_step step; (step = life_next(&lives, now_ms)).action != LIFE_REST;) {
		struct nic *nic = &nics[step.port];
		assert_true(++steps <= 2 * lives.count);
		if (step.action == LIFE_WITHDRAW) {
			assert_true(nic->serves && nic->fault != LIFE_FINE);
			assert_true(nic->fault == LIFE_BROKEN || !thread.nic);
			nic->serves = false;
			nic->fault = LIFE_FINE;
		} else if (step.action == LIFE_CLOSE) {
			start_thread(nic, false);
		} else if (life_checked(&lives, !nic->missing, now_ms)) {
			assert_false(nic->missing);
			start_thread(nic, true);
		}
	}
	for (unsigned p = 0; p < lives.count; p++) {
		assert_int_equal(lives.ports[p].state == LIFE_SERVING, nics[p].serves);
		assert_true(
			nics[p].fault == LIFE_FINE || (thread.nic && nics[p].fault != LIFE_BROKEN));
	}
}

static void run(uint64_t ms)
{
	for (const uint64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms += TICK_MS) {
		take_steps();
		while (thread.nic && now_ms >= thread.end_ms) {
			end_thread();
			take_steps();
		}
	}
}

static uint64_t next_gap(struct nic *nic)
{
	const unsigned before = nic->openings;
	for (unsigned ticks = 0; nic->openings == before; ticks++) {
		assert_true(ticks < 20 * MINUTE_MS / TICK_MS);
		run(TICK_MS);
	}
	return nic->gap_ms;
}

static unsigned draw(unsigned count)
{
	return (unsigned)random() % count;
}

static void disturb(unsigned port)
{
	struct nic *nic = &nics[port];
	nic->missing = draw(4) == 0;
	nic->keeps_buffers = draw(5) == 0;
	nic->outcome = (enum life_outcome)(draw(2) * draw(LIFE_UNFIT + 1));
	nic->takes_ms = draw(8) ? draw(200) : draw(40000);
	report(port, (enum life_fault)draw(LIFE_BROKEN + 1));
}

static void all_kinds_return_after_random_faults(void **)
{
	const char *seed = getenv("SEED");
	srandom(seed ? (unsigned)strtoul(seed, nullptr, 10) : 1);
	for (unsigned round = 0; round < 5 * KINDS; round++) {
		const unsigned kind[] = {round % KINDS, draw(KINDS), draw(KINDS), draw(KINDS)};
		begin(1 + round % 5 % 4, kind);
		for (unsigned event = 0; event < 100; event++) {
			disturb(draw(lives.count));
			run(draw(3) ? draw(300) : draw(8000));
		}
		for (unsigned p = 0; p < lives.count; p++) {
			assert_true(nics[p].closings > 0);
			nics[p].missing = nics[p].keeps_buffers = false;
			nics[p].outcome = LIFE_DONE;
			nics[p].takes_ms = 0;
		}
		run(11 * (uint64_t)MINUTE_MS);
		for (unsigned p = 0; p < lives.count; p++)
			assert_true(nics[p].serves && lives.ports[p].failures == 0);
	}
}

static void attempts_slow_down_and_spare_an_interface(void **)
{
	for (unsigned kind = 0; kind < KINDS; kind++) {
		begin(1, &kind);
		const bool doubles = lives.ports[0].on_interface;
		nics->outcome = LIFE_REFUSED;
		report(0, LIFE_BROKEN);
		assert_int_equal(next_gap(nics), 1); // at once: the clock has begun at 1
		for (unsigned n = 1; n < LIFE_QUICK_ATTEMPTS; n++)
			assert_int_equal(next_gap(nics), LIFE_QUICK_PAUSE_MS);
		assert_int_equal(lives.ports[0].refusals, LIFE_QUICK_ATTEMPTS);
		nics->outcome = LIFE_FAILED;
		for (unsigned n = 0; n < LIFE_HOLD_STEPS + 2; n++) {
			const unsigned steps = n < LIFE_HOLD_STEPS ? n : LIFE_HOLD_STEPS;
			assert_int_equal(next_gap(nics), LIFE_PAUSE_MS << (doubles ? steps : 0));
		}
		assert_int_equal(lives.ports[0].refusals, 0);
		// An interface that was away gets quick attempts again.
		nics->missing = true;
		run(2 * (uint64_t)LIFE_PAUSE_MS);
		nics->missing = false;
		const uint64_t back_ms = now_ms;
		next_gap(nics);
		assert_true(nics->opened_ms - back_ms <= LIFE_PAUSE_MS);
		assert_int_equal(next_gap(nics), LIFE_QUICK_PAUSE_MS);
		nics->outcome = LIFE_UNFIT;
		next_gap(nics);
		nics->takes_ms = 500; // the pause begins after the attempt
		assert_int_equal(next_gap(nics), LIFE_PAUSE_MS);
		assert_int_equal(next_gap(nics), 500 + (LIFE_PAUSE_MS << doubles));
	}
}

static void a_foreign_program_is_looked_for_each_second(void **)
{
	begin(1, (unsigned[]){XDP});
	nics->outcome = LIFE_BLOCKED;
	report(0, LIFE_BROKEN);
	run(MINUTE_MS);
	assert_int_equal(next_gap(nics), LIFE_PAUSE_MS);
}

static void held_buffers_are_asked_for_each_second(void **)
{
	begin(1, (unsigned[]){XDP});
	nics->keeps_buffers = true;
	nics->takes_ms = 1000;
	report(0, LIFE_BROKEN);
	run(5 * (uint64_t)(1000 + LIFE_PAUSE_MS));
	assert_int_equal(nics->closings, 5);
	assert_int_equal(nics->openings, 0);
}

static void a_port_that_stalls_again_is_left_alone_for_a_while(void **)
{
	begin(1, (unsigned[]){XDP});
	assert_true(report(0, LIFE_STALLED));
	run(LIFE_STALL_MS - TICK_MS);
	assert_true(nics->serves);
	assert_false(report(0, LIFE_STALLED));
	assert_true(report(0, LIFE_IMPAIRED));
	run(TICK_MS);
	assert_true(report(0, LIFE_STALLED));
}

static void blocking_drivers_take_turns_and_an_interface_goes_first(void **)
{
	begin(3, (unsigned[]){PCI, PCI, XDP});
	for (unsigned p = 0; p < 2; p++) {
		nics[p].takes_ms = 40000;
		nics[p].outcome = LIFE_FAILED;
		report(p, LIFE_BROKEN);
	}
	run(400000);
	assert_int_equal(nics[0].openings, 4);
	assert_int_equal(nics[1].openings, 4);
	// An interface that has failed waits for its turn.
	nics[2].outcome = LIFE_FAILED;
	nics[2].takes_ms = 2 * LIFE_QUICK_PAUSE_MS;
	report(2, LIFE_IMPAIRED);
	run(1000);
	assert_int_equal(nics[2].openings, 1);
	run(40000);
	assert_int_equal(nics[2].openings, 1);
}

static void a_wish_gets_one_restart_until_it_is_granted(void **)
{
	struct life_restarts restarts = {};
	const struct life_wish wish = {LIFE_NEEDS_BUFFERS, 9000, 4};
	assert_int_equal(life_restart(&restarts, 1, wish, 1), LIFE_RESTART);
	life_grant(&restarts, 1, 8999, 4);
	life_grant(&restarts, 1, 9000, 3);
	life_grant(&restarts, 0, 9000, 4);
	assert_int_equal(life_restart(&restarts, 1, wish, UINT32_MAX), LIFE_IN_VAIN);
	assert_false(life_has_tried(&restarts, 0, wish));
	assert_false(life_has_tried(&restarts, 1, (struct life_wish){LIFE_NEEDS_KIND, 9000, 4}));
	assert_false(life_has_tried(&restarts, 1, (struct life_wish){LIFE_NEEDS_BUFFERS, 9001, 4}));
	assert_false(life_has_tried(&restarts, 1, (struct life_wish){LIFE_NEEDS_BUFFERS, 9000, 5}));
	life_grant(&restarts, 1, 9000, 4);
	assert_int_equal(life_restart(&restarts, 1, wish, 2), LIFE_RESTART);
}

static void ever_new_wishes_get_five_restarts_in_ten_minutes(void **)
{
	struct life_restarts restarts = {};
	for (uint16_t second = 0; second < 3600; second++) {
		const struct life_wish wish = {LIFE_NEEDS_BUFFERS, second, 0};
		assert_int_equal(life_restart(&restarts, 0, wish, second * UINT64_C(1000)),
			second % 600 < 5 ? LIFE_RESTART : LIFE_TOO_OFTEN);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_kinds_return_after_random_faults),
		cmocka_unit_test(attempts_slow_down_and_spare_an_interface),
		cmocka_unit_test(a_foreign_program_is_looked_for_each_second),
		cmocka_unit_test(held_buffers_are_asked_for_each_second),
		cmocka_unit_test(a_port_that_stalls_again_is_left_alone_for_a_while),
		cmocka_unit_test(blocking_drivers_take_turns_and_an_interface_goes_first),
		cmocka_unit_test(a_wish_gets_one_restart_until_it_is_granted),
		cmocka_unit_test(ever_new_wishes_get_five_restarts_in_ten_minutes),
	};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
