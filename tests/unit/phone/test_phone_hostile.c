// SPDX-License-Identifier: BSD-3-Clause
// What a peer can do that has proven who it is and then misbehaves. It gets no more out of us than
// what is capped, learns nothing before it is answered, and costs nothing.
#include "tests/unit/fixtures/phone_hostile.h"

// ---- a peer before it is answered, and one that is to learn nothing ----

// A stranger that rings has our credentials, and may guess where we are: nothing tells it that it
// is right, neither an answer to a check, nor to a frame, nor a report of one.
static void a_guess_is_not_confirmed(void **state)
{
	(void)state;
	begin(1, NULL, false, false);
	uint8_t plain[FRAME_SIZE_MAX];
	struct net_endpoint here = place(alice), there = place(bob);
	struct count c = {.address = alice->outside, .from = bob};
	call(alice, bob);
	assert_non_null(town_wait(&t, alice, 0, PHONE_RINGING, 1000));
	town_run(&t, 500);
	t.look = count;
	t.look_context = &c;
	struct agent_candidate guess = {
		.type = AGENT_HOST, .transport = town_transport(&there), .priority = 1000};
	assert_int_equal(agent_remote_add(talk_of(alice)->agent, &guess, t.now_ms), 0);
	for (unsigned i = 0; i < 50; i++) {
		from_inside(alice, bob, &here, plain, probe(plain));
		size_t size = frame_control(
			(struct frame_header){.path = 2}, (uint16_t)(1000 + i), 99, NULL, 0, plain);
		from_inside(alice, bob, &here, plain, size);
		town_run(&t, 40);
	}
	assert_int_equal(c.seen, 0);
	assert_int_equal(talk_of(bob)->paths.incoming[2].heard_ms, 0);
	struct agent_usage usage;
	agent_usage(talk_of(alice)->agent, &usage);
	assert_int_equal(usage.confirmed, 0);
	// When it is answered a direct path is there at once.
	assert_int_equal(phone_answer(bob->phone, bob->call, town_time(&t)), 0);
	town_run(&t, 1000);
	assert_true(info(alice).paths >> PHONE_DIRECT != 0 || info(alice).path[2].usable);
}

static void relay_only_confirms_no_guess(void **state)
{
	(void)state;
	begin(2, NULL, true, true);
	uint8_t plain[FRAME_SIZE_MAX];
	struct net_endpoint here = place(alice);
	struct count c = {.address = alice->outside, .from = bob};
	t.look = count;
	t.look_context = &c;
	talk();
	uint64_t relayed = t.relay_packets;
	alice->talks = bob->talks = false;
	uint64_t ignored = phone_counter(bob->phone, PHONE_COUNTER_ignored_envelope);
	for (unsigned i = 0; i < 20; i++) {
		from_inside(alice, bob, &here, plain, probe(plain));
		size_t size = frame_control(
			(struct frame_header){.path = 2}, (uint16_t)(1000 + i), 99, NULL, 0, plain);
		from_inside(alice, bob, &here, plain, size);
	}
	assert_int_equal(c.seen, 0);
	assert_int_equal(t.relay_packets, relayed); // no acknowledgement by the relay either
	assert_int_equal(talk_of(bob)->paths.incoming[2].heard_ms, 0);
	assert_int_equal(phone_counter(bob->phone, PHONE_COUNTER_ignored_envelope), ignored + 40);
}

// ---- a peer that misbehaves ----

static void garbage_from_inside(void **state)
{
	(void)state;
	begin(3, NULL, false, true);
	talk();
	uint8_t plain[FRAME_SIZE_MAX];
	uint64_t random = 7;
	struct net_endpoint here = place(alice);
	struct count c = {.from = bob};
	t.look = count;
	t.look_context = &c;
	for (unsigned i = 0; i < 20000; i++) {
		size_t size = town_random(&random) % (i % 4 == 0 ? sizeof(plain) : 24);
		town_fill(&random, plain, size);
		if (size > 0 && i % 8 != 0)
			plain[0] = (uint8_t)(plain[0] % 5); // kinds there are, and one there is not
		if (size > 1 && i % 16 != 0)
			plain[1] &= 3;
		if (size > 10 && plain[0] == FRAME_CONTROL && plain[10] == WORD_HANGUP)
			plain[10] = WORD_CANDIDATES; // what ends a call is no garbage
		bob->deaf = true;
		from_inside(alice, bob, &here, plain, size);
		if (i % 50 == 0)
			town_run(&t, 5);
		assert_true(phone_deadline(bob->phone) + 1 > t.now_ms);
	}
	assert_int_equal(talks(bob), 1);
	assert_int_equal(c.others, 0);
	assert_true(phone_counter(bob->phone, PHONE_COUNTER_ignored_frame) > 1000);
	town_run(&t, 1000);
	alice->deaf = true;
	assert_null(town_find(bob, 0, PHONE_ENDED));
	assert_true(info(bob).paths != 0);
	assert_true(alice->heard_last_at + 200 > t.now_ms);
	// And it is still a call that can be ended.
	assert_int_equal(phone_hangup(bob->phone, bob->call, town_time(&t)), 0);
	bob->talks = false;
	assert_non_null(town_wait(&t, alice, 0, PHONE_ENDED, 1000));
}

static bool keep_what_alice_says(struct town *town, struct town_packet *p)
{
	size_t at = p->data[0] == NATIVE_FIRST_HANDLE ? 8 : 0;
	(void)town;
	return !net_address_equal(&p->source.address, &alice->outside) ||
	       p->data[at] != ENVELOPE_FIRST_BYTE;
}

// A peer that says now that nothing of ours arrives, now that everything does, does not have us
// register, switch or repeat without end.
static void ages_that_come_and_go(void **state)
{
	(void)state;
	begin(14, NULL, false, true);
	talk();
	uint8_t plain[FRAME_SIZE_MAX];
	struct net_endpoint here = place(alice);
	struct relay *r = &t.relays[0].relay;
	unsigned registers = r->registers, solicits = r->solicits, switches = info(bob).switches;
	alice->talks = false;
	t.look = keep_what_alice_says; // in good faith
	uint64_t order = t.order;
	for (unsigned i = 0; i < 60 * 50; i++) {
		bool late = i / 40 % 2;
		struct frame_header header = {
			.path = (uint8_t)(i % 4), .clock_ms = (uint16_t)t.now_ms};
		memset(header.ages, late ? FRAME_AGE_LONGER : 1, sizeof(header.ages));
		size_t size = frame_probe(header, FRAME_PROBE_FOR_VOICE, t.now_ms, plain);
		from_inside(alice, bob, &here, plain, size);
		town_run(&t, 20);
		if (bob->event_count > TOWN_EVENTS / 2)
			bob->event_count = 0;
		if (alice->event_count > TOWN_EVENTS / 2)
			alice->event_count = 0;
	}
	assert_in_range(r->registers - registers, 1, 15);
	assert_in_range(r->solicits - solicits, 1, 15);
	assert_true(t.order - order < 20000); // of 3000 frames, each probe answered
	assert_in_range(info(bob).switches - switches, 0, 120);
	assert_null(town_find(bob, 0, PHONE_ENDED));
}

static void say_candidates(uint32_t generation, unsigned hosts, uint64_t *random)
{
	struct agent_candidate list[AGENT_LOCAL_MAX];
	uint8_t bytes[AGENT_CANDIDATES_SIZE], plain[FRAME_SIZE_MAX];
	struct net_endpoint here = place(alice);

	for (unsigned i = 0; i < AGENT_LOCAL_MAX; i++) {
		unsigned host = (unsigned)(town_random(random) % hosts);
		struct net_endpoint at = {
			.address = town_v4(203, 0, 113 + host / 250, 1 + host % 250),
			.port = (uint16_t)(1 + town_random(random) % 65535)};
		list[i] = (struct agent_candidate){.type = AGENT_HOST,
			.transport = town_transport(&at),
			.priority = 0x7e000000u + (uint32_t)i};
	}
	int size = agent_candidates_write(generation, list, AGENT_LOCAL_MAX, bytes, sizeof(bytes));
	assert_true(size > 0);
	size_t whole = frame_control((struct frame_header){.path = 2},
		(uint16_t)(generation + 5000), WORD_CANDIDATES, bytes, (size_t)size, plain);
	from_inside(alice, bob, &here, plain, whole);
}

// A list of somebody else's addresses, ever again, for a minute.
static void candidates_of_third_parties(void **state)
{
	(void)state;
	static struct count c;
	for (unsigned round = 0; round < 2; round++) {
		const unsigned hosts = round == 0 ? 3 : 900, seconds = 60;
		uint64_t random = 9;
		begin(4, NULL, false, true);
		talk();
		c = (struct count){.from = bob};
		t.look = count;
		t.look_context = &c;
		for (unsigned i = 0; i < seconds * 20; i++) {
			say_candidates(1000 + i, hosts, &random);
			town_run(&t, 50);
		}
		assert_true(c.others > 100);
		assert_true(c.others <=
			    AGENT_CHECKS_BURST + seconds * 1000 / AGENT_CHECKS_REFILL_MS + 1);
		for (unsigned i = 0; i < c.host_count; i++)
			assert_true(c.by_host[i] <=
				    AGENT_CHECKS_PER_HOST + 1 +
					    seconds * 1000 / AGENT_CHECKS_HOST_REFILL_MS);
		assert_talking();
		assert_true(info(bob).paths >> PHONE_DIRECT != 0);
		t.look = NULL;
		town_end(&t);
	}
	begin(5, NULL, false, true);
}

// The peer seals, and sends from a source that is somebody else's: what goes there is capped.
static void frames_from_third_parties(void **state)
{
	(void)state;
	begin(6, NULL, false, true);
	talk();
	uint8_t plain[FRAME_SIZE_MAX];
	struct net_endpoint victim = {.address = town_v4(203, 0, 113, 9), .port = 53};
	struct count c = {.from = bob, .address = victim.address};
	t.look = count;
	t.look_context = &c;
	for (unsigned i = 0; i < 6000; i++) {
		victim.port = (uint16_t)(1 + i % 40000);
		from_inside(alice, bob, &victim, plain, probe(plain));
		if (i % 10 == 0)
			town_run(&t, 50);
	}
	assert_true(c.seen <= AGENT_CHECKS_PER_HOST + 2 * AGENT_UNCONFIRMED_SENDS + 10);
	assert_talking();
	assert_true(info(bob).paths >> PHONE_DIRECT != 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_teardown(name, end)
		TEST(a_guess_is_not_confirmed),
		TEST(relay_only_confirms_no_guess),
		TEST(garbage_from_inside),
		TEST(ages_that_come_and_go),
		TEST(candidates_of_third_parties),
		TEST(frames_from_third_parties),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
