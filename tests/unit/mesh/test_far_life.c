// SPDX-License-Identifier: BSD-3-Clause
// Calls to clients of other relays on the main lcore: what the control plane asks for, and how they
// end, with their trunk or by themselves.
// wrap: pipeline_send
// wrap: pipeline_trunk_send
// wrap: install_addresses
// wrap: next_hops_mark

#include "tests/unit/fixtures/far_bench.h"

// ---- requests ----

static void one_end_may_lie_in_a_live_trunk(void **state)
{
	(void)state;
	const struct api_trunk_name none = {0, 1, 0};
	struct api_handles_install in = call_of(1, &none, NULL);
	assert_int_equal(refused(&in), -EOPNOTSUPP);
	serve_trunks();
	assert_int_equal(refused(&in), -ENOENT);
	const struct api_trunk_name trunk = trunk_to(9), other = trunk_to(8);
	const struct api_handles_install good = call_of(1, &trunk, NULL);
	in = good;
	in.end[0] = in.end[1];
	assert_int_equal(refused(&in), -EINVAL);
	in = good;
	in.end[1].client.port = 1;
	assert_int_equal(refused(&in), -EINVAL);
	in = good;
	in.end[1].server = place(1, 3478);
	assert_int_equal(refused(&in), -EINVAL);
	in = good;
	in.end[1].key[15] = 1;
	assert_int_equal(refused(&in), -EINVAL);
	in = good;
	in.end[1].client.address.bytes[15] = 1; // neither a handle nor none
	assert_int_equal(refused(&in), -EINVAL);
	in = good;
	in.end[1].client.address.bytes[0] = 4; // no such slot
	assert_int_equal(refused(&in), -ENOENT);
	const struct api_handles_installed pair = install(&good);
	assert_int_equal(pair.again, 0);
	// Once more, also when the far handle is known by now; not by another trunk.
	in = call_of(1, &trunk, &far_handle);
	struct api_handles_installed again = install(&in);
	assert_int_equal(again.again, 1);
	assert_int_equal(again.index[1], pair.index[1]);
	again = install(&good);
	assert_int_equal(again.index[1], pair.index[1]);
	in = call_of(1, &trunk, &(struct native_handle){7, 7});
	assert_int_equal(refused(&in), -EEXIST);
	in = call_of(1, &other, NULL);
	assert_int_equal(refused(&in), -EEXIST);
	struct api_handles_join join_in = join_of(&pair, &trunk);
	assert_int_equal(join(&join_in), 0);
	join_in.far_handle[7]++;
	assert_int_equal(join(&join_in), -EALREADY);
}

static void the_far_handle_may_come_later(void **state)
{
	(void)state;
	serve_trunks();
	const struct api_trunk_name trunk = trunk_to(9), other = trunk_to(8);
	const struct api_handles_install in = call_of(1, &trunk, NULL);
	const struct api_handles_installed pair = install(&in);
	const struct api_handles_join good = join_of(&pair, &trunk);
	struct api_handles_join bad = good;
	memset(bad.far_handle, 0, sizeof(bad.far_handle));
	assert_int_equal(join(&bad), -EINVAL);
	bad = good;
	bad.handle[0] = 5;
	assert_int_equal(join(&bad), -EINVAL);
	// The client's end, another life, another trunk, a trunk that is none.
	bad = good;
	bad.handle[7] ^= 1;
	assert_int_equal(join(&bad), -ENOENT);
	bad = good;
	bad.handle[2] ^= 1;
	assert_int_equal(join(&bad), -ENOENT);
	bad = good;
	bad.handle[4] = 0xFF;
	assert_int_equal(join(&bad), -ENOENT);
	for (unsigned i = 0; i < 3; i++)
		assert_said(i, &trunk, NATIVE_CLOSED_PEER_SILENT);
	bad = good;
	bad.slot = other.slot;
	bad.generation = other.generation;
	assert_int_equal(join(&bad), -ENOENT);
	assert_said(3, &other, NATIVE_CLOSED_PEER_SILENT);
	bad.slot = 0xFFFFFF;
	assert_int_equal(join(&bad), -ENOENT);
	assert_int_equal(said_count, 4);
	assert_int_equal(join(&good), 0);
	assert_int_equal(join(&good), 0);
	assert_int_equal(said_count, 4);
}

// The callee has closed before the caller's relay could say what it calls the call.
static void who_joins_too_late_is_told_why(void **state)
{
	(void)state;
	serve_trunks();
	const struct api_trunk_name trunk = trunk_to(9);
	const struct api_handles_install in = call_of(1, &trunk, NULL);
	const struct api_handles_installed pair = install(&in);
	struct handles_ended ended;
	const struct native_handle client = {pair.generation[0], pair.index[0]};
	assert_int_equal(handles_close(bench->dataplane.handles, client,
				 ticks_of(dataplane_now_tsc()), &ended),
		HANDLE_HERE);
	const struct api_handles_join join_in = join_of(&pair, &trunk);
	assert_int_equal(join(&join_in), -ENOENT);
	assert_said(0, &trunk, NATIVE_CLOSED_BY_PEER);
	// And should that be lost, the far relay's next packet finds out.
	struct api_trunk_place there;
	uint8_t reason;
	assert_true(handles_far_closed(bench->dataplane.handles,
		(struct native_handle){pair.generation[1], pair.index[1]},
		handles_far_word(trunk.slot, trunk.generation), ticks_of(dataplane_now_tsc()),
		&there, &reason));
	assert_memory_equal(there.far_handle, join_in.far_handle, 8);
	assert_int_equal(reason, NATIVE_CLOSED_BY_PEER);
}

// ---- the end ----

static void calls_end_with_their_trunk(void **state)
{
	(void)state;
	serve_trunks();
	const struct api_trunk_name trunk = trunk_to(9), other = trunk_to(8);
	for (uint8_t id = 0; id < 6; id++) {
		const struct api_handles_install in =
			call_of(id, id == 4 ? &other : &trunk, &far_handle);
		install(&in);
	}
	assert_int_equal(ask(API_TRUNK_END, &trunk, sizeof(trunk)).header.length, 0);
	// Its slot is used again before main has come to the old calls.
	const struct api_trunk_name next = trunk_to(7);
	assert_int_equal(next.slot, trunk.slot);
	assert_int_not_equal(next.generation, trunk.generation);
	const struct api_handles_install in = call_of(6, &next, &far_handle);
	install(&in);
	turns();
	assert_int_equal(told_count, 5);
	for (unsigned id = 0; id < 6; id++)
		if (id != 4)
			assert_told(id, NATIVE_CLOSED_PEER_SILENT);
	assert_int_equal(said_count, 0);
	assert_int_equal(bench->dataplane.handles->used, 2);
	assert_int_equal(bench->dataplane.native.counters[NATIVE_handles_trunk_ended], 10);
}

static void calls_outlive_keys_and_not_another_instance(void **state)
{
	(void)state;
	serve_trunks();
	const struct api_trunk_name trunk = trunk_to(9);
	const struct api_handles_install in = call_of(1, &trunk, &far_handle);
	install(&in);
	struct api_trunk_set set = keys(9, 2);
	set.slot = trunk.slot;
	set.generation = trunk.generation;
	set_keys(&set);
	const struct api_trunk_move move = {trunk, place(1, 3478), place(77, 7777)};
	assert_int_equal(ask(API_TRUNK_MOVE, &move, sizeof(move)).header.length, 0);
	turns();
	assert_int_equal(told_count, 0);
	set = keys(9, 3);
	set.slot = trunk.slot;
	set.generation = trunk.generation;
	set.instance = 100;
	set_keys(&set);
	const struct api_handles_install next = call_of(2, &trunk, &far_handle);
	install(&next);
	turns();
	assert_int_equal(told_count, 1);
	assert_told(1, NATIVE_CLOSED_PEER_SILENT);
	assert_int_equal(said_count, 0);
	assert_int_equal(bench->dataplane.handles->used, 1);
}

static void the_far_relay_hears_of_other_ends(void **state)
{
	(void)state;
	serve_trunks();
	const struct api_trunk_name trunk = trunk_to(9);
	struct api_handles_install in = call_of(1, &trunk, &far_handle);
	in.lifetime_ms = 20;
	const struct api_handles_installed pair = install(&in);
	bench->dataplane.handles->lines[pair.index[1]].fields.deadline += 1000000;
	const uint64_t until = dataplane_now_ms() + 10000;
	while (told_count == 0) {
		assert_true(dataplane_now_ms() < until);
		turns();
	}
	assert_told(1, NATIVE_CLOSED_YOU_SILENT);
	assert_said(0, &trunk, NATIVE_CLOSED_PEER_SILENT);
	// Not if it has not told what it calls the call.
	in = call_of(2, &trunk, NULL);
	install(&in);
	in = call_of(3, &trunk, &far_handle);
	install(&in);
	bench->dataplane.drain.ended = true;
	turns();
	assert_int_equal(told_count, 3);
	assert_told(2, NATIVE_CLOSED_DRAINING);
	assert_told(3, NATIVE_CLOSED_DRAINING);
	assert_int_equal(said_count, 2);
	assert_said(1, &trunk, NATIVE_CLOSED_DRAINING);
}

static uint32_t idle(void)
{
	struct api_trunk item;
	uint32_t position = 0;
	assert_true(trunk_item(&bench->dataplane, &position, &item));
	return item.idle;
}

// The control plane ends trunks that are of no more use.
static void a_trunk_tells_when_it_was_used(void **state)
{
	(void)state;
	serve_trunks();
	const struct api_trunk_name trunk = trunk_to(9);
	assert_int_equal(idle(), UINT32_MAX);
	// Data by address, which some worker has seen.
	struct trunk_line *line = trunks_line(bench->dataplane.trunk.table, 1, trunk.slot);
	line->used_tick = ticks_of(dataplane_now_tsc());
	assert_in_range(idle(), 1, 60000);
	line->used_tick = 0;
	assert_int_equal(idle(), UINT32_MAX);
	const struct api_handles_install in = call_of(1, &trunk, &far_handle);
	const struct api_handles_installed pair = install(&in);
	assert_int_equal(idle(), 1);
	bench->dataplane.trunk.looked_ms = 0;
	trunk_tick(&bench->dataplane, control);
	struct handles_ended ended;
	assert_int_equal(handles_far_end_pair(bench->dataplane.handles,
				 (struct native_handle){pair.generation[1], pair.index[1]},
				 handles_far_word(trunk.slot, trunk.generation), 0,
				 ticks_of(dataplane_now_tsc()), &ended),
		HANDLE_HERE);
	turns();
	assert_in_range(idle(), 1, 60000);
}

#define FAR_TEST(name) cmocka_unit_test_setup_teardown(name, up, down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		FAR_TEST(a_trunk_tells_when_it_was_used),
		FAR_TEST(one_end_may_lie_in_a_live_trunk),
		FAR_TEST(the_far_handle_may_come_later),
		FAR_TEST(who_joins_too_late_is_told_why),
		FAR_TEST(calls_end_with_their_trunk),
		FAR_TEST(calls_outlive_keys_and_not_another_instance),
		FAR_TEST(the_far_relay_hears_of_other_ends),
	};
	return cmocka_run_group_tests(tests, set_up, NULL);
}
