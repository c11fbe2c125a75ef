// SPDX-License-Identifier: BSD-3-Clause
// When datagrams for a relay leave UDP for a stream, and when they go back, on a virtual clock: a
// core that sends every 100 ms, a relay that answers by UDP or does not, and a stream that opens in
// 30 ms or does not.
#include "endpoint/stream/fallback.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { EVERY_MS = 100, ROUND_TRIP_MS = 20, OPENS_MS = 30 };

struct world {
	struct fallback fallback;
	uint64_t now, answer_at, stream_at;
	bool udp, tls, talks; // what works; whether the core sends
	unsigned probes, opened, shut, moves;
};

static void act(struct world *w)
{
	const unsigned orders = fallback_take_actions(&w->fallback);

	if ((orders & FALLBACK_PROBE) != 0) {
		w->probes++;
		w->answer_at = w->udp ? w->now + ROUND_TRIP_MS : 0;
	}
	if ((orders & FALLBACK_OPEN) != 0) {
		w->opened++;
		w->stream_at = w->now + OPENS_MS;
	}
	if ((orders & FALLBACK_SHUT) != 0) {
		w->shut++;
		w->stream_at = 0;
	}
	w->moves += (orders & FALLBACK_MOVED) != 0;
}

static void pass(struct world *w, uint64_t ms)
{
	for (const uint64_t end = w->now + ms; w->now < end; w->now++) {
		if (w->talks && w->now % EVERY_MS == 0) {
			fallback_sent(&w->fallback, w->now);
			if (w->udp && !fallback_by_stream(&w->fallback))
				fallback_heard(&w->fallback);
		}
		if (w->answer_at == w->now)
			fallback_answered(&w->fallback, w->now);
		if (w->stream_at == w->now && w->tls)
			fallback_opened(&w->fallback, w->now);
		else if (w->stream_at == w->now)
			fallback_ended(&w->fallback, w->now);
		act(w);
		if (w->now >= fallback_deadline(&w->fallback))
			fallback_tick(&w->fallback, w->now);
		act(w);
	}
}

static struct world begin(bool udp, bool tls)
{
	struct world w = {.now = 100000, .udp = udp, .tls = tls, .talks = true};
	fallback_begin(&w.fallback, w.now);
	return w;
}

static void test_udp_that_works_is_left_alone(void **state)
{
	(void)state;
	struct world w = begin(true, true);
	pass(&w, 60000);
	assert_int_equal(w.probes + w.opened + w.moves, 0);
}

// Its data is not answered, but its probes are.
static void test_silence_alone_opens_nothing(void **state)
{
	(void)state;
	struct world w = begin(true, true);
	w.talks = false;
	for (unsigned i = 0; i < 100; i++) {
		fallback_sent(&w.fallback, w.now);
		pass(&w, EVERY_MS);
	}
	assert_in_range(w.probes, 5, 10);
	assert_int_equal(w.opened + w.moves, 0);
}

static void test_blocked_and_allowed_again(void **state)
{
	(void)state;
	struct world w = begin(false, true);
	pass(&w, 1999);
	assert_int_equal(w.opened, 0);
	pass(&w, 2 + OPENS_MS);
	assert_true(fallback_by_stream(&w.fallback));
	pass(&w, 60000);
	assert_int_equal(w.opened, 1);
	assert_int_equal(w.moves, 1);
	assert_in_range(w.probes, 5, 20);
	w.udp = true;
	for (unsigned i = 0; i < 16000 && fallback_by_stream(&w.fallback); i++)
		pass(&w, 1);
	assert_false(fallback_by_stream(&w.fallback));
	assert_int_equal(w.moves, 2);
	pass(&w, 2900);
	assert_int_equal(w.shut, 0); // what is on its way arrives
	pass(&w, 200);
	assert_int_equal(w.shut, 1);
	pass(&w, 10000);
	assert_int_equal(w.moves, 2);
}

static void test_blocked_outwards(void **state)
{
	(void)state;
	struct world w = begin(true, true);

	assert_true(fallback_start_probing(&w.fallback, w.now)); // the loss is behind the relay
	pass(&w, 5000);
	assert_int_equal(w.probes, 1);
	assert_int_equal(w.opened, 0);
	w.udp = false;
	assert_true(fallback_start_probing(&w.fallback, w.now));
	for (unsigned i = 0; i < 2002 + OPENS_MS; i++) {
		fallback_heard(&w.fallback);
		pass(&w, 1);
	}
	assert_true(fallback_by_stream(&w.fallback));

	w = begin(false, true);
	w.talks = false;
	pass(&w, 1000);
	assert_false(fallback_start_probing(&w.fallback, w.now));
}

// One of three probes is lost: it stays where it is.
static void test_udp_that_hardly_works(void **state)
{
	(void)state;
	struct world w = begin(false, true);
	pass(&w, 3000);
	for (unsigned i = 0; i < 60000; i++) {
		w.udp = w.probes % 3 != 0;
		pass(&w, 1);
	}
	assert_true(fallback_by_stream(&w.fallback));
	assert_int_equal(w.moves, 1);
}

static void test_udp_that_comes_and_goes_is_trusted_less(void **state)
{
	(void)state;
	struct world w = begin(false, true);
	unsigned moves[2];

	for (unsigned half = 0; half < 2; half++) {
		for (unsigned i = 0; i < 20; i++) {
			w.udp = !w.udp;
			pass(&w, 5000);
		}
		moves[half] = w.moves;
	}
	assert_true(moves[1] - moves[0] < moves[0]);
}

static void test_neither_works(void **state)
{
	(void)state;
	struct world w = begin(false, false);
	pass(&w, 10 * 60 * 1000);
	assert_int_equal(w.moves, 0);
	assert_in_range(w.opened, 10, 20);
	assert_in_range(w.probes, 50, 80);
	w.tls = true;
	pass(&w, 61000);
	assert_true(fallback_by_stream(&w.fallback));
}

static void test_the_stream_ends(void **state)
{
	(void)state;
	struct world w = begin(false, true);
	pass(&w, 5000);
	fallback_ended(&w.fallback, w.now);
	pass(&w, 250 + OPENS_MS + 2);
	assert_true(fallback_by_stream(&w.fallback));
	assert_int_equal(w.moves, 2);
}

static void test_another_network(void **state)
{
	(void)state;
	struct world w = begin(false, true);
	pass(&w, 120000);
	w.udp = true;
	fallback_network_changed(&w.fallback, true, w.now);
	pass(&w, ROUND_TRIP_MS + 2);
	assert_int_equal(w.fallback.state, FALLBACK_UDP);
	assert_int_equal(w.shut, 1);
	// The same where UDP is blocked as well.
	w = begin(false, true);
	pass(&w, 120000);
	fallback_network_changed(&w.fallback, true, w.now);
	pass(&w, 1000 + OPENS_MS + 2);
	assert_true(fallback_by_stream(&w.fallback));
	// And one that leaves the stream as it is.
	w.udp = true;
	fallback_network_changed(&w.fallback, false, w.now);
	pass(&w, 1000);
	assert_int_equal(w.fallback.state, FALLBACK_UDP);
}

static void test_what_is_not_used_is_forgotten(void **state)
{
	(void)state;
	struct world w = begin(false, true);
	pass(&w, 5000);
	w.talks = false;
	pass(&w, 44000);
	assert_false(fallback_idle(&w.fallback, w.now));
	pass(&w, 2000);
	assert_true(fallback_idle(&w.fallback, w.now));
	assert_int_equal(w.shut, 1);
	assert_int_equal(fallback_deadline(&w.fallback), UINT64_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_udp_that_works_is_left_alone),
		cmocka_unit_test(test_silence_alone_opens_nothing),
		cmocka_unit_test(test_blocked_and_allowed_again),
		cmocka_unit_test(test_blocked_outwards),
		cmocka_unit_test(test_udp_that_hardly_works),
		cmocka_unit_test(test_udp_that_comes_and_goes_is_trusted_less),
		cmocka_unit_test(test_neither_works),
		cmocka_unit_test(test_the_stream_ends),
		cmocka_unit_test(test_another_network),
		cmocka_unit_test(test_what_is_not_used_is_forgotten),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
