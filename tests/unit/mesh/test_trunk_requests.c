// SPDX-License-Identifier: BSD-3-Clause
// What the control plane asks of trunks on the main lcore, and that nothing of a key stays behind.
// wrap: install_addresses
// wrap: pipeline_send
// wrap: pipeline_trunk_send
// wrap: dataplane_now_ms
// wrap: dataplane_now_tsc
// wrap: next_hops_mark
// wrap: rte_get_tsc_hz

#include "tests/unit/fixtures/trunk_bench.h"

static void a_hello_has_a_cookie_for_the_far_relay(void **state)
{
	(void)state;
	struct api_trunk_hello hello = {
		place(1, 3478), place(9, 3478), {9}, "session", {1, 1}, {0}};
	assert_int_equal(ask(API_TRUNK_HELLO, &hello, sizeof(hello)).header.length, 0);
	assert_int_equal(sent, 1);
	struct trunk_hello out;
	assert_int_equal(trunk_hello_parse(sent_message, sent_head.length, &out), 0);
	assert_memory_equal(out.relay, hello.relay_id, 16);
	assert_memory_equal(out.session, "session", 8);
	assert_memory_equal(&sent_head.destination, &hello.remote, sizeof(hello.remote));
	const struct cookie_holder holder = {hello.remote.address.bytes, 3478, NET_IPV4};
	assert_true(cookie_check(&publish_current(&bench->dataplane)->native, &holder,
		__wrap_dataplane_now_tsc(), 1000, out.cookie));
	hello.remote = place(1, 3478); // ourselves
	assert_int_equal(ask(API_TRUNK_HELLO, &hello, sizeof(hello)).header.length, -EINVAL);
	hello.remote = place(9, 3478);
	hello.versions[0] = 2;
	assert_int_equal(ask(API_TRUNK_HELLO, &hello, sizeof(hello)).header.length, -EINVAL);
	assert_int_equal(sent, 1);
}

static void keys_are_taken_once(void **state)
{
	(void)state;
	struct api_trunk_set set = keys(0, 0), other;
	const struct api_trunk_name name = install(&set), again = install(&set);
	assert_memory_equal(&name, &again, sizeof(name));
	struct trunk_line *line = trunks_line(trunks(), 0, name.slot);
	line->number = 500;
	install(&set);
	assert_int_equal(line->number, 500);
	other = keys(1, 0); // a second trunk to the same relay
	assert_int_equal(refused(&other), -EEXIST);
	other.relay_id[0] = 8;
	other.receive_index = set.receive_index;
	assert_int_equal(refused(&other), -EEXIST);
	// New keys: numbers go on. The keys before never come back.
	other = keys(1, 0);
	other.slot = name.slot;
	other.generation = name.generation;
	install(&other);
	assert_int_equal(line->number, 500);
	assert_int_equal(line->index, other.send_index);
	assert_int_equal(refused(&set), -EALREADY);
	for (unsigned i = 0; i < 4; i++) {
		hear(&name, other.receive_index);
		pass_time(10000);
	}
	assert_null(trunks_receive(trunks(), set.receive_index));
	assert_int_equal(refused(&set), -EALREADY);
	other.generation++;
	assert_int_equal(refused(&other), -ENOENT);
}

static void what_is_no_trunk_is_refused(void **state)
{
	(void)state;
	struct api_trunk_set set = keys(0, 0);
	set.sequence_spaces = 0;
	assert_int_equal(refused(&set), -EINVAL);
	set = keys(0, 0);
	set.sequence_spaces = 17;
	assert_int_equal(refused(&set), -EINVAL);
	set = keys(0, 0);
	set.room = 1400;
	assert_int_equal(refused(&set), -EINVAL);
	set = keys(0, 0);
	set.lifetime_ms++;
	assert_int_equal(refused(&set), -EINVAL);
	set = keys(0, 8);
	assert_int_equal(refused(&set), -EINVAL);
	set = keys(0, 0);
	set.server = place(2, 3478);
	assert_int_equal(refused(&set), -EINVAL);
	set = keys(0, 0);
	set.remote = place(1, 3478);
	assert_int_equal(refused(&set), -EINVAL);
	assert_int_equal(trunks()->live, 0);
	for (unsigned i = 0; i < 4; i++) {
		set = keys(i, 0);
		set.relay_id[1] = (uint8_t)i;
		install(&set);
	}
	set = keys(4, 0);
	set.relay_id[1] = 4;
	assert_int_equal(refused(&set), -ENOSPC);
}

static bool zero(const void *memory, size_t size)
{
	const uint8_t *bytes = memory;
	for (size_t i = 0; i < size; i++)
		if (bytes[i])
			return false;
	return true;
}

static void nothing_of_a_key_stays_behind(void **state)
{
	(void)state;
	struct api_trunk_set set = keys(0, 0);
	const struct api_trunk_name name = install(&set);
	const size_t places = (size_t)trunks()->count * TRUNK_SETS;
	assert_false(zero(trunks()->send, places * sizeof(*trunks()->send)));
	assert_int_equal(ask(API_TRUNK_END, &name, sizeof(name)).header.length, 0);
	assert_true(zero(trunks()->send, places * sizeof(*trunks()->send)));
	assert_true(zero(trunks()->receive, places * sizeof(*trunks()->receive)));
	assert_true(zero(trunks()->lines, trunks()->count * 2 * sizeof(*trunks()->lines)));
	assert_null(trunks_receive(trunks(), set.receive_index));
	assert_int_equal(ask(API_TRUNK_END, &name, sizeof(name)).header.length, 0);
	assert_int_equal(refused(&set), -EALREADY);
	set = keys(1, 0);
	const struct api_trunk_name next = install(&set);
	assert_int_equal(next.slot, name.slot);
	assert_int_not_equal(next.generation, name.generation);
	// Nor in what has been a command.
	for (unsigned w = 0; w < 2; w++) {
		const struct command_lane *commands = &bench->dataplane.workers[w]->machine->lane;
		assert_null(memmem(commands->slots, COMMAND_SLOTS * sizeof(*commands->slots),
			set.send_key, sizeof(set.send_key)));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TRUNK_TEST(a_hello_has_a_cookie_for_the_far_relay),
		TRUNK_TEST(keys_are_taken_once),
		TRUNK_TEST(what_is_no_trunk_is_refused),
		TRUNK_TEST(nothing_of_a_key_stays_behind),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
