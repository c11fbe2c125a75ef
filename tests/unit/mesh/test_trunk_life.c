// SPDX-License-Identifier: BSD-3-Clause
// Trunks on the main lcore, and what happens to them by itself: PING, new keys, a far relay that
// moves, the end.
// wrap: install_addresses
// wrap: pipeline_send
// wrap: pipeline_trunk_send
// wrap: dataplane_now_ms
// wrap: dataplane_now_tsc
// wrap: next_hops_mark
// wrap: rte_get_tsc_hz

#include "tests/unit/fixtures/trunk_bench.h"

static void who_was_asked_asks_until_it_hears(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, 0);
	const struct api_trunk_name name = install(&set);
	pass_time(100);
	assert_int_equal(said, 1);
	pass_time(2000);
	assert_int_equal(said, 3);
	hear(&name, set.receive_index);
	pass_time(14000);
	assert_int_equal(said, 3);
	// Silence: a PING each second, and after five of them the end.
	pass_time(5500);
	assert_int_equal(said, 8);
	assert_silent();
	pass_time(1000);
	assert_event(&name, API_TRUNK_ENDED);
	assert_int_equal(trunks()->live, 0);
	pass_time(5000);
	assert_int_equal(said, 8);
}

static void who_began_sends_when_it_has_heard(void **state)
{
	(void)state;
	struct api_trunk_set set = keys(0, API_TRUNK_WAIT);
	const struct api_trunk_name name = install(&set);
	struct trunk_line *line = trunks_line(trunks(), 0, name.slot);
	pass_time(5000);
	assert_null(line->key);
	assert_int_equal(said, 0);
	hear(&name, set.receive_index);
	pass_time(100);
	assert_non_null(line->key);
	assert_int_equal(said, 1);
	assert_event(&name, API_TRUNK_UP);
	// New keys: the old ones send until the far relay uses the new ones.
	set = keys(1, API_TRUNK_WAIT);
	set.slot = name.slot;
	set.generation = name.generation;
	install(&set);
	assert_int_equal(line->index, 200);
	hear(&name, set.receive_index);
	pass_time(100);
	assert_int_equal(line->index, 201);
	assert_event(&name, API_TRUNK_UP);
	// One that never answers.
	struct api_trunk_set other = keys(2, API_TRUNK_WAIT);
	other.relay_id[0] = 7;
	const struct api_trunk_name failed = install(&other);
	pass_time(14000);
	assert_silent();
	hear(&name, set.receive_index);
	pass_time(1500);
	assert_event(&failed, API_TRUNK_ENDED);
	assert_int_equal(trunks()->live, 1);
}

static void a_pong_tells_the_round_trip(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, API_TRUNK_PEER);
	const struct api_trunk_name name = install(&set);
	pass_time(100);
	const struct trunk_event pong = told_of(&name, TRUNK_EVENT_PONG, set.remote, ping_said());
	now_ms += 20;
	hear(&name, set.receive_index);
	trunk_told(&bench->dataplane, &pong);
	struct api_trunk trunk;
	struct bench_reader reader = {.connection = control};
	struct api_frame frame;
	assert_int_equal(bench_request(control, 3, API_TRUNKS, NULL, 0), 0);
	assert_int_equal(bench_next(&reader, &frame), 1);
	assert_int_equal(frame.size, sizeof(trunk));
	memcpy(&trunk, frame.payload, sizeof(trunk));
	assert_int_equal(bench_next(&reader, &frame), 1);
	assert_int_equal(frame.header.length, 0);
	assert_int_equal(trunk.slot, name.slot);
	assert_memory_equal(trunk.relay_id, set.relay_id, 16);
	assert_int_equal(trunk.instance, 99);
	assert_in_range(trunk.round_trip_us, 19000, 21000);
	assert_int_equal(trunk.pings, 1);
	assert_int_equal(trunk.lost, 0);
	assert_in_range(trunk.left_ms, 3590000, 3600000);
	assert_in_range(trunk.silent_ms, 0, 5);
}

static void a_ping_is_answered_with_the_place_it_came_from(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, 0);
	const struct api_trunk_name name = install(&set);
	const struct trunk_event ping = {.slot = name.slot,
		.generation = name.generation,
		.kind = TRUNK_EVENT_PING,
		.remote = place(77, 7777),
		.time = 0x1234,
		.transaction = "abcdefg"};
	struct trunk_pong pong;
	trunk_told(&bench->dataplane, &ping);
	bench_work(10);
	assert_int_equal(said_head.length, TRUNK_PING_SIZE);
	assert_int_equal(said_head.remote.address.family, NET_UNSPECIFIED);
	assert_int_equal(trunk_pong_parse(said_message, said_head.length, &pong), 0);
	assert_int_equal(pong.time, 0x1234);
	assert_memory_equal(pong.transaction, "abcdefg", 8);
	assert_memory_equal(&pong.observed, &ping.remote, sizeof(ping.remote));
}

static void the_first_ping_is_answered_as_well(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, API_TRUNK_WAIT);
	const struct api_trunk_name name = install(&set);
	const struct trunk_event ping = told_of(&name, TRUNK_EVENT_PING, set.remote, 5);
	trunks_receive(trunks(), set.receive_index)->heard = true;
	trunk_told(&bench->dataplane, &ping);
	bench_work(10);
	assert_int_equal(said, 2); // a PING of its own, and the PONG
	assert_int_equal(said_without_key, 0);
	pass_time(100);
	assert_event(&name, API_TRUNK_UP);
}

// Only an answer to the PING that went there, from there, moves the trunk.
static void a_far_relay_moves(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, 0);
	const struct api_trunk_name name = install(&set);
	const struct trunk *trunk = &trunks()->trunks[name.slot];
	struct net_endpoint there = place(9, 40000), elsewhere = place(66, 40000);
	pass_time(100);
	hear(&name, set.receive_index);
	struct trunk_event event = told_of(&name, TRUNK_EVENT_PLACE, there, 0);
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_memory_equal(&said_head.remote, &there, sizeof(there));
	event = told_of(&name, TRUNK_EVENT_PONG, elsewhere, ping_said());
	trunk_told(&bench->dataplane, &event);
	event.remote = there;
	event.time ^= 2;
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_memory_equal(&trunk->remote, &set.remote, sizeof(there));
	event.time ^= 2;
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_memory_equal(&trunk->remote, &there, sizeof(there));
	assert_int_equal(trunks_line(trunks(), 1, name.slot)->remote_port, 40000);
	// One of our own is none.
	const unsigned before = said;
	pass_time(1000);
	event = told_of(&name, TRUNK_EVENT_PLACE, place(1, 3478), 0);
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_int_equal(said, before);
}

// A far relay behind a NAT: its trunk goes inside that of a relay which both reach.
static void a_trunk_goes_by_way_of_another(void **state)
{
	(void)state;
	struct api_trunk_set set = keys(0, 0), behind = keys(1, 0);
	const struct api_trunk_name carrier = install(&set);
	struct api_trunk_place into = {.slot = carrier.slot, .generation = carrier.generation};
	behind.relay_id[0] = 8;
	behind.remote = (struct net_endpoint){.address.family = NET_TRUNK};
	behind.server = place(7, 3478);
	memcpy(behind.remote.address.bytes, &into, sizeof(into));
	assert_int_equal(refused(&behind), -EINVAL);
	behind.server = place(1, 3478);
	behind.remote.address.bytes[4] ^= 1;
	assert_int_equal(refused(&behind), -ENOENT);
	behind.remote.address.bytes[4] ^= 1;
	const struct api_trunk_name carried = install(&behind);
	const struct trunk *trunk = &trunks()->trunks[carried.slot];
	assert_int_equal(trunks_line(trunks(), 0, carried.slot)->room, 1232 - 52);
	// No third one in that.
	struct api_trunk_set third = keys(2, 0);
	into = (struct api_trunk_place){.slot = carried.slot, .generation = carried.generation};
	third.relay_id[0] = 7;
	third.remote = behind.remote;
	memcpy(third.remote.address.bytes, &into, sizeof(into));
	assert_int_equal(refused(&third), -ENOENT);
	// It is told apart.
	struct bench_reader reader = {.connection = control};
	struct api_trunk item;
	struct api_frame frame;
	assert_int_equal(bench_request(control, ++last_id, API_TRUNKS, NULL, 0), 0);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(bench_next(&reader, &frame), 1);
		memcpy(&item, frame.payload, sizeof(item));
		assert_int_equal(item.flags, item.slot == carried.slot ? API_TRUNK_CARRIED : 0);
	}
	assert_int_equal(bench_next(&reader, &frame), 1);
	// A PING is answered on its own way.
	const struct net_endpoint there = place(66, 7000);
	hear(&carried, behind.receive_index);
	struct trunk_event event = told_of(&carried, TRUNK_EVENT_PING, there, 7);
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_memory_equal(&said_head.remote, &there, sizeof(there));
	event.carried = true;
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_int_equal(said_head.remote.address.family, NET_UNSPECIFIED);
	// A frame comes straight from the far relay. An answer from there moves the trunk.
	event = told_of(&carried, TRUNK_EVENT_PLACE, there, 0);
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_memory_equal(&said_head.remote, &there, sizeof(there));
	event = told_of(&carried, TRUNK_EVENT_PONG, there, ping_said());
	trunk_told(&bench->dataplane, &event);
	bench_work(10);
	assert_memory_equal(&trunk->remote, &there, sizeof(there));
	assert_int_equal(trunks_line(trunks(), 0, carried.slot)->room, 1232);
}

// Silence of a trunk that goes by way of another one, with a call in it.
static void a_call_by_way_of_another_is_looked_after(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, 0);
	struct api_trunk_set behind = keys(1, 0);
	const struct api_trunk_name carrier = install(&set);
	const struct api_trunk_place into = {
		.slot = carrier.slot, .generation = carrier.generation};
	behind.relay_id[0] = 8;
	behind.remote = (struct net_endpoint){.address.family = NET_TRUNK};
	behind.server = place(1, 3478);
	memcpy(behind.remote.address.bytes, &into, sizeof(into));
	const struct api_trunk_name carried = install(&behind);
	uint64_t *paired_ms = &bench->dataplane.trunk.care[carried.slot].paired_ms;
	hear(&carrier, set.receive_index);
	hear(&carried, behind.receive_index);
	pass_time(100);
	const unsigned before = said;
	const uint64_t since_ms = now_ms;
	unsigned told_ms = 0;
	while (trunks()->trunks[carried.slot].live) {
		const uint8_t *data;
		uint32_t length;
		*paired_ms = now_ms;
		hear(&carrier, set.receive_index);
		pass_time(100);
		if (told_ms != 0 || !connection_output(control, &data, &length))
			continue;
		told_ms = (unsigned)(now_ms - since_ms);
		assert_event(&carried, API_TRUNK_SILENT);
		assert_int_equal(said - before, 3); // and goes on asking
	}
	assert_in_range(told_ms, 1500, 2500);
	assert_in_range(now_ms - since_ms, 19500, 21500);
	assert_event(&carried, API_TRUNK_ENDED);
}

static void ways_to_relays_are_named(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, 0);
	const struct api_trunk_name name = install(&set);
	struct api_relay_set way = {
		.relay_id = "behind", .slot = name.slot, .generation = name.generation, .hops = 1};
	struct relay_way found;
	assert_int_equal(ask(API_RELAY_SET, &way, sizeof(way)).header.length, 0);
	assert_true(relay_ways_find(&trunks()->ways, way.relay_id, &found));
	assert_int_equal(found.slot, name.slot);
	assert_int_equal(found.hops, 1);
	way.hops = 3;
	assert_int_equal(ask(API_RELAY_SET, &way, sizeof(way)).header.length, -EINVAL);
	way.hops = 2;
	way.generation++;
	assert_int_equal(ask(API_RELAY_SET, &way, sizeof(way)).header.length, -ENOENT);
	way.slot = API_TRUNK_NEW;
	for (unsigned again = 0; again < 2; again++)
		assert_int_equal(ask(API_RELAY_SET, &way, sizeof(way)).header.length, 0);
	assert_false(relay_ways_find(&trunks()->ways, way.relay_id, &found));
	// There is an end of them.
	way = (struct api_relay_set){.slot = name.slot, .generation = name.generation, .hops = 1};
	for (uint32_t i = 1; i <= RELAY_WAYS_MAX + 1; i++) {
		memcpy(way.relay_id, &i, sizeof(i));
		struct relay_way one = {
			.slot = name.slot, .generation = name.generation, .hops = 1};
		memcpy(one.id, way.relay_id, sizeof(one.id));
		assert_int_equal(
			relay_ways_set(&trunks()->ways, &one), i <= RELAY_WAYS_MAX ? 0 : -ENOSPC);
	}
	assert_int_equal(ask(API_RELAY_SET, &way, sizeof(way)).header.length, -ENOSPC);
}

// Short PINGs are answered, long ones are not: the path has become smaller.
static void the_room_shrinks(void **state)
{
	(void)state;
	const struct api_trunk_set set = keys(0, 0);
	const struct api_trunk_name name = install(&set);
	unsigned longs = 0;
	for (unsigned i = 0; i < 20 && trunks()->trunks[name.slot].room == 1232; i++) {
		const unsigned before = said;
		while (said == before)
			pass_time(100);
		longs += said_head.length == 1232;
		if (said_head.length != TRUNK_PING_SIZE)
			continue;
		hear(&name, set.receive_index);
		const struct trunk_event pong =
			told_of(&name, TRUNK_EVENT_PONG, set.remote, ping_said());
		trunk_told(&bench->dataplane, &pong);
	}
	assert_int_equal(longs, 3);
	assert_int_equal(trunks()->trunks[name.slot].room, 1200);
	assert_int_equal(trunks_line(trunks(), 0, name.slot)->room, 1200);
}

static void new_keys_do_not_narrow_a_trunk(void **state)
{
	(void)state;
	const struct api_trunk_set first = keys(0, 0);
	const struct api_trunk_name name = install(&first);
	for (unsigned i = 1; i <= 2; i++) {
		struct api_trunk_set next = keys(i, 0);
		next.slot = name.slot;
		next.generation = name.generation;
		next.room = i == 1 ? 1200 : 1232;
		trunks()->trunks[name.slot].room = i == 1 ? 1232 : 1200;
		install(&next);
		assert_int_equal(trunks()->trunks[name.slot].room, 1232);
		assert_int_equal(trunks_line(trunks(), 0, name.slot)->room, 1232);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TRUNK_TEST(who_was_asked_asks_until_it_hears),
		TRUNK_TEST(who_began_sends_when_it_has_heard),
		TRUNK_TEST(a_pong_tells_the_round_trip),
		TRUNK_TEST(a_ping_is_answered_with_the_place_it_came_from),
		TRUNK_TEST(the_first_ping_is_answered_as_well),
		TRUNK_TEST(a_far_relay_moves),
		TRUNK_TEST(a_trunk_goes_by_way_of_another),
		TRUNK_TEST(a_call_by_way_of_another_is_looked_after),
		TRUNK_TEST(ways_to_relays_are_named),
		TRUNK_TEST(the_room_shrinks),
		TRUNK_TEST(new_keys_do_not_narrow_a_trunk),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
