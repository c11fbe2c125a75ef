// SPDX-License-Identifier: BSD-3-Clause
// The PCP client with a router that keeps to RFC 6887, that loses packets, forgets, refuses, is
// another one, and with others on the LAN who would like to be it.
#include "tests/unit/fixtures/pcp_router.h"

static void assert_mapped(const struct pcp_event *event, uint16_t port)
{
	assert_int_equal(event->type, PCP_MAPPED);
	assert_int_equal(event->external.family, 4);
	assert_memory_equal(event->external.address, outside, 4);
	assert_int_equal(event->external.port, port);
	assert_int_equal(w.client.state, PCP_HOLDING);
}

static void maps_in_a_round_trip(void **state)
{
	(void)state;
	uint64_t start = w.now;
	begin();
	assert_mapped(next(100), host.port);
	assert_int_equal(w.now - start, 2 * DELAY_MS);
	assert_int_equal(w.requested_lifetime, PCP_LIFETIME_S);
	assert_int_equal(w.requested_port, host.port);
	assert_int_equal(w.requests, 1);
}

// The second request is early enough for a first offer that waits 250 ms.
static void a_lost_packet_costs_100_ms(void **state)
{
	(void)state;
	uint64_t start = w.now;
	w.lose = 1;
	begin();
	assert_mapped(next(250), host.port);
	assert_int_equal(w.now - start, PCP_AGAIN_MS + 2 * DELAY_MS);
}

static void takes_the_port_that_the_router_gives(void **state)
{
	(void)state;
	w.outside_port = 51234;
	begin();
	assert_mapped(next(100), 51234);
	run(600 * 1000);
	assert_int_equal(w.requested_port, 51234); // and wishes it again
}

// RFC 6887 8.1.1: 3 s, doubled, at most 1024 s, each spread by a tenth.
static void a_silent_router_is_asked_ever_more_seldom(void **state)
{
	(void)state;
	uint64_t start = w.now, expected = PCP_FIRST_MS;
	w.cut = true;
	begin();
	run(PCP_AGAIN_MS);
	for (unsigned i = 2; i < 15; i++) {
		assert_int_equal(w.client.counters[PCP_COUNTER_sent], i);
		uint64_t wait = pcp_deadline(&w.client) - w.now;
		assert_in_range(wait, expected * 9 / 10, expected * 11 / 10);
		expected = wait < PCP_LONGEST_MS / 2 ? 2 * wait : PCP_LONGEST_MS;
		run(wait);
	}
	assert_int_equal(w.event_count, 1);
	assert_int_equal(w.events[0].type, PCP_SILENT);
	assert_in_range(w.event_at[0] - start, 2800, 3400);
	w.cut = false; // somebody switches it on
	assert_mapped(next(1200 * 1000), host.port);
}

// RFC 6887 11.2.1, and the nonce stays: the router refuses another one.
static void renews_between_a_half_and_five_eighths(void **state)
{
	(void)state;
	begin();
	next(100);
	for (int i = 0; i < 50; i++) {
		uint64_t since = w.now;
		unsigned before = w.requests;
		while (w.requests == before)
			run(100);
		assert_in_range(w.requested_at - since, 499 * 1000, 626 * 1000);
		run(10);
	}
	assert_int_equal(w.event_count, 1); // nothing of it is news
	assert_true(w.mapped);
}

// The host's network has changed and everything begins anew, with the same port: a strict router
// (RFC 6887 11.3.1) takes another nonce for somebody else's.
static void begins_again_with_the_same_nonce(void **state)
{
	const struct pcp_output output = {.send = send_out, .event = note};
	uint8_t nonce[PCP_NONCE_SIZE];
	(void)state;
	begin();
	next(100);
	memcpy(nonce, w.nonce, sizeof(nonce));
	const struct pcp_config config = {
		.router = {4, {192, 168, 1, 1}, 0}, .own = host, .random = chance, .nonce = nonce};
	pcp_begin(&w.client, &config, &output, w.now);
	assert_mapped(next(200), host.port);
}

static void lost_renewals_are_repeated_until_the_end(void **state)
{
	(void)state;
	begin();
	next(100);
	uint64_t start = w.now;
	w.cut = true;
	const struct pcp_event *event = next(2000 * 1000);
	assert_int_equal(event->type, PCP_LOST);
	assert_in_range(w.now - start, 999 * 1000, 1001 * 1000);
	assert_in_range(
		w.client.counters[PCP_COUNTER_sent], 6, 12); // halves of halves, 4 s apart at least
	w.cut = false;
	assert_mapped(next(200), host.port); // asked again at once
}

static void announce(const struct endpoint_transport *source, uint32_t epoch_s)
{
	uint8_t message[24] = {2, 0x80};

	write_u32(message + 8, epoch_s);
	pcp_receive(&w.client, source, message, sizeof(message), w.now);
}

static void restart_router(void)
{
	w.mapped = false;
	memset(w.nonce, 0, sizeof(w.nonce));
	w.started_at = w.now;
}

static void a_restarted_router_is_asked_at_once(void **state)
{
	(void)state;
	begin();
	next(100);
	run(60 * 1000);
	restart_router();
	announce(&router, router_epoch());
	run(10);
	assert_true(w.mapped);
	assert_int_equal(w.client.counters[PCP_COUNTER_forgotten], 1);
	assert_int_equal(w.event_count, 1); // the same port again: no news
	announce(&router, router_epoch());
	run(10);
	assert_int_equal(w.requests, 2); // it was said once, and is known
}

static void a_restart_is_noticed_by_the_clock_alone(void **state)
{
	(void)state;
	// How much its clock may differ from ours: a sixteenth, and two seconds.
	static const struct {
		int after_s, its_s;
		bool forgotten;
	} rows[] = {{100, 100, false}, {100, 93, false}, {100, 90, true}, {100, 108, false},
		{100, 112, true}, {0, -1, false}, {0, -2, true}, {3, 0, true}, {2, 0, false}};
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		reset(state);
		begin();
		next(100);
		uint32_t then = w.client.clock.epoch_s;
		run((uint64_t)rows[i].after_s * 1000);
		announce(&router, (uint32_t)((int)then + rows[i].its_s));
		assert_int_equal(w.client.counters[PCP_COUNTER_forgotten], rows[i].forgotten);
	}
}

// The router is another one now, and gives another port, or none.
static void what_a_restart_has_changed_is_told(void **state)
{
	(void)state;
	begin();
	next(100);
	run(60 * 1000);
	restart_router();
	w.outside_port = 50001;
	announce(&router, 0);
	assert_mapped(next(10), 50001);
	run(60 * 1000);
	restart_router();
	w.cut = true;
	announce(&router, 0);
	assert_int_equal(next(15 * 1000)->type, PCP_LOST); // not only at the end of its life
}

static void a_clock_that_goes_wrong_does_not_have_us_ask_without_end(void **state)
{
	(void)state;
	begin();
	next(100);
	for (int i = 0; i < 1000; i++) {
		announce(&router, i % 2 ? 5 : 500000);
		run(100);
	}
	assert_in_range(w.requests, 10, 27); // in 100 s
	w.result = PCP_NO_RESOURCES;
	next(1000 * 1000);
	unsigned before = w.requests;
	for (int i = 0; i < 1000; i++) {
		announce(&router, i % 2 ? 5 : 500000);
		run(100);
	}
	assert_in_range(w.requests - before, 10, 27);
}

static void results(void **state)
{
	(void)state;
	for (uint8_t result = PCP_UNSUPP_VERSION; result <= PCP_EXCESSIVE_REMOTE_PEERS + 1;
		result++) {
		reset(state);
		w.result = result;
		w.error_lifetime = 600;
		begin();
		const struct pcp_event *event = next(200);
		assert_int_equal(event->type, PCP_REFUSED);
		assert_int_equal(event->result, result);
		assert_true(strlen(pcp_result_text(result)) > 3);
		// It may be the wished port that is not to be had.
		assert_int_equal(w.requests, result == PCP_CANNOT_PROVIDE_EXTERNAL ? 2 : 1);
		unsigned before = w.requests;
		run(599 * 1000);
		assert_int_equal(w.requests, before);
		w.result = 0;
		run(2000);
		assert_int_equal(w.mapped, result != PCP_UNSUPP_VERSION);
	}
}

static void refusals_last_as_long_as_they_say_within_reason(void **state)
{
	(void)state;
	static const uint32_t says[] = {0, 5, 100, 0xffffffff}, waits[] = {30, 30, 100, 1800};
	for (int i = 0; i < 4; i++) {
		reset(state);
		w.result = PCP_NO_RESOURCES;
		w.error_lifetime = says[i];
		begin();
		next(200);
		assert_int_equal(pcp_deadline(&w.client) - w.now, waits[i] * 1000);
	}
}

static void a_refused_renewal_is_the_end_of_a_mapping(void **state)
{
	(void)state;
	begin();
	next(100);
	w.result = PCP_NOT_AUTHORIZED;
	assert_int_equal(next(1000 * 1000)->type, PCP_REFUSED);
	assert_int_equal(w.client.state, PCP_RESTING);
}

// RFC 6887 appendix A: what a server of NAT-PMP says to a version that it does not know.
static void a_router_of_natpmp_alone(void **state)
{
	(void)state;
	const uint8_t answer[] = {0, 0x81, 0, 1, 0, 0, 1, 0};
	const struct endpoint_transport other = {4, {192, 168, 1, 66}, 5351};
	w.cut = true;
	begin();
	pcp_receive(&w.client, &other, answer, sizeof(answer), w.now);
	assert_int_equal(w.event_count, 0);
	assert_int_equal(w.client.counters[PCP_COUNTER_ignored_source], 1);
	pcp_receive(&w.client, &router, answer, sizeof(answer), w.now);
	assert_int_equal(w.events[0].type, PCP_REFUSED);
	assert_int_equal(w.events[0].result, PCP_UNSUPP_VERSION);
	assert_int_equal(pcp_deadline(&w.client), ENDPOINT_NEVER);
}

static void answers_of_another_address_of_the_router_count(void **state)
{
	(void)state;
	w.answers_from = (struct endpoint_transport){4, {10, 0, 0, 1}, 5351};
	begin();
	assert_mapped(next(100), host.port);
}

static void only_who_has_seen_the_request_can_answer_it(void **state)
{
	(void)state;
	uint8_t forged[60] = {2, 0x81};
	w.cut = true;
	begin();
	write_u32(forged + 4, 3600);
	forged[36] = 17;
	forged[40] = (uint8_t)(host.port >> 8);
	forged[41] = (uint8_t)host.port;
	forged[42] = 80;
	forged[54] = forged[55] = 0xff;
	memcpy(forged + 56, outside, 4);
	memcpy(forged + 24, w.client.map.nonce, 11);
	forged[35] = (uint8_t)(w.client.map.nonce[11] + 1);
	pcp_receive(&w.client, &router, forged, sizeof(forged), w.now);
	assert_int_equal(w.client.counters[PCP_COUNTER_ignored_nonce], 1);
	assert_int_equal(w.event_count, 0);
	forged[35]--;
	pcp_receive(&w.client, &router, forged, sizeof(forged), w.now);
	assert_int_equal(w.event_count, 1); // it was the nonce indeed
	const struct endpoint_transport neighbour = {4, {192, 168, 1, 66}, 5351};
	announce(&neighbour, 0);
	assert_int_equal(w.client.counters[PCP_COUNTER_ignored_source], 1);
}

static void mappings_to_nowhere_are_none(void **state)
{
	(void)state;
	uint8_t answer[60] = {2, 0x81};
	w.cut = true;
	for (int i = 0; i < 4; i++) {
		begin();
		memcpy(answer + 24, w.client.map.nonce, 12);
		answer[36] = 17;
		answer[40] = (uint8_t)(host.port >> 8);
		answer[41] = (uint8_t)host.port;
		write_u32(answer + 4, i == 0 ? 0 : 600);
		answer[42] = i == 1 ? 0 : 80;
		answer[54] = answer[55] = i == 2 ? 0 : 0xff; // IPv6
		memcpy(answer + 56, outside, 4);
		if (i == 3)
			memset(answer + 56, 0, 4);
		pcp_receive(&w.client, &router, answer, sizeof(answer), w.now);
		assert_int_equal(w.client.state, PCP_ASKING); // for any port, once
		pcp_receive(&w.client, &router, answer, sizeof(answer), w.now);
		assert_int_equal(w.client.state, PCP_RESTING);
		assert_int_equal(w.events[i].result, PCP_CANNOT_PROVIDE_EXTERNAL);
	}
}

static void malformed_answers_change_nothing(void **state)
{
	(void)state;
	uint8_t answer[60] = {2, 0x81};
	w.cut = true;
	begin();
	for (size_t size = 0; size < sizeof(answer); size++)
		pcp_receive(&w.client, &router, answer, size, w.now);
	answer[1] = 1; // a request
	pcp_receive(&w.client, &router, answer, sizeof(answer), w.now);
	answer[1] = 0x82; // PEER
	pcp_receive(&w.client, &router, answer, sizeof(answer), w.now);
	answer[1] = 0x81, answer[0] = 3;
	pcp_receive(&w.client, &router, answer, sizeof(answer), w.now);
	assert_int_equal(w.client.counters[PCP_COUNTER_ignored_malformed], sizeof(answer) + 3);
	assert_int_equal(w.event_count, 0);
}

static void gives_back(void **state)
{
	(void)state;
	begin();
	next(100);
	assert_false(pcp_release(&w.client, w.now));
	w.lose = 1; // the answer
	assert_int_equal(next(2 * PCP_AGAIN_MS)->type, PCP_RELEASED);
	assert_false(w.mapped);
	assert_int_equal(w.requested_lifetime, 0);
	assert_int_equal(pcp_deadline(&w.client), ENDPOINT_NEVER);
	assert_true(pcp_release(&w.client, w.now));

	w.cut = false;
	begin();
	next(100);
	w.cut = true; // nobody confirms
	assert_false(pcp_release(&w.client, w.now));
	assert_int_equal(next(PCP_AGAIN_MS * 3)->type, PCP_RELEASED);
}

// The answer was lost, or is on its way: there may be a mapping.
static void gives_back_what_it_does_not_know_of(void **state)
{
	(void)state;
	begin();
	run(DELAY_MS);
	assert_true(w.mapped);
	assert_true(pcp_release(&w.client, w.now));
	run(10);
	assert_false(w.mapped);
	assert_int_equal(w.event_count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(maps_in_a_round_trip, reset),
		cmocka_unit_test_setup(a_lost_packet_costs_100_ms, reset),
		cmocka_unit_test_setup(takes_the_port_that_the_router_gives, reset),
		cmocka_unit_test_setup(a_silent_router_is_asked_ever_more_seldom, reset),
		cmocka_unit_test_setup(renews_between_a_half_and_five_eighths, reset),
		cmocka_unit_test_setup(begins_again_with_the_same_nonce, reset),
		cmocka_unit_test_setup(lost_renewals_are_repeated_until_the_end, reset),
		cmocka_unit_test_setup(a_restarted_router_is_asked_at_once, reset),
		cmocka_unit_test_setup(a_restart_is_noticed_by_the_clock_alone, reset),
		cmocka_unit_test_setup(what_a_restart_has_changed_is_told, reset),
		cmocka_unit_test_setup(
			a_clock_that_goes_wrong_does_not_have_us_ask_without_end, reset),
		cmocka_unit_test_setup(results, reset),
		cmocka_unit_test_setup(refusals_last_as_long_as_they_say_within_reason, reset),
		cmocka_unit_test_setup(a_refused_renewal_is_the_end_of_a_mapping, reset),
		cmocka_unit_test_setup(a_router_of_natpmp_alone, reset),
		cmocka_unit_test_setup(answers_of_another_address_of_the_router_count, reset),
		cmocka_unit_test_setup(only_who_has_seen_the_request_can_answer_it, reset),
		cmocka_unit_test_setup(mappings_to_nowhere_are_none, reset),
		cmocka_unit_test_setup(malformed_answers_change_nothing, reset),
		cmocka_unit_test_setup(gives_back, reset),
		cmocka_unit_test_setup(gives_back_what_it_does_not_know_of, reset),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
