// SPDX-License-Identifier: BSD-3-Clause
// endpoint/relaymap as it should go: relays are measured and sorted, the nearest is chosen and
// kept, silence and other networks are noticed, and our relays tell of others.
#include "tests/unit/fixtures/relaymap_world.h"
#include "endpoint/relaymap/private.h"

#include <errno.h>

#define A IPV4(11, 0, 0, 1)
#define B IPV4(11, 0, 0, 2)
#define C IPV4(11, 0, 0, 3)

// ---- measuring ----

static void nearest_is_chosen(void **state)
{
	(void)state;
	play(A, 80);
	play(B, 20);
	play(C, 50);
	for (uint32_t place = A; place <= C; place++)
		assert_true(add(RELAYMAP_OWN, place, 0) > 0);
	assert_int_equal(chosen_place(), 0);
	pass(1000);
	assert_int_equal(chosen_place(), B);
	assert_int_equal(entry_at(B)->rtt_ms, 20);
	assert_int_equal(list_count, 3);
	const uint32_t order[] = {20, 50, 80};
	for (size_t i = 0; i < 3; i++) {
		assert_true(list[i].answers);
		assert_int_equal(list[i].rtt_ms, order[i]);
	}
	assert_int_equal(world.event_count, 1);
	assert_int_equal(world.events[0].type, RELAYMAP_CHOSEN);
}

static void shortest_of_the_last_counts(void **state)
{
	(void)state;
	struct played *a = play(A, 90);
	add(RELAYMAP_OWN, A, 0);
	pass(50);
	a->rtt_ms = 40;
	pass(100);
	a->rtt_ms = 70;
	pass(1000);
	assert_int_equal(entry_at(A)->rtt_ms, 40);
	// The next measurement takes the place of this one.
	pass(RELAYMAP_ROUND_MS * 9 / 8);
	assert_int_equal(entry_at(A)->rtt_ms, 70);
	assert_int_equal(a->requests, 6);
}

static void who_is_silent_comes_last(void **state)
{
	(void)state;
	play(A, 10)->silent = true;
	play(B, 200);
	add(RELAYMAP_OWN, A, 0);
	add(RELAYMAP_OWN, B, 0);
	pass(2000);
	assert_int_equal(chosen_place(), B);
	assert_false(entry_at(A)->answers);
	assert_int_equal(entry_at(A)->answered_at, ENDPOINT_NEVER);
	assert_ptr_equal(entry_at(A), &list[1]);
	assert_int_not_equal(world.settled_at, 0);
}

static void fastest_address_of_a_relay(void **state)
{
	(void)state;
	play(A, 60);
	play(B, 30);
	struct relaymap_relay relay = {.address_count = 3};
	relay.addresses[0] = place_of(A, 3478);
	relay.addresses[1] = (struct endpoint_transport){.family = 6, .address = {0x20}, .port = 1};
	relay.addresses[2] = place_of(B, 3478);
	assert_true(relaymap_add(world.map, RELAYMAP_OWN, &relay, world.now) > 0);
	pass(1500);
	assert_int_equal(relaymap_counter(world.map, RELAYMAP_COUNTER_requests), 7);
	assert_int_equal(entry_at(A)->fastest, 2);
	assert_int_equal(entry_at(A)->rtt_ms, 30);
	assert_int_equal(list_count, 1);
}

// ---- keeping the choice ----

static void a_choice_is_kept(void **state)
{
	(void)state;
	struct played *a = play(A, 60), *b = play(B, 100);
	add(RELAYMAP_OWN, A, 0);
	add(RELAYMAP_OWN, B, 0);
	pass(1000);
	assert_int_equal(chosen_place(), A);
	static const struct {
		uint32_t a, b;
		bool change;
	} turns[] = {
		{60, 41, false}, // faster by 19 ms, not by a third
		{60, 40, true},
		{27, 40, false}, // 13 ms, not a third
		{20, 29, false}, // a third, but not 10 ms
		{20, 30, true},
		{12, 3, false},
		{12, 2, true},
	};
	uint32_t chosen = A;
	for (size_t i = 0; i < sizeof(turns) / sizeof(turns[0]); i++) {
		a->rtt_ms = turns[i].a;
		b->rtt_ms = turns[i].b;
		relaymap_measure(world.map, world.now);
		pass(2000);
		if (turns[i].change)
			chosen = chosen == A ? B : A;
		assert_int_equal(chosen_place(), chosen);
	}
}

static void silence_of_8_s(void **state)
{
	(void)state;
	struct played *a = play(A, 20);
	play(B, 100);
	add(RELAYMAP_OWN, A, 0);
	add(RELAYMAP_OWN, B, 0);
	pass(1000);
	a->silent = true;
	// No question came since.
	pass(1000);
	relaymap_measure(world.map, world.now);
	pass(RELAYMAP_SILENT_MS - 1);
	assert_int_equal(chosen_place(), A);
	pass(1);
	assert_int_equal(chosen_place(), B);
	assert_false(entry_at(A)->answers);
	// Back, and again the faster one.
	a->silent = false;
	pass(RELAYMAP_ROUND_MS * 9 / 8 + 1000);
	assert_int_equal(chosen_place(), A);
}

static void shorter_silence_is_none(void **state)
{
	(void)state;
	struct played *a = play(A, 20);
	play(B, 100);
	add(RELAYMAP_OWN, A, 0);
	add(RELAYMAP_OWN, B, 0);
	pass(1000);
	a->silent = true;
	relaymap_measure(world.map, world.now);
	pass(7000);
	a->silent = false;
	pass(10000);
	assert_int_equal(chosen_place(), A);
	assert_int_equal(world.event_count, 3); // the choice, and twice that all are known
}

// The network is down: no other is any better, and what comes back first is found soon.
static void all_silent(void **state)
{
	(void)state;
	struct played *a = play(A, 20), *b = play(B, 100);
	add(RELAYMAP_OWN, A, 0);
	add(RELAYMAP_OWN, B, 0);
	pass(1000);
	a->silent = b->silent = true;
	relaymap_measure(world.map, world.now);
	pass(60 * 1000);
	assert_int_equal(chosen_place(), A);
	assert_false(entry_at(A)->answers);
	b->silent = false;
	pass(50 * 1000);
	assert_int_equal(chosen_place(), B);
}

static void other_network(void **state)
{
	(void)state;
	struct played *a = play(A, 20), *b = play(B, 60);
	add(RELAYMAP_OWN, A, 0);
	add(RELAYMAP_OWN, B, 0);
	pass(1000);
	a->rtt_ms = 90;
	b->rtt_ms = 30;
	relaymap_network_changed(world.map, world.now);
	assert_false(entry_at(A)->answers);
	assert_int_equal(chosen_place(), A);
	pass(1000);
	assert_int_equal(chosen_place(), B);
	// Where the choice cannot be reached it is given its 8 s.
	b->silent = true;
	relaymap_network_changed(world.map, world.now);
	pass(RELAYMAP_SILENT_MS - 1);
	assert_int_equal(chosen_place(), B);
	pass(1);
	assert_int_equal(chosen_place(), A);
}

// Forgets a relay, until somebody names it again. -ENOENT.
static int relaymap_remove(struct relaymap *map, uint32_t id, uint64_t now)
{
	map_enter(map, now);
	struct map_relay *relay = map_find(map, id);
	if (relay != NULL)
		map_forget(map, relay);
	map_leave(map);
	return relay != NULL ? 0 : -ENOENT;
}

static void forgotten(void **state)
{
	(void)state;
	play(A, 20);
	play(B, 60);
	int64_t a = add(RELAYMAP_OWN, A, 0), b = add(RELAYMAP_OWN, B, 0);
	pass(1000);
	assert_int_equal(relaymap_remove(world.map, (uint32_t)a, world.now), 0);
	assert_int_equal(relaymap_remove(world.map, (uint32_t)a, world.now), -ENOENT);
	assert_int_equal(chosen_place(), B);
	assert_int_equal(relaymap_remove(world.map, (uint32_t)b, world.now), 0);
	assert_int_equal(chosen_place(), 0);
	assert_int_equal(world.chosen, 0);
	assert_int_equal(relaymap_list(world.map, list), 0);
}

// ---- what relays tell ----

static const struct told three[] = {
	{"fra-1", "eu", 1, 0, 0, 0},
	{"ams-1", "eu", 2, IPV4(11, 0, 0, 2), 1, 0},
	{"nyc-1", "us", 3, IPV4(11, 0, 0, 3), 1, 0},
};

static void others_are_found_and_chosen(void **state)
{
	(void)state;
	struct played *a = play(A, 80);
	play(B, 20);
	play(C, 300);
	a->told = three;
	a->told_count = 3;
	add(RELAYMAP_OWN, A, 0);
	pass(1500);
	assert_int_equal(chosen_place(), B);
	const struct relaymap_entry *own = entry_at(A), *other = entry_at(B);
	assert_int_equal(list_count, 3);
	assert_string_equal(own->relay.name, "fra-1");
	assert_string_equal(own->relay.region, "eu");
	assert_true(own->relay.has_key && own->key_told);
	assert_int_equal(own->relay.key[7], 1);
	assert_int_equal(own->told_at, ENDPOINT_NEVER);
	assert_int_equal(other->source, RELAYMAP_TOLD);
	assert_string_equal(other->relay.name, "ams-1");
	assert_int_equal(other->relay.key[7], 2);
	assert_true(other->told_at > 1000000 && other->told_at < world.now);
	// A cookie and one part.
	assert_int_equal(a->lists, 2);
	assert_int_equal(count(RELAYMAP_COUNTER_listed), 1);
	// All of it within what somebody waits who looks on.
	assert_true(world.settled_at > 1000000 && world.settled_at < 1000000 + 1000);
	assert_int_equal(world.events[world.event_count - 1].type, RELAYMAP_SETTLED);
}

static void long_lists(void **state)
{
	(void)state;
	static struct told many[41];
	static char names[41][16];
	for (unsigned i = 0; i < 41; i++) {
		snprintf(names[i], sizeof(names[i]), "relay-%u", i);
		many[i] = (struct told){
			names[i], "", (uint8_t)(i + 1), i ? IPV4(12, 0, i, 1) : 0, i > 0, 0};
	}
	struct played *a = play(A, 30);
	a->told = many;
	a->told_count = 41;
	add(RELAYMAP_OWN, A, 0);
	pass(5000);
	assert_int_equal(relaymap_list(world.map, list), 41);
	assert_int_equal(a->lists, 3); // a cookie and two parts
}

// A relay that is not named any more goes at once, one whose relay is silent after a day.
static void what_is_told_ends(void **state)
{
	(void)state;
	struct played *a = play(A, 80);
	a->told = three;
	a->told_count = 3;
	add(RELAYMAP_OWN, A, 0);
	pass(1500);
	assert_non_null(entry_at(C));
	a->told_count = 2;
	pass(RELAYMAP_LIST_MS + RELAYMAP_ROUND_MS * 2);
	assert_null(entry_at(C));
	assert_non_null(entry_at(B));
	a->silent = true;
	pass(RELAYMAP_TOLD_MS - 2 * RELAYMAP_LIST_MS);
	assert_non_null(entry_at(B));
	pass(2 * RELAYMAP_LIST_MS);
	assert_null(entry_at(B));
	assert_non_null(entry_at(A));
}

static void who_leaves_takes_its_words_along(void **state)
{
	(void)state;
	struct played *a = play(A, 80);
	a->told = three;
	a->told_count = 3;
	int64_t id = add(RELAYMAP_OWN, A, 0);
	add(RELAYMAP_CARD, C, 3);
	pass(1500);
	assert_non_null(entry_at(B));
	assert_int_equal(relaymap_remove(world.map, (uint32_t)id, world.now), 0);
	assert_null(entry_at(B));
	assert_non_null(entry_at(C));
}

static void relays_without_lists(void **state)
{
	(void)state;
	struct played *a = play(A, 30);
	add(RELAYMAP_OWN, A, 0);
	pass(60 * 1000);
	assert_int_equal(chosen_place(), A);
	assert_int_equal(a->lists, 4);
	assert_true(world.settled_at < 1000000 + 1500);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)
	const struct CMUnitTest tests[] = {
		TEST(nearest_is_chosen),
		TEST(shortest_of_the_last_counts),
		TEST(who_is_silent_comes_last),
		TEST(fastest_address_of_a_relay),
		TEST(a_choice_is_kept),
		TEST(silence_of_8_s),
		TEST(shorter_silence_is_none),
		TEST(all_silent),
		TEST(other_network),
		TEST(forgotten),
		TEST(others_are_found_and_chosen),
		TEST(long_lists),
		TEST(what_is_told_ends),
		TEST(who_leaves_takes_its_words_along),
		TEST(relays_without_lists),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
