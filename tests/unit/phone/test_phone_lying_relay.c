// SPDX-License-Identifier: BSD-3-Clause
// What a relay can do that lies: it can stop a call that goes through it, and no more.
// wrap: payload_write
#include "tests/unit/fixtures/phone_hostile.h"

static bool answers_wrongly;

size_t __real_payload_write(const struct talk *talk, bool offer, uint8_t *out);
size_t __wrap_payload_write(const struct talk *talk, bool offer, uint8_t *out);
size_t __wrap_payload_write(const struct talk *talk, bool offer, uint8_t *out)
{
	size_t size = __real_payload_write(talk, offer, out);
	if (answers_wrongly && !offer)
		out[0] ^= 0xff; // of a form that nobody knows
	return size;
}

static void an_answer_of_another_form(void **state)
{
	(void)state;
	begin(20, &cone, false, true);
	answers_wrongly = true;
	call(alice, bob);
	struct town_event *event = town_wait(&t, alice, 0, PHONE_ENDED, 5000);
	town_run(&t, 3000);
	answers_wrongly = false;
	assert_non_null(event);
	assert_int_equal(event->event.ended.why, PHONE_END_BROKEN);
}

static void a_relay_ends_all_legs(void **state)
{
	(void)state;
	begin(7, &cone, false, true);
	talk();
	assert_true(info(alice).paths >> PHONE_DIRECT != 0);
	alice->longest_gap = bob->longest_gap = 0;
	for (unsigned round = 0; round < 20; round++) {
		struct relay *r = &t.relays[0].relay;
		for (unsigned i = 0; i < RELAY_PAIRS; i++)
			for (unsigned side = 0; side < 2; side++)
				if (r->pairs[i].live)
					relay_closed(
						r, &r->pairs[i], side, (uint8_t)(1 + round % 5));
		town_run(&t, 500);
	}
	assert_talking();
	assert_true(alice->longest_gap <= 60 && bob->longest_gap <= 60);
	// Nor can one that has gone, or sends back what it got.
	t.relays[0].dead = true;
	town_run(&t, 60000);
	assert_talking();
	assert_true(alice->longest_gap <= 60 && bob->longest_gap <= 60);
}

static struct native_handle other_handle;
static struct net_endpoint other_place;

static bool swap_handles(struct town *town, struct town_packet *p)
{
	if (town_relay_at(town, &p->source) == NULL || p->data[0] != NATIVE_FIRST_HANDLE ||
		!net_address_equal(&p->destination.address, &bob->outside))
		return true;
	struct native_by_handle m;
	uint8_t out[1400];
	assert_int_equal(native_by_handle_parse(p->data, p->size, &m), 0);
	m.handle = other_handle;
	p->size = native_by_handle_build(out, sizeof(out), &m);
	memcpy(p->data, out, p->size);
	p->destination = other_place;
	return true;
}

// What is for one is given to another who is in a call, too.
static void a_relay_swaps_handles(void **state)
{
	(void)state;
	begin(8, NULL, true, true); // bob goes by the relay alone
	talk();
	uint64_t first = alice->call;
	carol->answers = true;
	carol->phone->config.search = PHONE_SEARCH_OFF; // whose words would come by the relay, too
	t.direct_cut = true;
	call(alice, carol);
	assert_non_null(town_wait(&t, carol, 0, PHONE_ANSWERED, 5000));
	uint64_t second = alice->call;
	alice->call = first;
	town_run(&t, 1000);
	struct relay *r = &t.relays[0].relay;
	other_place = place(carol);
	bool found = false;
	for (unsigned i = 0; i < RELAY_PAIRS; i++)
		for (unsigned side = 0; side < 2; side++)
			if (r->pairs[i].live &&
				net_endpoint_equal(&r->pairs[i].client[side], &other_place)) {
				other_handle = relay_handle_of(r, &r->pairs[i], side);
				found = true;
			}
	assert_true(found);
	uint64_t rejected = info(carol).rejected, received = info(carol).path[0].received;
	t.look = swap_handles;
	town_run(&t, 2000);
	t.look = NULL;
	assert_true(info(carol).rejected > rejected + 50);
	assert_true(info(carol).path[0].received <= received + 40); // its own probes
	town_run(&t, 2000);
	assert_talking();
	struct phone_call_info both;
	assert_int_equal(phone_call_info(alice->phone, second, &both), 0);
}

static bool misdirect(struct town *town, struct town_packet *p)
{
	if (town_relay_at(town, &p->source) != NULL &&
		net_address_equal(&p->destination.address, &bob->outside) &&
		(p->data[0] == NATIVE_FIRST_ADDRESS ||
			(p->data[0] == NATIVE_FIRST_CONTROL && p->data[2] == NATIVE_INVITE)))
		p->destination = place(carol);
	return true;
}

static void a_relay_calls_somebody_else(void **state)
{
	(void)state;
	begin(9, NULL, false, true);
	carol->answers = bob->answers = true;
	t.look = misdirect;
	call(alice, bob);
	town_run(&t, 5000);
	assert_null(town_find(carol, 0, PHONE_INCOMING));
	assert_null(town_find(bob, 0, PHONE_INCOMING));
	assert_null(town_find(alice, 0, PHONE_RINGING));
	assert_int_equal(talks(carol), 0);
	assert_int_equal(t.direct_packets, 0);
	t.look = NULL;
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 10000));
}

static unsigned lies;

// Where the relay says that we are: somewhere else each time.
static bool lie(struct town *town, struct town_packet *p)
{
	struct stun_message m;
	uint8_t out[256];
	struct net_endpoint victim = {.port = 4000};

	count(town, p);
	if (town_relay_at(town, &p->source) == NULL)
		return true;
	victim.address = town_v4(203, 0, 113, 1 + lies++ % 20);
	if (p->data[0] <= 3 && stun_parse(p->data, p->size, &m) == 0) {
		struct stun_builder b = stun_begin(
			out, sizeof(out), STUN_BINDING, STUN_SUCCESS, stun_transaction(&m));
		stun_add_xor_address(&b, STUN_XOR_MAPPED_ADDRESS, &victim);
		p->size = stun_finish(&b);
		memcpy(p->data, out, p->size);
	}
	struct native_alive alive;
	if (p->data[0] == NATIVE_FIRST_CONTROL && p->data[2] == NATIVE_ALIVE &&
		native_alive_parse(p->data, p->size, &alive) == 0) {
		alive.observed = victim;
		p->size = native_alive_build(out, sizeof(out), &alive);
		memcpy(p->data, out, p->size);
	}
	return true;
}

static void a_relay_lies_about_where_we_are(void **state)
{
	(void)state;
	static struct count c;
	begin(10, &cone, false, true);
	lies = 0;
	c = (struct count){.from = NULL};
	talk();
	t.look = lie;
	t.look_context = &c;
	const unsigned seconds = 180;
	town_run(&t, seconds * 1000);
	assert_talking();
	assert_true(lies > 0);
	// From both ends together.
	for (unsigned i = 0; i < c.host_count; i++)
		assert_true(
			c.by_host[i] <= 2 * (AGENT_CHECKS_PER_HOST + 1 +
						    seconds * 1000 / AGENT_CHECKS_HOST_REFILL_MS));
	assert_true(
		c.others <= 2 * (AGENT_CHECKS_BURST + seconds * 1000 / AGENT_CHECKS_REFILL_MS + 1));
	// When it stops to lie its word is good again.
	t.look = NULL;
	town_run(&t, 60000);
	nat_rebind(alice->nat);
	nat_rebind(bob->nat);
	alice->longest_gap = bob->longest_gap = 0;
	town_run(&t, 60000);
	assert_talking();
	assert_true(info(alice).paths >> PHONE_DIRECT != 0);
}

// Where we were is not kept as where we are, however often we move.
static void old_places_are_forgotten(void **state)
{
	(void)state;
	begin(11, &cone, false, true);
	talk();
	for (unsigned i = 0; i < 8; i++) {
		nat_rebind(alice->nat);
		nat_rebind(bob->nat);
		town_run(&t, 45000);
		assert_talking();
		struct agent_candidate list[AGENT_LOCAL_MAX];
		uint32_t generation;
		size_t size = agent_local(talk_of(alice)->agent, list, &generation);
		struct endpoint_transport seen = alice->phone->relays[0].observed;
		bool told = false;
		unsigned reflexive = 0;
		for (size_t k = 0; k < size; k++) {
			reflexive += list[k].type == AGENT_SERVER_REFLEXIVE;
			told = told || transport_same(&list[k].transport, &seen);
		}
		assert_true(told);
		assert_in_range(reflexive, 1, 2);
		assert_true(info(alice).paths >> PHONE_DIRECT != 0);
	}
}

// A card may name any host as its relay. A host that does not answer is asked a few times.
static void silent_relays_of_a_card(void **state)
{
	(void)state;
	begin(12, NULL, false, true);
	struct phone_contact contact;
	static struct count c;
	bob->answers = true;
	town_contact(bob, &contact);
	contact.relays[0].address_count = 4;
	for (unsigned i = 1; i < 4; i++) {
		contact.relays[0].addresses[i] = contact.relays[0].addresses[0];
		contact.relays[0].addresses[i].address[3] = (uint8_t)(100 + i);
	}
	// The core is the one alice has for her own relay; for another she would make one.
	phone_withdraw(alice->phone, town_time(&t));
	town_run(&t, 3000);
	phone_free(alice->phone);
	alice->phone = NULL;
	t.users[0].config.relay_count = 0;
	alice = town_user_make(&t, 0, NULL, 0);
	c = (struct count){.from = alice};
	t.look = count;
	t.look_context = &c;
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_ANSWERED, 5000));
	town_talk(alice);
	town_talk(bob);
	town_run(&t, 150 * 1000);
	assert_talking();
	assert_int_equal(c.host_count, 3);
	for (unsigned i = 0; i < c.host_count; i++)
		assert_in_range(c.by_host[i], 1, 26); // from two sockets
}

static bool keep_from_alice(struct town *town, struct town_packet *p)
{
	return town_relay_at(town, &p->source) == NULL ||
	       !net_address_equal(&p->destination.address, &alice->outside);
}

// The relay that is being left, or that a lying card names with another key, has the same address
// as the one that is wanted.
static void two_cores_at_one_relay(void **state)
{
	(void)state;
	begin(13, NULL, false, true);
	phone_free(alice->phone);
	alice->phone = NULL;
	alice = town_user_make(&t, 0, NULL, 0);
	talk();
	alice->talks = bob->talks = false;
	assert_int_equal(phone_hangup(alice->phone, alice->call, town_time(&t)), 0);
	while (talks(alice) > 0)
		assert_true(town_step(&t, t.now_ms + 2000));
	t.look = keep_from_alice; // that it has left is not heard
	town_run(&t, 100);
	t.look = NULL;
	alice->event_count = 0;
	call(alice, bob);
	assert_non_null(town_wait(&t, alice, 0, PHONE_RINGING, 350));
	assert_int_equal(phone_hangup(alice->phone, alice->call, town_time(&t)), 0);
	town_run(&t, 5000);
	// A card with a wrong key, and one with the right one, at once.
	struct phone_contact contact;
	town_contact(bob, &contact);
	contact.relays[0].has_key = true;
	memset(contact.relays[0].key, 7, sizeof(contact.relays[0].key));
	alice->event_count = bob->event_count = 0;
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	memcpy(contact.relays[0].key, t.relays[0].relay.public_key, 32);
	assert_int_equal(phone_call(alice->phone, &contact, &alice->call, town_time(&t)), 0);
	assert_non_null(town_wait(&t, alice, 0, PHONE_RINGING, 1000));
	struct town_event *event = town_wait(&t, alice, 0, PHONE_ENDED, 1000);
	assert_non_null(event);
	assert_int_equal(event->event.ended.why, PHONE_END_RELAY);
	assert_true(event->event.call != alice->call);
	town_run(&t, 2000);
	unsigned rang = 0;
	for (unsigned i = 0; i < bob->event_count; i++)
		rang += bob->events[i].event.type == PHONE_INCOMING;
	assert_int_equal(rang, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_teardown(name, end)
		TEST(an_answer_of_another_form),
		TEST(a_relay_ends_all_legs),
		TEST(a_relay_swaps_handles),
		TEST(a_relay_calls_somebody_else),
		TEST(a_relay_lies_about_where_we_are),
		TEST(old_places_are_forgotten),
		TEST(silent_relays_of_a_card),
		TEST(two_cores_at_one_relay),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
