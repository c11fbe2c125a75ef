// SPDX-License-Identifier: BSD-3-Clause
// Covered calls on a virtual clock: from the ringing until after the end, the wires carry the same
// datagrams at the same times, whatever the users do.
#include "endpoint/paths/slot.h"
#include "endpoint/phone/slots.h"
#include "tests/unit/fixtures/phone_pair.h"

enum { BY_HANDLE = 6, ON_WIRE = 8 + 26 + SLOT_SIZE };
enum role { OLD, FOLLOWS, ASKS };

static struct {
	unsigned told[2], slots;
	uint64_t trace; // a hash of times, sizes and sources
} seen;

static void on_told(void *context, bool covered)
{
	(void)context;
	seen.told[covered]++;
}

static bool look(struct town *town, struct town_packet *packet)
{
	seen.slots += packet->data[0] == BY_HANDLE && packet->size == ON_WIRE;
	seen.trace += town->now_ms * packet->size * packet->source.port;
	return true;
}

// Returns true if a phone still has slots at the end.
static bool pass(unsigned ms)
{
	bool any = false;

	for (unsigned i = 0; i < ms / PHONE_SLOT_MS; i++) {
		any = phone_slots_send(alice->phone, town_time(&t));
		any = phone_slots_send(bob->phone, town_time(&t)) || any;
		town_run(&t, PHONE_SLOT_MS);
	}
	return any;
}

static struct town_user *make(unsigned number, enum role role, unsigned relays)
{
	t.users[number].config.relay_only = role == ASKS;
	struct town_user *user = town_user_make(&t, number, &cone, relays);
	if (role != OLD)
		phone_slots_enable(user->phone,
			&(struct phone_slots_config){.asks = role == ASKS, .told = on_told});
	return user;
}

static void ring(uint64_t seed, enum role caller, enum role callee, unsigned relays)
{
	memset(&seen, 0, sizeof(seen));
	town_begin(&t, seed);
	alice = make(0, caller, relays);
	bob = make(1, callee, relays);
	phone_listen(bob->phone, town_time(&t));
	town_run(&t, 2000);
	call(alice, bob);
	pass(2000);
	t.look = look;
}

// Takes 10.8 s. Returns how many of 800 frames were heard.
static unsigned talk_and_hang_up(void)
{
	unsigned heard = 0;

	assert_int_equal(phone_answer(bob->phone, bob->call, town_time(&t)), 0);
	pass(1000);
	town_talk(alice);
	town_talk(bob);
	assert_int_equal(phone_report_loss(bob->phone, bob->call, 7, town_time(&t)), 0);
	pass(9000);
	alice->talks = bob->talks = false;
	assert_int_equal(phone_hangup(alice->phone, alice->call, town_time(&t)), 0);
	(void)phone_withdraw(alice->phone, town_time(&t));
	pass(800);
	assert_non_null(town_find(alice, 0, PHONE_LOSS));
	assert_non_null(town_find(bob, 0, PHONE_ENDED));
	for (unsigned i = 0; i < 400; i++)
		heard += (unsigned)((alice->heard[i] > 0) + (bob->heard[i] > 0));
	return heard;
}

static void a_talk_looks_like_ringing(void **state)
{
	static const enum role roles[][2] = {{ASKS, FOLLOWS}, {FOLLOWS, ASKS}, {ASKS, ASKS}};
	unsigned long_tails = 0;

	for (unsigned i = 0; i < 6; i++) {
		const unsigned relays = 1 + i / 3;
		ring(i + 1, roles[i % 3][0], roles[i % 3][1], relays);
		pass(10800);
		const uint64_t ringing = seen.trace;
		end(state);
		ring(i + 1, roles[i % 3][0], roles[i % 3][1], relays);
		assert_int_equal(talk_and_hang_up(), 800);
		assert_int_equal(seen.slots, 4 * relays * 10800 / PHONE_SLOT_MS);
		assert_int_equal(seen.trace, ringing);
		assert_int_equal(seen.told[true], 2);
		assert_int_equal(seen.told[false], 0);
		long_tails += pass(6000);
		assert_false(pass(PHONE_SLOTS_TAIL_MS - 6000));
		end(state);
	}
	assert_in_range(long_tails, 1, 5);
}

static void words_survive_loss(void **state)
{
	(void)state;
	ring(1, ASKS, FOLLOWS, 1);
	t.loss = 10;
	assert_in_range(talk_and_hang_up(), 560, 799);
	assert_true(phone_slots_cut(alice->phone, town_time(&t)));
	pass(100);
	assert_false(phone_slots_send(alice->phone, town_time(&t)));
}

static void a_peer_without_slots_is_reported_and_heard(void **state)
{
	(void)state;
	ring(1, ASKS, OLD, 1);
	assert_int_equal(seen.told[false], 1);
	assert_int_equal(talk_and_hang_up(), 800);
	assert_int_equal(seen.slots + seen.told[true], 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_talk_looks_like_ringing),
		cmocka_unit_test_teardown(words_survive_loss, end),
		cmocka_unit_test_teardown(a_peer_without_slots_is_reported_and_heard, end),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
