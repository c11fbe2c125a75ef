// SPDX-License-Identifier: BSD-3-Clause
// endpoint/relaymap among those who lie: cards and relays that claim others' names, keys and
// addresses, that would have somebody else's network scanned, and answers of nobody who was asked.
#include "tests/unit/fixtures/relaymap_world.h"

#include <errno.h>

#define OWN   IPV4(11, 0, 0, 1)
#define OTHER IPV4(11, 0, 0, 2)
#define THIRD IPV4(11, 0, 0, 3)

static struct played *own_that_tells(const struct told *told, unsigned count)
{
	struct played *own = play(OWN, 50);
	own->told = told;
	own->told_count = count;
	assert_true(add(RELAYMAP_OWN, OWN, 1) > 0);
	return own;
}

static void ask_again(void)
{
	pass(RELAYMAP_LIST_MS + RELAYMAP_ROUND_MS * 2);
}

// ---- keys, names, addresses of others ----

static void other_keys_are_shown_and_not_taken(void **state)
{
	(void)state;
	static const struct told told[] = {
		{"own", "", 9, 0, 0, 0},
		{"other", "", 8, OTHER, 1, 0},
		{"third", "", 3, THIRD, 1, 0},
	};
	play(OTHER, 50);
	add(RELAYMAP_CARD, OTHER, 2);
	own_that_tells(told, 3);
	pass(2000);
	const struct relaymap_entry *own = entry_at(OWN);
	assert_true(own->other_key && !own->key_told);
	assert_int_equal(own->relay.key[0], 1);
	assert_int_equal(own->claimed_key[0], 9);
	assert_string_equal(own->relay.name, ""); // who shows another key is not who it says
	const struct relaymap_entry *other = entry_at(OTHER);
	assert_true(other->other_key);
	assert_int_equal(other->relay.key[0], 2);
	assert_int_equal(other->claimed_key[0], 8);
	assert_int_equal(other->told_at, ENDPOINT_NEVER);
	assert_false(entry_at(THIRD)->other_key);
	assert_int_equal(count(RELAYMAP_COUNTER_refused_key), 2);
}

static void names_are_for_one(void **state)
{
	(void)state;
	static const struct told told[] = {
		{"own", "", 1, 0, 0, 0},
		{"own", "", 5, OTHER, 1, 0},
	};
	own_that_tells(told, 2);
	pass(2000);
	assert_null(entry_at(OTHER));
	assert_string_equal(entry_at(OWN)->relay.name, "own");
	assert_int_equal(entry_at(OWN)->claimed_key[0], 5);
	assert_int_equal(count(RELAYMAP_COUNTER_refused_name), 1);
}

// A relay tells where another one is that a card has named: the card stays right.
static void given_addresses_stay(void **state)
{
	(void)state;
	static const struct told told[] = {
		{"own", "", 1, 0, 0, 0},
		{"other", "x", 2, THIRD, 1, 0},
	};
	play(OTHER, 50);
	add(RELAYMAP_CARD, OTHER, 2);
	own_that_tells(told, 2);
	pass(2000);
	assert_null(entry_at(THIRD));
	assert_string_equal(entry_at(OTHER)->relay.region, "x");
	assert_int_equal(entry_at(OTHER)->source, RELAYMAP_CARD);
}

// What was told once moves only by the word of who told it, while others name it as well.
static void told_addresses_have_an_owner(void **state)
{
	(void)state;
	static const struct told first[] = {{"a", "", 1, 0, 0, 0}, {"x", "", 7, THIRD, 1, 0}};
	static const struct told second[] = {
		{"b", "", 2, 0, 0, 0}, {"x", "", 7, IPV4(11, 0, 0, 9), 1, 0}};
	own_that_tells(first, 2);
	pass(2000);
	struct played *other = play(OTHER, 50);
	other->told = second;
	other->told_count = 2;
	add(RELAYMAP_OWN, OTHER, 2);
	pass(2000);
	assert_non_null(entry_at(THIRD));
	assert_null(entry_at(IPV4(11, 0, 0, 9)));
	// Its word alone: the relay has moved.
	world.relays[0].told_count = 1;
	ask_again();
	ask_again();
	assert_null(entry_at(THIRD));
	assert_non_null(entry_at(IPV4(11, 0, 0, 9)));
}

// The configuration has the last word, whoever came first.
static void configuration_stands_above_cards(void **state)
{
	(void)state;
	int64_t card = add(RELAYMAP_CARD, OTHER, 2);
	assert_true(card > 0);
	assert_int_equal(add(RELAYMAP_CARD, OTHER, 3), -EEXIST);
	assert_int_equal(add(RELAYMAP_OWN, OTHER, 4), card);
	assert_int_equal(entry_at(OTHER)->relay.key[0], 4);
	assert_int_equal(entry_at(OTHER)->claimed_key[0], 2);
	assert_int_equal(entry_at(OTHER)->source, RELAYMAP_OWN);
	assert_int_equal(add(RELAYMAP_CARD, OTHER, 2), -EEXIST);
	assert_int_equal(add(RELAYMAP_CARD, OTHER, 0), card);
	assert_int_equal(entry_at(OTHER)->relay.key[0], 4);
	assert_int_equal(list_count, 1);
}

// ---- other people's networks ----

static void special_ranges_want_a_relay_of_ours(void **state)
{
	(void)state;
	static const struct told told[] = {
		{"own", "", 1, 0, 0, 0},
		{"a", "", 2, IPV4(192, 168, 0, 1), 1, 0},
		{"b", "", 3, IPV4(127, 0, 0, 1), 1, 0},
		{"c", "", 4, IPV4(169, 254, 169, 254), 1, 0},
		{"d", "", 5, IPV4(224, 0, 0, 1), 1, 0},
		{"e", "", 6, IPV4(10, 0, 0, 1), 1, 0},
	};
	own_that_tells(told, 6);
	pass(2000);
	assert_int_equal(relaymap_list(world.map, list), 1);
	assert_int_equal(world.nowhere, 0);
	assert_int_equal(count(RELAYMAP_COUNTER_refused_address), 5);
	assert_int_equal(add(RELAYMAP_CARD, IPV4(10, 0, 0, 3), 7), -EADDRNOTAVAIL);
	// A company's own network.
	assert_true(add(RELAYMAP_OWN, IPV4(10, 7, 7, 7), 0) > 0);
	assert_true(add(RELAYMAP_CARD, IPV4(10, 0, 0, 3), 7) > 0);
	assert_int_equal(add(RELAYMAP_CARD, IPV4(192, 168, 0, 3), 8), -EADDRNOTAVAIL);
	ask_again();
	assert_non_null(entry_at(IPV4(10, 0, 0, 1)));
	assert_null(entry_at(IPV4(192, 168, 0, 1)));
}

static void one_port_of_a_host(void **state)
{
	(void)state;
	static struct told told[20] = {{"own", "", 1, 0, 0, 0}};
	static char names[20][8];
	for (unsigned i = 1; i < 20; i++) {
		snprintf(names[i], sizeof(names[i]), "r%u", i);
		told[i] =
			(struct told){names[i], "", (uint8_t)(i + 1), THIRD, 1, (uint16_t)(20 + i)};
	}
	own_that_tells(told, 20);
	pass(2000);
	assert_int_equal(relaymap_list(world.map, list), 2);
	assert_int_equal(entry_at(THIRD)->relay.addresses[0].port, 21);
}

// Other addresses in each list, where nobody is: what all of them get is bounded, however long it
// lasts.
static void nobody_is_scanned(void **state)
{
	(void)state;
	static struct told told[NATIVE_RELAYS_MAX] = {{"own", "", 1, 0, 0, 0}};
	static char names[NATIVE_RELAYS_MAX][8];
	struct played *own = own_that_tells(told, NATIVE_RELAYS_MAX);
	uint64_t began = world.now;
	for (unsigned round = 0; round < 60; round++) {
		for (unsigned i = 1; i < NATIVE_RELAYS_MAX; i++) {
			snprintf(names[i], sizeof(names[i]), "r%u-%u", round, i);
			told[i] = (struct told){
				names[i], "", (uint8_t)(i + 1), IPV4(20, round, i, 1), 4, 0};
		}
		ask_again();
		uint64_t minutes = (world.now - began) / RELAYMAP_STRANGER_MS;
		assert_true(world.nowhere <= RELAYMAP_STRANGERS + minutes);
		assert_int_equal(world.nowhere, count(RELAYMAP_COUNTER_requests_strangers));
		assert_true(relaymap_list(world.map, list) <= RELAYMAP_TOLD_MAX + 1);
	}
	assert_true(world.nowhere > RELAYMAP_STRANGERS);
	assert_true(own->requests > 60);
	assert_true(entry_at(OWN)->chosen);
}

// One address that is nobody's gets a few requests, and ever fewer.
static void silence_is_respected(void **state)
{
	(void)state;
	static const struct told told[] = {{"own", "", 1, 0, 0, 0}, {"x", "", 2, THIRD, 1, 0}};
	own_that_tells(told, 2);
	pass(RELAYMAP_ROUND_MS);
	assert_true(world.nowhere <= 6);
	pass(23 * 60 * 60 * 1000);
	assert_true(world.nowhere <= 3 * 10);
}

// ---- room ----

static void better_words_find_room(void **state)
{
	(void)state;
	static struct told told[NATIVE_RELAYS_MAX] = {{"own", "", 1, 0, 0, 0}};
	static char names[NATIVE_RELAYS_MAX][8];
	for (unsigned i = 1; i < NATIVE_RELAYS_MAX; i++) {
		snprintf(names[i], sizeof(names[i]), "r%u", i);
		told[i] = (struct told){names[i], "", (uint8_t)(i + 1), IPV4(20, 0, i, 1), 1, 0};
	}
	own_that_tells(told, NATIVE_RELAYS_MAX);
	pass(5000);
	assert_int_equal(relaymap_list(world.map, list), RELAYMAP_TOLD_MAX + 1);
	assert_int_equal(
		count(RELAYMAP_COUNTER_refused_full), NATIVE_RELAYS_MAX - 1 - RELAYMAP_TOLD_MAX);
	for (unsigned i = 1; i < RELAYMAP_RELAYS_MAX; i++)
		assert_true(add(RELAYMAP_CARD, IPV4(30, 0, i, 1), (uint8_t)(100 + i)) > 0);
	assert_int_equal(relaymap_list(world.map, list), RELAYMAP_RELAYS_MAX);
	assert_int_equal(add(RELAYMAP_CARD, IPV4(30, 1, 0, 1), 99), -ENOSPC);
	assert_non_null(entry_at(OWN));
}

static void what_is_no_relay(void **state)
{
	(void)state;
	struct relaymap_relay relay = {.address_count = 0};
	assert_int_equal(relaymap_add(world.map, RELAYMAP_OWN, &relay, world.now), -EINVAL);
	relay.address_count = 1;
	assert_int_equal(relaymap_add(world.map, RELAYMAP_OWN, &relay, world.now), -EINVAL);
	relay.addresses[0] = place_of(OTHER, 0);
	assert_int_equal(relaymap_add(world.map, RELAYMAP_OWN, &relay, world.now), -EINVAL);
	relay.addresses[0].port = 1;
	assert_int_equal(relaymap_add(world.map, RELAYMAP_TOLD, &relay, world.now), -EINVAL);
	relay.address_count = ENDPOINT_RELAYS_MAX + 1;
	assert_int_equal(relaymap_add(world.map, RELAYMAP_OWN, &relay, world.now), -EINVAL);
	assert_int_equal(relaymap_list(world.map, list), 0);
}

// ---- answers ----

static bool receive(const struct datagram *d, const struct endpoint_transport *source)
{
	return relaymap_receive(world.map, source, d->data, d->size, world.now);
}

static void answers_of_others(void **state)
{
	(void)state;
	static const struct told told[] = {{"own", "", 1, 0, 0, 0}};
	own_that_tells(told, 1);
	relaymap_tick(world.map, world.now);
	assert_int_equal(world.flying, 1);
	struct datagram answer = world.flight[0];
	const struct endpoint_transport elsewhere = place_of(OTHER, 3478);
	assert_true(receive(&answer, &elsewhere));
	assert_int_equal(count(RELAYMAP_COUNTER_ignored_source), 1);
	assert_false(entry_at(OWN)->answers);
	pass(50);
	assert_true(entry_at(OWN)->answers);
	// The same once more, and another one's.
	assert_false(receive(&answer, &answer.source));
	answer.data[12] ^= 1;
	assert_false(receive(&answer, &answer.source));
	assert_int_equal(count(RELAYMAP_COUNTER_ignored_transaction), 2);
	for (size_t size = 0; size < answer.size; size++) {
		answer.size = size;
		assert_false(receive(&answer, &answer.source));
	}
	assert_int_equal(count(RELAYMAP_COUNTER_answers), 1);
	pass(2000);
	assert_string_equal(entry_at(OWN)->relay.name, "own");
}

// A list that says there is more and never tells it.
static void endless_lists_end(void **state)
{
	(void)state;
	static const struct told told[] = {{"own", "", 1, 0, 0, 0}, {"", "", 2, THIRD, 1, 0}};
	struct played *own = own_that_tells(told, 2); // the second cannot be written
	pass(60 * 1000);
	assert_true(own->lists <= 6); // a cookie, one part, and four for nothing
	assert_int_equal(relaymap_list(world.map, list), 1);
	assert_true(entry_at(OWN)->chosen);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)
	const struct CMUnitTest tests[] = {
		TEST(other_keys_are_shown_and_not_taken),
		TEST(names_are_for_one),
		TEST(given_addresses_stay),
		TEST(told_addresses_have_an_owner),
		TEST(configuration_stands_above_cards),
		TEST(special_ranges_want_a_relay_of_ours),
		TEST(one_port_of_a_host),
		TEST(nobody_is_scanned),
		TEST(silence_is_respected),
		TEST(better_words_find_room),
		TEST(what_is_no_relay),
		TEST(answers_of_others),
		TEST(endless_lists_end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
