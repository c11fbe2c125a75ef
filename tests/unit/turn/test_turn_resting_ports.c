// SPDX-License-Identifier: BSD-3-Clause
// A relayed port rests after its allocation, while others are free.
#include "tests/unit/fixtures/turn_desk.h"

#define OPEN(ports) "relay-ports = " ports "\n[turn]\nauth = open\n"

enum { FIRST = 50000, PORTS = 1000, CALLS = 200 };

// Returns the port's place in the range. The allocation ends at once unless it `stays`.
static unsigned call(struct desk *desk, bool stays)
{
	desk->client.port++;
	desk->context = (struct api_allocation_context){0};
	desk_have_allocation(desk);
	if (!stays)
		turn_core_expired(desk->core, desk->context.allocation_id);
	return desk->context.relayed[0].port - (unsigned)FIRST;
}

static void pass_time(struct desk *desk, uint64_t ms)
{
	const uint64_t end = desk->now_ms + ms;
	while (desk->now_ms < end) {
		const uint64_t next = desk->now_ms + turn_core_tick(desk->core, desk->now_ms);
		desk->now_ms = next < end ? next : end;
	}
	turn_core_tick(desk->core, desk->now_ms);
}

// Makes calls that stay. Returns how many of them got a port of `ended`.
static unsigned reuses(struct desk *desk, const bool ended[static PORTS], unsigned calls)
{
	unsigned count = 0;
	while (calls-- > 0)
		count += ended[call(desk, true)];
	desk_check(desk);
	return count;
}

static struct desk *after_calls(bool ended[static PORTS])
{
	struct desk *desk = desk_open(OPEN("50000-50999"));
	for (unsigned i = 0; i < CALLS; i++)
		ended[call(desk, false)] = true;
	return desk;
}

static void a_port_rests_for_two_minutes(void **state)
{
	(void)state;
	bool ended[PORTS] = {};
	struct desk *desk = after_calls(ended);
	pass_time(desk, 119000);
	assert_int_equal(reuses(desk, ended, CALLS), 0);
	pass_time(desk, 31000);
	assert_in_range(reuses(desk, ended, CALLS), 20, 80);
	desk_close(desk);
}

static void resting_ports_come_last_and_the_oldest_first_in_random_order(void **state)
{
	(void)state;
	struct desk *desk = desk_open(OPEN("50000-50999"));
	unsigned order[CALLS], in_order = 0;
	bool ended[PORTS] = {}, older[PORTS] = {};
	for (unsigned i = 0; i < CALLS; i++) {
		order[i] = call(desk, false);
		ended[order[i]] = true;
		older[order[i]] = i < CALLS / 2;
	}
	assert_int_equal(desk_usage(desk).ports_free, PORTS);
	assert_int_equal(reuses(desk, ended, PORTS - CALLS), 0);
	for (unsigned i = 0; i < CALLS / 2; i++) {
		const unsigned port = call(desk, true);
		assert_true(older[port]);
		in_order += port == order[i];
	}
	assert_in_range(in_order, 0, 10);
	assert_int_equal(reuses(desk, ended, CALLS / 2), CALLS / 2);
	assert_int_equal(desk_usage(desk).ports_free, 0);
	desk_close(desk);
}

static void a_rest_outlasts_a_new_range(void **state)
{
	(void)state;
	bool ended[PORTS] = {};
	struct desk *desk = after_calls(ended);
	desk_reconfigure(desk, OPEN("50001-50900"));
	assert_int_equal(reuses(desk, ended, 600), 0);
	desk_close(desk);
}

static void the_ports_of_a_lost_dataplane_rest(void **state)
{
	(void)state;
	struct desk *desk = desk_open(OPEN("50000-50999"));
	bool ended[PORTS] = {};
	for (unsigned i = 0; i < CALLS; i++)
		ended[call(desk, true)] = true;
	desk_connect(desk);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	assert_int_equal(reuses(desk, ended, PORTS - CALLS), 0);
	desk_close(desk);
}

// The snapshot of a restarted dataplane takes ports that have just begun to rest.
static void a_rest_counts_from_the_last_allocation(void **state)
{
	(void)state;
	const struct net_address address = desk_address("198.51.100.1");
	struct relay_pool pool;
	uint16_t port;
	assert_int_equal(relay_pool_init(&pool, &address, FIRST, FIRST), 0);
	for (unsigned round = 0; round < 2; round++) {
		assert_true(relay_pool_change(&pool, FIRST, RELAY_PORT_FREE, RELAY_PORT_ALLOCATED));
		relay_pool_give_back(&pool, FIRST);
		relay_pool_step(&pool);
	}
	assert_int_equal(relay_pool_take(&pool, false, 0, &port), -ENOSPC);
	relay_pool_step(&pool);
	relay_pool_step(&pool);
	assert_int_equal(relay_pool_take(&pool, false, 0, &port), 0);
	relay_pool_free(&pool);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_port_rests_for_two_minutes),
		cmocka_unit_test(resting_ports_come_last_and_the_oldest_first_in_random_order),
		cmocka_unit_test(a_rest_outlasts_a_new_range),
		cmocka_unit_test(the_ports_of_a_lost_dataplane_rest),
		cmocka_unit_test(a_rest_counts_from_the_last_allocation),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
