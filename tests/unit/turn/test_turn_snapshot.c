// SPDX-License-Identifier: BSD-3-Clause
// What the core believes of live allocations, compared with what the dataplane has: after a lost
// event, while allocations come and go, and over a connection that was lost.
#include "tests/unit/fixtures/turn_desk.h"

#define TURN "relay-ports = 50000-50009\n[turn]\nauth = open\nprefix-quota = 3\n"

static struct turn_usage usage(const struct desk *desk)
{
	struct turn_usage out;
	turn_core_usage(desk->core, &out);
	return out;
}

static void assert_live(const struct desk *desk, unsigned count)
{
	assert_int_equal(usage(desk).allocations, count);
	assert_int_equal(usage(desk).ports_total - usage(desk).ports_free, count);
}

// Another client's allocation; what a snapshot would tell of it.
static struct api_snapshot_item allocation(struct desk *desk)
{
	desk->client.port++;
	desk_have_allocation(desk);
	struct api_snapshot_item item = desk_snapshot(&desk->context);
	desk->context = (struct api_allocation_context){0};
	return item;
}

static void tell(struct desk *desk, const struct api_snapshot_item *item)
{
	turn_core_snapshot_item(desk->core, item);
}

// A lost event: nobody is refused meanwhile, and what ended unheard is given back.
static void test_lost_event_refuses_nobody(void **state)
{
	(void)state;
	struct desk *desk = desk_open(TURN);
	struct api_snapshot_item kept = allocation(desk), lost = allocation(desk);
	turn_core_snapshot_begin(desk->core);
	assert_live(desk, 2);
	struct api_snapshot_item fresh = allocation(desk);
	tell(desk, &kept);
	desk_allocate(desk);
	desk_refuse(desk, 486); // quotas hold, too
	turn_core_snapshot_end(desk->core, desk->now_ms);
	assert_live(desk, 2);
	allocation(desk);
	turn_core_expired(desk->core, lost.allocation_id);
	turn_core_expired(desk->core, fresh.allocation_id);
	assert_live(desk, 2);
	desk_close(desk);
}

// The install is on its way: the worker may have told its allocations before it came.
static void test_allocation_in_flight_is_kept(void **state)
{
	(void)state;
	struct desk *desk = desk_open(TURN);
	desk_allocate(desk);
	assert_int_equal(desk_send(desk), 0);
	for (unsigned i = 0; i < 2; i++) {
		turn_core_snapshot_begin(desk->core);
		turn_core_snapshot_end(desk->core, desk->now_ms);
		assert_live(desk, 1);
	}
	assert_int_equal(desk_answer(desk, 0), 1);
	assert_int_equal(desk_error(desk), 0);
	turn_core_snapshot_begin(desk->core);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	assert_live(desk, 0);
	desk_close(desk);
}

// Main takes the worker's answers before its events, so the end may come first.
static void test_end_during_a_snapshot_is_not_counted(void **state)
{
	(void)state;
	struct desk *desk = desk_open(TURN);
	struct api_snapshot_item ends = allocation(desk), stays = allocation(desk);
	desk_restart(desk);
	turn_core_expired(desk->core, ends.allocation_id);
	tell(desk, &ends);
	tell(desk, &stays);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	assert_live(desk, 1);
	desk_close(desk);
}

static void connect_to(struct desk *desk, uint64_t instance)
{
	struct api_hello_answer hello = {
		.version = API_VERSION, .workers = 1, .instance = instance};
	memcpy(hello.tag_key, desk_tag_key, sizeof(hello.tag_key));
	turn_core_connected(desk->core, &hello);
}

// The same dataplane by another connection has the same allocations; another one has none.
static void test_connection_to_the_same_dataplane(void **state)
{
	(void)state;
	struct desk *desk = desk_open(TURN);
	connect_to(desk, 77);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	struct api_snapshot_item item = allocation(desk);
	connect_to(desk, 77);
	assert_live(desk, 1);
	allocation(desk);
	tell(desk, &item);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	assert_live(desk, 2);
	connect_to(desk, 78);
	assert_live(desk, 0);
	desk_allocate(desk);
	assert_int_equal(desk_send(desk), 0);
	assert_int_equal(turn_core_counter(desk->core, TURN_COUNTER_allocate_delayed), 1);
	desk_close(desk);
}

// A reservation lives 30 s; a snapshot does not bring it back.
static void test_reservation_is_not_renewed(void **state)
{
	(void)state;
	static const uint8_t reserve = 0x80;
	struct desk *desk = desk_open(TURN);
	stun_add(desk_allocate(desk), STUN_EVEN_PORT, &reserve, 1);
	desk_succeed(desk);
	desk_adopt(desk);
	struct api_snapshot_item item = desk_snapshot(&desk->context);
	assert_int_equal(usage(desk).reservations, 1);
	desk->now_ms += RESERVATION_LIFETIME_MS + 1;
	turn_core_tick(desk->core, desk->now_ms);
	assert_int_equal(usage(desk).reservations, 0);
	turn_core_snapshot_begin(desk->core);
	tell(desk, &item);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	assert_int_equal(usage(desk).reservations, 0);
	assert_live(desk, 1);
	desk_close(desk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lost_event_refuses_nobody),
		cmocka_unit_test(test_allocation_in_flight_is_kept),
		cmocka_unit_test(test_end_during_a_snapshot_is_not_counted),
		cmocka_unit_test(test_connection_to_the_same_dataplane),
		cmocka_unit_test(test_reservation_is_not_renewed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
