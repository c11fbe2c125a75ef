// SPDX-License-Identifier: BSD-3-Clause
// A client makes relays send a box to and fro, so that one datagram costs them many. How many
// relays may follow is sealed into each layer, and no relay sends a box back. Circuits are in
// test_onion.
#include "tests/unit/fixtures/onion_boxes.h"

static uint64_t passed_on(void)
{
	uint64_t sum = 0;
	for (unsigned i = 0; i < RELAYS; i++)
		sum += box_count(i, ONION_COUNTER_boxes_passed_on);
	return sum;
}

static void round_and_round(void **state)
{
	uint8_t box[BOX_SIZE];
	struct box_relay relays[BOX_HOPS_MAX + 1];
	(void)state;
	for (unsigned i = 0; i < BOX_HOPS_MAX; i++)
		box_relay_of(i % 3, 0, &relays[i]);
	box_make(relays, BOX_HOPS_MAX, BOX_HOPS_MAX - 1, "on", box);
	box_send(0, box);
	box_settle();
	assert_int_equal(passed_on(), BOX_HOPS_MAX - 1);
	// The attacker knows what every relay will be told. It can leave out the last one's word
	// that nobody follows, but not change that word.
	box_make(relays, 3, 2, "on", box);
	box[2] = BOX_HOPS_MAX - 1;
	box_send(0, box);
	box_settle();
	assert_int_equal(passed_on(), BOX_HOPS_MAX - 1);
	assert_int_equal(box_count(0, ONION_COUNTER_boxes_not_opened), 1);
}

static void back_and_forth(void **state)
{
	uint8_t box[BOX_SIZE];
	struct box_relay relays[3];
	(void)state;
	for (unsigned i = 0; i < 3; i++)
		box_relay_of(i % 2, 0, &relays[i]);
	box_make(relays, 3, 2, "on", box);
	box_send(0, box);
	box_settle();
	assert_int_equal(box_count(1, ONION_COUNTER_boxes_hops), 1);
	// To itself.
	box_make(relays + 1, 1, 0, "on", box);
	relays[0] = relays[1];
	box_make(relays, 2, 1, "on", box);
	box_send(1, box);
	box_settle();
	assert_int_equal(box_count(1, ONION_COUNTER_boxes_hops), 2);
	assert_int_equal(passed_on(), 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)
	const struct CMUnitTest tests[] = {TEST(round_and_round), TEST(back_and_forth)};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
