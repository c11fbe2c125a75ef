// SPDX-License-Identifier: BSD-3-Clause
// The states of trunks between relays on a virtual clock: who dials, how long and where; who is
// admitted; new keys; what a lost control plane, a silent relay and a changed configuration do.
#include "tests/unit/fixtures/mesh_world.h"

#define TO_B "mode = closed\npeer = %b 192.0.1.1\n"
#define TO_A "mode = closed\npeer = %a 192.0.0.1\n"

static struct api_trunk_name name;

static bool a_and_b_up(void)
{
	return status_of(0, 1).up && status_of(1, 0).up;
}

static void two_peers_get_one_trunk(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n"); // without an address it waits
	assert_true(run(1000, a_and_b_up));
	assert_trunk(0, 1);
	assert_int_equal(status_of(0, 1).state, MESH_UP);
	assert_int_equal(world.largest, TRUNK_DATAGRAM_LARGE);
	assert_int_equal(world.hellos, 1);
	assert_int_equal(mesh_core_counter(world.relays[1].core, MESH_COUNTER_dialled), 0);
}

static void both_dial_and_one_trunk_stays(void **state)
{
	(void)state;
	start(1, TO_A);
	start(0, TO_B);
	assert_true(run(3000, a_and_b_up));
	run(10000, NULL);
	assert_trunk(0, 1);
	assert_int_equal(live_trunks(0), 1);
	assert_int_equal(live_trunks(1), 1);
	assert_int_equal(status_of(0, 1).state, MESH_UP);
	assert_int_equal(status_of(1, 0).state, MESH_UP);
}

static void without_federation_nothing_is_sent(void **state)
{
	(void)state;
	start(0, "mode = off\npeer = %b 192.0.1.1\n");
	start(1, TO_A);
	run(20000, NULL);
	assert_int_equal(world.relays[0].plane.serves, false);
	assert_int_equal(status_of(0, 1).state, 99);
	assert_false(status_of(1, 0).up);
	assert_int_equal(status_of(1, 0).trouble, MESH_NO_ANSWER);
	assert_int_equal(world.parts, 0);
}

static bool loses_most(const uint8_t *bytes, size_t size)
{
	(void)bytes, (void)size;
	return randombytes_uniform(100) < 40;
}

static void a_lossy_way(void **state)
{
	(void)state;
	world.loses = loses_most;
	start(0, TO_B);
	start(1, TO_A);
	assert_true(run(120000, a_and_b_up));
	world.loses = NULL;
	run(20000, NULL);
	assert_trunk(0, 1);
}

static bool loses_large(const uint8_t *bytes, size_t size)
{
	(void)bytes;
	return size > TRUNK_DATAGRAM_SMALL;
}

static void a_narrow_way(void **state)
{
	(void)state;
	world.loses = loses_large;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(3000, a_and_b_up));
	assert_int_equal(world.relays[0].trunks[0].set.room, TRUNK_ROOM_SMALL);
	assert_int_equal(world.relays[1].trunks[0].set.room, TRUNK_ROOM_SMALL);
}

static bool five_hellos(void)
{
	return world.hellos == 5;
}

// HELLO 0, 0.5, 1.5 and 3.5 s after the first; a rest of a second, spread by a quarter, then two.
static void a_silent_relay_is_asked_ever_more_seldom(void **state)
{
	(void)state;
	start(0, TO_B);
	run(4000, NULL);
	assert_int_equal(world.hellos, 4);
	assert_int_equal(status_of(0, 1).state, MESH_ASKING);
	run(1500, NULL);
	assert_int_equal(world.hellos, 4);
	assert_int_equal(status_of(0, 1).state, MESH_RESTING);
	assert_true(run(1000, five_hellos));
	run(600000, NULL);
	world.hellos = 0;
	run(600000, NULL);
	// Every 65 s four.
	assert_in_range(world.hellos, 4 * 7, 4 * 13);
	start(1, TO_A);
	assert_true(run(2000, a_and_b_up));
}

static void addresses_are_tried_side_by_side(void **state)
{
	(void)state;
	start(0, "mode = closed\npeer = %b 198.51.100.1 192.0.1.1\n");
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(500, a_and_b_up));
	assert_int_equal(world.hellos, 2);
}

static void a_closed_site_admits_its_peers_only(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %c\n");
	run(3000, NULL);
	assert_false(status_of(0, 1).up);
	assert_int_equal(status_of(0, 1).trouble, MESH_SENT_BYE);
	assert_int_equal(status_of(0, 1).bye, TRUNK_BYE_NOT_ADMITTED);
	assert_int_equal(live_trunks(0) + live_trunks(1), 0);
	assert_int_equal(mesh_core_counter(world.relays[1].core, MESH_COUNTER_not_admitted), 1);
	// Told once, it rests for long, and comes back when it is admitted.
	unsigned hellos = world.hellos;
	run(40000, NULL);
	reconfigure(1, TO_A);
	assert_true(run(80000, a_and_b_up));
	assert_true(world.hellos <= hellos + 10);
}

static void an_open_site_admits_others_and_refuses_some(void **state)
{
	(void)state;
	start(1, "mode = open\nrefuse = %c\n");
	start(0, "mode = open\npeer = %b 192.0.1.1\n");
	start(2, "mode = open\npeer = %b 192.0.1.1\n");
	assert_true(run(2000, a_and_b_up));
	run(2000, NULL);
	assert_false(status_of(1, 0).peer);
	assert_true(status_of(0, 1).peer);
	assert_int_equal(status_of(2, 1).bye, TRUNK_BYE_NOT_ADMITTED);
	assert_int_equal(mesh_core_counter(world.relays[1].core, MESH_COUNTER_trunks_full), 0);
	assert_int_equal(live_trunks(1), 1);
}

static void an_open_site_has_room_for_some(void **state)
{
	(void)state;
	start(1, "mode = open\ntrunks = 1\n");
	start(0, TO_B);
	assert_true(run(2000, a_and_b_up));
	start(2, "mode = open\npeer = %b 192.0.1.1\n");
	run(2000, NULL);
	assert_int_equal(status_of(2, 1).bye, TRUNK_BYE_FULL);
	assert_true(mesh_core_counter(world.relays[1].core, MESH_COUNTER_trunks_full) > 0);
	assert_trunk(0, 1);
}

static void keys_are_renewed(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	for (unsigned i = 1; i <= 3; i++) {
		const struct api_trunk_set before = world.relays[1].trunks[0].set;
		uint16_t generation = world.relays[1].trunks[0].generation;
		run(601000, NULL);
		assert_trunk(0, 1);
		assert_memory_not_equal(
			before.receive_key, world.relays[1].trunks[0].set.receive_key, 32);
		assert_int_equal(world.relays[1].trunks[0].generation, generation);
		assert_int_equal(mesh_core_counter(world.relays[0].core, MESH_COUNTER_renewed), i);
	}
	// The trunk has been up all the time.
	assert_true(status_of(0, 1).since_ms > 1800000);
}

// If who began does not renew, the other one does, at the place where the trunk leads.
static void the_other_one_renews(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	const struct api_trunk_set before = world.relays[1].trunks[0].set;
	stop_core(0);
	run(715000, NULL);
	start_core(0);
	run(10000, NULL);
	assert_trunk(0, 1);
	assert_memory_not_equal(before.receive_key, world.relays[1].trunks[0].set.receive_key, 32);
}

static void a_new_control_plane_takes_trunks_over(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, TO_A);
	assert_true(run(3000, a_and_b_up));
	run(60000, NULL);
	uint16_t generation = world.relays[0].trunks[0].generation;
	world.hellos = 0;
	stop_core(0);
	run(5000, NULL);
	assert_true(status_of(1, 0).up);
	start_core(0);
	run(5, NULL);
	assert_true(status_of(0, 1).up);
	assert_true(status_of(0, 1).since_ms > 60000);
	run(30000, NULL);
	assert_int_equal(world.hellos, 0);
	assert_int_equal(world.relays[0].trunks[0].generation, generation);
	assert_trunk(0, 1);
}

// Draining keeps new relays out, and ends no trunk, whoever restarts meanwhile.
static void a_draining_relay_keeps_its_trunks(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	stop_core(1);
	world.relays[1].draining = true;
	start_core(1);
	run(1000, NULL);
	assert_trunk(0, 1);
}

// The control plane dies while new keys are agreed on.
static void a_trunk_survives_half_a_renewal(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	run(20000, NULL);
	world.relays[0].trunks[0].set.flags |= API_TRUNK_WAIT;
	uint16_t generation = world.relays[0].trunks[0].generation;
	stop_core(0);
	start_core(0);
	run(5, NULL);
	assert_true(status_of(0, 1).up);
	assert_int_equal(world.relays[0].trunks[0].generation, generation);
}

// A trunk that the core does not know of, because what it was told has got lost.
static void a_forgotten_trunk_is_found_again(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	struct mesh_relay *relay = world.relays[0].core->relays[0];
	relay->live = relay->heard = false;
	assert_true(run(10000, a_and_b_up));
	run(1000, NULL);
	assert_trunk(0, 1);
	assert_int_equal(live_trunks(0), 1);
	mesh_core_resync(world.relays[0].core);
	run(1000, NULL);
	assert_trunk(0, 1);
}

// Sequence spaces above 0 leave from other ports, which a NAT would not let in.
static void a_relay_behind_a_nat_gets_all_from_one_port(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	assert_int_equal(world.relays[0].trunks[0].set.flags, API_TRUNK_PEER);
	assert_int_equal(world.relays[1].trunks[0].set.flags, API_TRUNK_PEER | API_TRUNK_ONE_PORT);
}

static void a_restarted_dataplane_is_dialled_from(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	memset(world.relays[0].trunks, 0, sizeof(world.relays[0].trunks));
	const struct api_hello_answer hello = {.instance = 555};
	mesh_core_disconnected(world.relays[0].core);
	mesh_core_connected(world.relays[0].core, &hello, world.now_ms);
	run(1000, NULL);
	assert_trunk(0, 1);
	assert_int_equal(world.relays[1].trunks[0].set.instance, 555);
	assert_int_equal(live_trunks(1), 1);
}

static void a_trunk_that_falls_silent_is_dialled_again(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	world.relays[1].plugged = false;
	run(8000, NULL);
	assert_false(status_of(0, 1).up);
	assert_false(status_of(1, 0).up);
	world.relays[1].plugged = true;
	assert_true(run(60000, a_and_b_up));
	assert_trunk(0, 1);
}

static void a_peer_that_is_taken_out_is_told(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	assert_true(run(1000, a_and_b_up));
	reconfigure(1, "mode = closed\n");
	run(1000, NULL);
	assert_int_equal(status_of(0, 1).trouble, MESH_SENT_BYE);
	assert_int_equal(live_trunks(0) + live_trunks(1), 0);
	reconfigure(0, "mode = off\n");
	assert_int_equal(status_of(0, 1).state, 99);
	assert_false(world.relays[0].plane.serves);
}

static void a_draining_relay_takes_no_new_ones(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	mesh_core_drain(world.relays[1].core, true);
	run(3000, NULL);
	assert_int_equal(status_of(0, 1).bye, TRUNK_BYE_DRAINING);
	mesh_core_drain(world.relays[1].core, false);
	assert_true(run(80000, a_and_b_up));
}

static void another_relay_at_the_address_is_not_taken(void **state)
{
	(void)state;
	// b's address has c's key in a's configuration.
	start(0, "mode = closed\npeer = %c 192.0.1.1\n");
	start(1, TO_A);
	run(4000, NULL);
	assert_false(status_of(0, 2).up);
	assert_int_equal(world.relays[1].trunks[0].live, false);
}

// Handshakes that nobody ends take their slots for 5 s, and no prefix gets more than its share.
static void slots_are_bounded(void **state)
{
	(void)state;
	uint8_t datagram[TRUNK_DATAGRAM_LARGE], session[8], bytes[1000] = {0};
	start(1, "mode = open\n");
	run(5, NULL);
	struct mesh_core *core = world.relays[1].core;
	for (unsigned i = 0; i < 1000; i++) {
		struct api_trunk_punt punt = {
			.kind = API_TRUNK_HANDSHAKE, .server = world.relays[1].at};
		punt.remote = (struct net_endpoint){.port = 3478,
			.address = net_address_v4((uint8_t[]){10, 0, (uint8_t)(i / 100), 1})};
		randombytes_buf(session, sizeof(session));
		punt.length = (uint16_t)trunk_part_build(datagram, sizeof(datagram),
			&(struct trunk_part){.message = 1,
				.part = 0,
				.parts = 2,
				.cookie = cookie_of[1],
				.session = session,
				.answer = cookie_of[0],
				.bytes = bytes,
				.size = sizeof(bytes)});
		mesh_core_punt(core, &punt, datagram, world.now_ms);
		if (i == 99)
			assert_int_equal(core->answering.count, MESH_SLOTS_PREFIX);
	}
	assert_int_equal(core->answering.count, MESH_BEGUN_SECOND / 2);
	run(MESH_SLOT_MS + 1000, NULL);
	assert_int_equal(core->answering.count, 0);
}

// A client of a's sends data for the relay, which has no trunk yet.
static void want(unsigned relay, uint8_t last)
{
	uint8_t cookie[12] = {0}, address[32] = {0}, datagram[FAR_DATA_HEADER + 5];
	const struct far_data data = {8, cookie, address, world.relays[relay].key.public_key,
		(const uint8_t *)"hello", 5};
	const struct net_endpoint client = {
		.address = net_address_v4((uint8_t[]){10, 0, 0, 1}), .port = 5000};
	cookie[11] = last;
	assert_int_equal(far_data_build(datagram, sizeof(datagram), &data), sizeof(datagram));
	memset(world.told, 0, sizeof(world.told));
	punt(0, API_TRUNK_WANTED, &client, 0, datagram, sizeof(datagram));
}

static void assert_told(unsigned reason, uint8_t last)
{
	struct native_refused refused;
	assert_int_equal(native_refused_parse(world.told, 20, &refused), 0);
	assert_int_equal(refused.reason, reason);
	assert_int_equal(refused.transaction[7], last);
}

static void data_waits_for_its_trunk(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = closed\npeer = %a\n");
	run(5, NULL);
	for (uint8_t i = 0; i < MESH_HELD_RELAY; i++)
		want(1, i);
	assert_int_equal(world.told[0], 0);
	want(1, 77);
	assert_told(NATIVE_REFUSED_RELAY_SILENT, 77);
	want(2, 78);
	assert_told(NATIVE_REFUSED_RELAY_UNKNOWN, 78);
	assert_true(run(1000, a_and_b_up));
	run(100, NULL);
	assert_int_equal(world.data, MESH_HELD_RELAY);
	assert_int_equal(world.relays[0].core->held_count, 0);
	want(1, 79);
	run(100, NULL);
	assert_int_equal(world.data, MESH_HELD_RELAY + 1);
}

static void data_for_a_silent_relay_is_refused(void **state)
{
	(void)state;
	start(0, TO_B);
	run(5, NULL);
	want(1, 5);
	run(MESH_HELD_MS - 100, NULL);
	assert_int_equal(world.told[0], 0);
	run(200, NULL);
	assert_told(NATIVE_REFUSED_RELAY_SILENT, 5);
	assert_int_equal(world.relays[0].core->held_count, 0);
	run(300000, NULL);
	while (status_of(0, 1).state == MESH_RESTING)
		run(100, NULL);
	while (status_of(0, 1).state != MESH_RESTING)
		run(100, NULL);
	want(1, 6); // its rest has just begun and is long: there is nothing to wait for
	assert_told(NATIVE_REFUSED_RELAY_SILENT, 6);
}

// a sends b a message about a call.
static void say(unsigned type)
{
	struct {
		struct api_trunk_send head;
		uint8_t message[TRUNK_REFERENCE_SIZE];
	} send = {.message = {NATIVE_FIRST_CONTROL, NATIVE_VERSION, (uint8_t)type}};
	assert_int_equal(
		mesh_core_reach(world.relays[0].core, world.relays[1].key.public_key, &name), 0);
	send.head.slot = name.slot;
	send.head.generation = name.generation;
	send.head.length = sizeof(send.message);
	install(&world.relays[0], API_TRUNK_SEND, &send, sizeof(send));
}

static void calls_are_handed_on_up_to_a_rate(void **state)
{
	(void)state;
	start(0, TO_B);
	start(1, "mode = open\n");
	assert_true(run(1000, a_and_b_up));
	for (unsigned i = 0; i < 60; i++)
		say(TRUNK_CALL);
	say(TRUNK_JOIN);
	run(100, NULL);
	assert_int_equal(world.calls, 50 + 1);
	assert_int_equal(
		mesh_core_counter(world.relays[1].core, MESH_COUNTER_calls_above_rate), 10);
	run(1000, NULL);
	say(TRUNK_CALL);
	run(100, NULL);
	assert_int_equal(world.calls, 50 + 2);
	// Nothing limits a relay that is configured.
	reconfigure(1, "mode = closed\npeer = %a\n");
	world.calls = 0;
	for (unsigned i = 0; i < 200; i++)
		say(TRUNK_ANSWER);
	run(100, NULL);
	assert_int_equal(world.calls, 200);
	assert_int_equal(mesh_core_counter(world.relays[1].core, MESH_COUNTER_unexpected), 0);
}

static unsigned reach(unsigned relay)
{
	return mesh_core_reach(world.relays[0].core, world.relays[relay].key.public_key, &name);
}

static unsigned reach_any(void)
{
	static const uint8_t zeros[TRUNK_ID_SIZE];
	struct api_trunk_name none;
	unsigned reason = mesh_core_reach(world.relays[0].core, zeros, &none);
	assert_int_equal(none.generation, 0);
	return reason;
}

static struct mesh_figures figures_of(unsigned relay)
{
	struct mesh_figures figures;
	mesh_core_figures(world.relays[relay].core, &figures);
	return figures;
}

static void callers_are_told_which_relays_they_reach(void **state)
{
	(void)state;
	start(0, TO_B);
	assert_int_equal(reach(1), NATIVE_REFUSED_RELAY_UNKNOWN); // no dataplane has spoken yet
	run(5, NULL);
	assert_int_equal(reach(2), NATIVE_REFUSED_RELAY_UNKNOWN);
	assert_int_equal(reach(1), 0); // it is being dialled
	assert_int_equal(name.generation, 0);
	assert_int_equal(reach_any(), NATIVE_REFUSED_RELAY_SILENT);
	start(1, TO_A);
	assert_true(run(1000, a_and_b_up));
	assert_int_equal(reach(1), 0);
	assert_int_equal(name.generation, world.relays[0].trunks[name.slot].generation);
	assert_int_equal(reach_any(), 0);
	assert_int_equal(figures_of(0).trunks, 1);
	assert_int_equal(figures_of(0).alone_ms, 0);
	world.relays[1].plugged = false;
	run(300000, NULL);
	assert_in_range(figures_of(0).alone_ms, 200000, 300000);
	assert_int_equal(reach_any(), NATIVE_REFUSED_RELAY_SILENT);
	while (status_of(0, 1).state == MESH_RESTING)
		run(100, NULL);
	while (status_of(0, 1).state != MESH_RESTING)
		run(100, NULL);
	assert_int_equal(reach(1), NATIVE_REFUSED_RELAY_SILENT);
	reconfigure(0, "mode = off\n");
	assert_int_equal(reach(1), NATIVE_REFUSED_RELAY_UNKNOWN);
	assert_int_equal(reach_any(), NATIVE_REFUSED_RELAY_UNKNOWN);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(two_peers_get_one_trunk),
		TEST(both_dial_and_one_trunk_stays),
		TEST(without_federation_nothing_is_sent),
		TEST(a_lossy_way),
		TEST(a_narrow_way),
		TEST(a_silent_relay_is_asked_ever_more_seldom),
		TEST(addresses_are_tried_side_by_side),
		TEST(a_closed_site_admits_its_peers_only),
		TEST(an_open_site_admits_others_and_refuses_some),
		TEST(an_open_site_has_room_for_some),
		TEST(keys_are_renewed),
		TEST(the_other_one_renews),
		TEST(a_new_control_plane_takes_trunks_over),
		TEST(a_draining_relay_keeps_its_trunks),
		TEST(a_trunk_survives_half_a_renewal),
		TEST(a_forgotten_trunk_is_found_again),
		TEST(a_relay_behind_a_nat_gets_all_from_one_port),
		TEST(a_restarted_dataplane_is_dialled_from),
		TEST(a_trunk_that_falls_silent_is_dialled_again),
		TEST(a_peer_that_is_taken_out_is_told),
		TEST(a_draining_relay_takes_no_new_ones),
		TEST(another_relay_at_the_address_is_not_taken),
		TEST(slots_are_bounded),
		TEST(data_waits_for_its_trunk),
		TEST(data_for_a_silent_relay_is_refused),
		TEST(calls_are_handed_on_up_to_a_rate),
		TEST(callers_are_told_which_relays_they_reach),
	};
	return cmocka_run_group_tests(tests, sodium, NULL);
}
