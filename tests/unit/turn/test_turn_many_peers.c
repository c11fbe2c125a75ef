// SPDX-License-Identifier: BSD-3-Clause
// A CreatePermission with more peers than one install holds.
#include "tests/unit/fixtures/turn_desk.h"

static struct desk *open_with_allocation(void)
{
	struct desk *desk = desk_open("[turn]\nauth = open\n");
	desk_have_allocation(desk);
	desk->installed = 0;
	return desk;
}

static struct net_endpoint player(unsigned number)
{
	return (struct net_endpoint){.address = net_address_v4((const uint8_t[4]){
					     8, 8, (uint8_t)(number >> 8), (uint8_t)number})};
}

static void name_peers(struct desk *desk, unsigned count)
{
	desk_request(desk, STUN_CREATE_PERMISSION);
	for (unsigned i = 0; i < count; i++) {
		const struct net_endpoint peer = player(i);
		stun_add_xor_address(&desk->builder, STUN_XOR_PEER_ADDRESS, &peer);
	}
}

// Returns how many replies the answer to an install draws.
static unsigned answer(struct desk *desk, unsigned install, int result)
{
	const unsigned before = desk->replies;
	turn_core_answer(desk->core, desk->installs[install].id, result, desk->now_ms);
	return desk->replies - before;
}

static void each_peer_is_installed_before_the_reply(void **state)
{
	(void)state;
	struct desk *desk = open_with_allocation();
	unsigned seen = 0;
	name_peers(desk, 1000);
	assert_int_equal(desk_send(desk), 0);
	assert_int_equal(desk_repeat(desk), 0);
	assert_int_equal(desk->installed, 32);
	for (unsigned i = 0; i < 32; i++) {
		const struct api_permissions_install *install = (void *)desk->installs[i].payload;
		for (unsigned k = 0; k < install->count; k++) {
			const struct net_endpoint peer = player(seen++);
			assert_true(net_address_equal(&install->peers[k], &peer.address));
		}
		assert_int_equal(answer(desk, i, 0), i == 31);
	}
	assert_int_equal(seen, 1000);
	assert_int_equal(desk_error(desk), 0);
	assert_int_equal(desk_usage(desk).in_flight, 0);
	desk_close(desk);
}

static void any_failed_install_fails_the_request(void **state)
{
	(void)state;
	for (unsigned failed = 0; failed < 3; failed++) {
		struct desk *desk = open_with_allocation();
		name_peers(desk, 65);
		assert_int_equal(desk_send(desk), 0);
		for (unsigned i = 3; i-- > 0;)
			assert_int_equal(answer(desk, i, i == failed ? -E2BIG : 0), i == 0);
		assert_int_equal(desk_error(desk), 508);
		assert_int_equal(turn_core_recent(desk->core, TURN_COUNTER_too_many_peers), 1);
		desk_close(desk);
	}
}

static void a_refused_request_installs_nothing(void **state)
{
	(void)state;
	struct desk *desk = open_with_allocation();
	const struct net_endpoint forbidden = desk_endpoint("10.0.0.1", 1);
	name_peers(desk, 100);
	stun_add_xor_address(&desk->builder, STUN_XOR_PEER_ADDRESS, &forbidden);
	desk_refuse(desk, 403);
	name_peers(desk, API_PEERS_MAX + 1);
	desk_refuse(desk, 508);
	assert_int_equal(turn_core_recent(desk->core, TURN_COUNTER_too_many_peers), 1);
	desk_close(desk);
}

static void a_request_that_was_given_up_keeps_its_slot_until_the_last_answer(void **state)
{
	(void)state;
	struct desk *desk = open_with_allocation();
	name_peers(desk, 33);
	assert_int_equal(desk_send(desk), 0);
	desk->now_ms += TURN_IN_FLIGHT_TIMEOUT_MS;
	turn_core_tick(desk->core, desk->now_ms);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(desk_usage(desk).in_flight, 1);
		assert_int_equal(answer(desk, i, 0), 0);
	}
	assert_int_equal(desk_usage(desk).in_flight, 0);
	desk_close(desk);
}

static void large_requests_leave_room_for_small_ones(void **state)
{
	(void)state;
	struct desk *desk = open_with_allocation();
	for (unsigned i = 0; i < 40; i++) {
		name_peers(desk, API_PEERS_MAX);
		assert_int_equal(desk_send(desk), 0);
	}
	assert_int_equal(desk_usage(desk).in_flight, TURN_PARTS_MAX / 31);
	name_peers(desk, 1);
	desk_succeed(desk);
	desk_close(desk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_peer_is_installed_before_the_reply),
		cmocka_unit_test(any_failed_install_fails_the_request),
		cmocka_unit_test(a_refused_request_installs_nothing),
		cmocka_unit_test(a_request_that_was_given_up_keeps_its_slot_until_the_last_answer),
		cmocka_unit_test(large_requests_leave_room_for_small_ones),
	};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
