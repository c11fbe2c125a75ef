// SPDX-License-Identifier: BSD-3-Clause
// Relays behind NATs on the virtual clock of mesh_world.h: anchors and their limits, trunks by way
// of them, the way past them, and what a liar can cause.
//
//    y1, y2   public, in two networks      b, c   behind NATs      x   public, with both families
#define WORLD_RELAYS 5
#include "tests/unit/fixtures/mesh_world.h"
#include "tests/unit/fixtures/record_make.h"

#define OPEN    "mode = open\n"
#define JOIN_Y1 OPEN "seed = %a 60.1.0.1\n"

enum { Y1, Y2, B, C, X };

static struct net_endpoint place(uint8_t first, uint8_t second, uint8_t last, uint16_t port)
{
	return (struct net_endpoint){
		.address = net_address_v4((uint8_t[]){first, second, 0, last}), .port = port};
}

static int make_networks(void **state)
{
	make_world(state);
	world.relays[Y1].at = place(60, 1, 1, 3478);
	world.relays[Y2].at = place(61, 1, 1, 3478);
	world.relays[X].at = place(62, 1, 1, 3478);
	for (unsigned i = B; i <= C; i++) {
		world.relays[i].at = place(10, 0, (uint8_t)i, 3478);
		world.relays[i].outside = place(70, (uint8_t)i, 1, 40000);
	}
	return 0;
}

static void symmetric(void)
{
	world.relays[B].symmetric = world.relays[C].symmetric = true;
}

static const struct mesh_entry *entry_of(unsigned of, unsigned other)
{
	return mesh_book_find(world.relays[of].core->book, world.relays[other].key.public_key, 16);
}

static unsigned anchors_of(unsigned of, unsigned other)
{
	const struct mesh_entry *entry = entry_of(of, other);
	struct record record;
	return entry && record_parse(entry->record, entry->size, &record) == 0 ? record.anchor_count
									       : 0;
}

static bool b_has_two(void)
{
	return anchors_of(Y1, B) == 2 && anchors_of(C, B) == 2;
}

static bool b_has_one(void)
{
	return anchors_of(C, B) == 1 && anchors_of(B, C) == 1;
}

static void join_all(void)
{
	start(Y1, OPEN);
	start(Y2, JOIN_Y1);
	start(B, JOIN_Y1);
	start(C, JOIN_Y1);
	assert_true(run(60000, b_has_two));
}

static void reach(unsigned from, unsigned to)
{
	struct api_trunk_name name;
	assert_int_equal(
		mesh_core_reach(world.relays[from].core, world.relays[to].key.public_key, &name),
		0);
}

static bool b_and_c_up(void)
{
	return status_of(B, C).up && status_of(C, B).up;
}

static struct played_trunk *trunk_to(unsigned of, unsigned other)
{
	for (unsigned i = 0; i < TRUNKS; i++) {
		struct played_trunk *trunk = &world.relays[of].trunks[i];
		if (trunk->live &&
			memcmp(trunk->set.relay_id, world.relays[other].key.public_key, 16) == 0)
			return trunk;
	}
	return NULL;
}

// c calls somebody at b, and they talk on.
static void call_b(void)
{
	reach(C, B);
	assert_true(run(2000, b_and_c_up));
	trunk_to(C, B)->called = trunk_to(B, C)->called = true;
}

static bool is_carried(unsigned of, unsigned other)
{
	const struct played_trunk *trunk = trunk_to(of, other);
	return trunk && trunk->set.remote.address.family == NET_TRUNK;
}

static bool moved(void)
{
	return trunk_to(B, C) && trunk_to(C, B) && !is_carried(B, C) && !is_carried(C, B);
}

static void a_relay_behind_a_nat_names_two_anchors(void **state)
{
	(void)state;
	struct mesh_figures figures;
	join_all();
	assert_true(entry_of(C, Y1)->flags & RECORD_PUBLIC);
	assert_true(entry_of(C, Y1)->flags & RECORD_ANCHOR);
	assert_false(entry_of(C, B)->flags & (RECORD_PUBLIC | RECORD_ANCHOR));
	assert_int_equal(entry_of(C, B)->families, 0); // its own address is no use to others
	mesh_core_figures(world.relays[Y1].core, &figures);
	assert_int_equal(figures.reservations, 2);
	assert_int_equal(figures.anchors, 0);
	mesh_core_figures(world.relays[B].core, &figures);
	assert_int_equal(figures.anchors, 2);
	// They are renewed.
	run(2 * 3600 * 1000, NULL);
	mesh_core_figures(world.relays[Y2].core, &figures);
	assert_int_equal(figures.reservations, 2);
	assert_true(b_has_two());
}

static void it_is_reached_by_way_of_an_anchor(void **state)
{
	(void)state;
	symmetric();
	join_all();
	call_b();
	assert_true(is_carried(B, C) && is_carried(C, B));
	// New keys go the same way.
	for (unsigned i = 0; i < 3; i++) {
		const struct api_trunk_set before = trunk_to(B, C)->set;
		run(650000, NULL);
		assert_true(b_and_c_up());
		assert_true(is_carried(B, C));
		assert_memory_not_equal(before.receive_key, trunk_to(B, C)->set.receive_key, 32);
	}
	assert_int_equal(mesh_core_counter(world.relays[C].core, MESH_COUNTER_trunks_ended), 0);
}

static void two_that_meet_leave_their_anchor(void **state)
{
	(void)state;
	join_all();
	call_b();
	const uint16_t generation = trunk_to(B, C)->generation;
	assert_true(is_carried(C, B));
	assert_true(run(3000, moved));
	assert_int_equal(trunk_to(B, C)->set.remote.port, 40000);
	assert_int_equal(trunk_to(C, B)->set.remote.port, 40000);
	// New keys go straight.
	const unsigned carried = world.carried;
	for (unsigned i = 0; i < 2; i++) {
		run(650000, NULL);
		assert_true(moved());
	}
	assert_int_equal(trunk_to(B, C)->generation, generation);
	assert_int_equal(world.carried, carried);
	assert_false(mesh_self_is_public(world.relays[B].core));
	assert_false(mesh_self_is_public(world.relays[C].core));
}

static void a_meeting_that_failed_is_repeated_soon(void **state)
{
	(void)state;
	world.walled = true;
	join_all();
	call_b();
	run(4000, NULL);
	assert_true(is_carried(B, C));
	world.walled = false;
	assert_true(run(10000, moved));
}

static void a_new_control_plane_keeps_what_goes_by_way_of_an_anchor(void **state)
{
	(void)state;
	symmetric();
	join_all();
	call_b();
	const uint16_t generation = trunk_to(B, C)->generation;
	for (unsigned i = Y1; i <= C; i++) {
		stop_core(i);
		start_core(i);
	}
	run(1300000, NULL);
	assert_non_null(trunk_to(B, C));
	assert_int_equal(trunk_to(B, C)->generation, generation);
}

static void another_anchor_takes_over(void **state)
{
	(void)state;
	symmetric();
	join_all();
	reach(C, B);
	assert_true(run(2000, b_and_c_up));
	struct api_trunk_place into;
	memcpy(&into, trunk_to(C, B)->set.remote.address.bytes, sizeof(into));
	const uint8_t *by = world.relays[C].trunks[into.slot].set.relay_id;
	world.relays[relay_of(by)].plugged = false;
	run(SILENT_MS + 2000, NULL);
	reach(C, B);
	assert_true(run(12000, b_and_c_up));
	assert_true(is_carried(C, B));
}

// The relay in whose trunk c's trunk to b lies.
static unsigned anchor_in_use(void)
{
	struct api_trunk_place into;
	memcpy(&into, trunk_to(C, B)->set.remote.address.bytes, sizeof(into));
	return (unsigned)relay_of(world.relays[C].trunks[into.slot].set.relay_id);
}

static unsigned lost;
static bool by_the_other_one(void)
{
	return b_and_c_up() && is_carried(C, B) && is_carried(B, C) && anchor_in_use() != lost &&
	       trunk_to(C, B)->set.receive_index == trunk_to(B, C)->set.send_index;
}

static void a_call_survives_its_anchor(void **state)
{
	(void)state;
	symmetric();
	join_all();
	call_b();
	lost = anchor_in_use();
	const uint16_t generation[] = {trunk_to(C, B)->generation, trunk_to(B, C)->generation};
	world.relays[lost].plugged = false;
	const uint64_t since_ms = world.now_ms;
	assert_true(run(SILENT_MS - 1, by_the_other_one));
	assert_in_range(world.now_ms - since_ms, CARRIED_SILENT_MS, CARRIED_SILENT_MS + 1000);
	run(20000, NULL);
	// The trunk is the same, so its pairs of handles are.
	assert_int_equal(trunk_to(C, B)->generation, generation[0]);
	assert_int_equal(trunk_to(B, C)->generation, generation[1]);
}

static void a_trunk_that_has_left_its_anchor_does_not_need_it(void **state)
{
	(void)state;
	join_all();
	call_b();
	const unsigned anchor = anchor_in_use();
	assert_true(run(3000, moved));
	run(3000, NULL);
	const uint32_t index = trunk_to(C, B)->set.receive_index;
	world.relays[anchor].plugged = false;
	run(SILENT_MS + 5000, NULL);
	assert_null(trunk_to(C, anchor));
	assert_true(moved());
	assert_int_equal(trunk_to(C, B)->set.receive_index, index);
}

static bool c_has_lost_its_way(void)
{
	return is_carried(C, lost) && !leads_there(C, trunk_to(C, B));
}

static bool c_leads_to_b(void)
{
	return leads_there(C, trunk_to(C, B));
}

// An anchor renews its trunk to c by way of the other one, and c does not meet it again so soon.
// Then it is no way to b any more.
static void another_way_is_found_when_an_anchor_goes_by_another_one(void **state)
{
	(void)state;
	symmetric();
	join_all();
	reach(C, B);
	assert_true(run(2000, b_and_c_up));
	run(2000, NULL);
	lost = anchor_in_use();
	struct mesh_relay *c = mesh_find(world.relays[lost].core, world.relays[C].key.public_key);
	mesh_find(world.relays[C].core, world.relays[lost].key.public_key)->meeting.taken.full_at =
		UINT64_MAX / 2;
	c->place.remote = (struct net_endpoint){0};
	c->renew_ms = 0;
	assert_true(run(3000, c_has_lost_its_way));
	assert_true(run(CARRIED_SILENT_MS, c_leads_to_b));
}

static void an_anchor_has_limits(void **state)
{
	(void)state;
	start(Y1, OPEN "reservations = 1\n");
	start(B, JOIN_Y1);
	start(C, JOIN_Y1);
	run(30000, NULL);
	struct mesh_core *core = world.relays[Y1].core;
	assert_int_equal(mesh_reservations(core), 1);
	assert_int_equal(anchors_of(Y1, B) + anchors_of(Y1, C), 1);
	const uint64_t refused = mesh_core_counter(core, MESH_COUNTER_reservations_full);
	// Nor does one address get them all, nor one network.
	reconfigure(Y1, OPEN);
	const struct mesh_relay *relay = mesh_find(core, world.relays[B].key.public_key);
	for (uint8_t i = 0; i < 60; i++) {
		uint8_t id[16] = {1, i};
		struct mesh_relay *other = mesh_add(core, id);
		const struct reach_reserve reserve = {id, 60};
		const struct net_endpoint at = place(80, 1, i < 20 ? 1 : i, 1000);
		other->trunk = relay->trunk;
		mesh_reserve(core, other, &reserve, &at);
		if (i == 19)
			assert_int_equal(mesh_reservations(core), 1 + MESH_RESERVED_ADDRESS);
	}
	assert_int_equal(mesh_reservations(core), 1 + MESH_RESERVED_PREFIX);
	assert_int_equal(mesh_core_counter(core, MESH_COUNTER_reservations_full) - refused,
		60 - MESH_RESERVED_PREFIX);
	reconfigure(Y1, OPEN "anchor = no\n");
	run(2 * 3600 * 1000, NULL);
	assert_int_equal(mesh_reservations(core), 0);
}

static bool b_up_at_c(void)
{
	return status_of(C, B).up;
}

// c has IPv4 only, b and its anchor IPv6 only. x has both.
static void a_relay_with_both_families_joins_two_without_a_common_one(void **state)
{
	(void)state;
	struct net_endpoint six = {.port = 3478};
	six.address =
		net_address_v6((uint8_t[]){0x2A, 1, 2, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
	world.relays[X].also = six;
	six.address.bytes[1] = 2;
	world.relays[Y1].at = six;
	six.address.bytes[1] = 3;
	world.relays[B].at = six;
	world.relays[B].outside = six;
	start(X, OPEN);
	start(Y1, OPEN "seed = %e 2a01:203::1\n");
	start(B, OPEN "seed = %a 2a02:203::1\nrefuse = %e\n");
	start(C, OPEN "seed = %e 62.1.0.1\n");
	assert_true(run(120000, b_has_one));
	for (unsigned i = 0; i < 10 && !b_up_at_c(); i++) {
		struct api_trunk_name name;
		mesh_core_reach(world.relays[C].core, world.relays[B].key.public_key, &name);
		run(5000, b_up_at_c);
	}
	assert_true(b_up_at_c());
	assert_true(is_carried(C, B) && is_carried(B, C));
}

static bool x_leads_to_b(void)
{
	return anchors_of(C, B) == 1 && status_of(C, X).up && entry_of(C, X) &&
	       entry_of(C, X)->flags & RECORD_PUBLIC;
}

// x is b's only anchor, and has dialled c by way of y1: such a trunk leads nowhere, but c can dial
// x itself.
static void an_anchor_that_came_by_another_one_is_dialled(void **state)
{
	(void)state;
	symmetric();
	start(Y1, OPEN);
	start(Y2, JOIN_Y1);
	start(X, JOIN_Y1);
	start(B, OPEN "seed = %e 62.1.0.1\nrefuse = %a\nrefuse = %b\n");
	start(C, JOIN_Y1);
	assert_true(run(120000, x_leads_to_b));
	const struct mesh_core *core = world.relays[C].core;
	struct mesh_relay *relay = mesh_find(core, world.relays[X].key.public_key);
	const struct mesh_relay *by = mesh_find(core, world.relays[Y1].key.public_key);
	relay->carried = true;
	relay->place.remote = trunk_to(C, X)->set.remote = mesh_place_in(&by->trunk);
	reach(C, B);
	assert_true(run(5000, b_up_at_c));
	assert_true(is_carried(C, B));
	assert_false(is_carried(C, X));
}

static bool y1_and_y2_are_public(void)
{
	const struct mesh_entry *y1 = entry_of(Y2, Y1), *y2 = entry_of(Y1, Y2);
	return y1 && y2 && y1->flags & y2->flags & RECORD_PUBLIC;
}

static bool y1_and_y2_up(void)
{
	return status_of(Y1, Y2).up && status_of(Y2, Y1).up;
}

// y1 has IPv6 only, y2 IPv4 only. b and c dial them, and x has both.
static void it_also_joins_two_that_are_public(void **state)
{
	(void)state;
	struct net_endpoint six = {.port = 3478};
	six.address =
		net_address_v6((uint8_t[]){0x2A, 1, 2, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
	world.relays[X].also = six;
	six.address.bytes[1] = 2;
	world.relays[Y1].at = six;
	six.address.bytes[1] = 3;
	world.relays[B].at = six;
	world.relays[B].outside = six;
	start(X, OPEN);
	start(Y1, OPEN "seed = %e 2a01:203::1\n");
	start(Y2, OPEN "seed = %e 62.1.0.1\n");
	start(B, OPEN "seed = %a 2a02:203::1\n");
	start(C, OPEN "seed = %b 61.1.0.1\n");
	assert_true(run(1300000, y1_and_y2_are_public));
	for (unsigned i = 0; i < 10 && !y1_and_y2_up(); i++) {
		struct api_trunk_name name;
		mesh_core_reach(world.relays[Y2].core, world.relays[Y1].key.public_key, &name);
		run(5000, y1_and_y2_up);
	}
	assert_true(y1_and_y2_up());
	assert_true(is_carried(Y1, Y2) && is_carried(Y2, Y1));
}

static bool y1_knows_the_move(void)
{
	return entry_of(Y1, Y2)->families == 1;
}

static bool y1_reaches_y2_by_another(void)
{
	return y1_and_y2_up() && is_carried(Y1, Y2);
}

// y1 has IPv6 only. y2 restarts without its IPv6 address, so only its record tells y1.
static void a_trunk_is_renewed_when_its_address_leaves_the_record(void **state)
{
	(void)state;
	struct net_endpoint six = {.port = 3478};
	six.address =
		net_address_v6((uint8_t[]){0x2A, 1, 2, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
	world.relays[X].also = six;
	six.address.bytes[1] = 2;
	world.relays[Y1].at = six;
	six.address.bytes[1] = 3;
	world.relays[Y2].also = six;
	start(X, OPEN);
	start(Y1, OPEN "seed = %e 2a01:203::1\n");
	start(Y2, OPEN "seed = %e 62.1.0.1\n");
	run(30000, NULL);
	reach(Y1, Y2);
	assert_true(run(5000, y1_and_y2_up));
	assert_false(is_carried(Y1, Y2));

	static uint8_t book[MESH_CORE_FILE_MAX];
	const size_t size = mesh_core_write(world.relays[Y2].core, book);
	stop_core(Y2);
	config_free(world.relays[Y2].config);
	memset(world.relays[Y2].trunks, 0, sizeof(world.relays[Y2].trunks));
	world.relays[Y2].instance += RELAYS;
	world.relays[Y2].also = (struct net_endpoint){0};
	start(Y2, OPEN "seed = %e 62.1.0.1\n");
	assert_int_equal(mesh_core_read(world.relays[Y2].core, book, size, world.now_ms,
				 wall_ms(&world.relays[Y2])),
		0);
	assert_true(run(5000, y1_knows_the_move));
	assert_true(run(2000, y1_reaches_y2_by_another));
}

static void a_closed_relay_has_no_anchors(void **state)
{
	(void)state;
	start(Y1, "mode = closed\npeer = %c\n");
	start(B, "mode = closed\npeer = %a 60.1.0.1\n");
	run(20000, NULL);
	assert_true(status_of(B, Y1).up);
	assert_int_equal(mesh_reservations(world.relays[Y1].core), 0);
}

// ---- liars ----

// b names places to c, as a far relay may that c has a carried trunk to.
static void meet(const struct net_endpoint *places, uint8_t count)
{
	static uint8_t transaction[8];
	uint8_t message[REACH_MESSAGE_MAX];
	struct reach_meet meet = {.transaction = transaction, .count = count};
	struct mesh_relay *b = mesh_find(world.relays[C].core, world.relays[B].key.public_key);
	transaction[0]++;
	memcpy(meet.places, places, count * sizeof(places[0]));
	size_t size = reach_meet_build(message, sizeof(message), &meet);
	assert_true(size > 0);
	punt(C, API_TRUNK_CONTROL, &world.relays[Y1].at, b->trunk.slot, message, size);
}

static void places_of_others_get_few_packets(void **state)
{
	(void)state;
	const struct net_endpoint victims[] = {
		place(90, 1, 1, 53), place(90, 1, 2, 53), place(90, 1, 3, 53), place(90, 1, 4, 53)};
	const struct net_endpoint inside[] = {place(127, 0, 1, 22), place(10, 0, 9, 80),
		place(169, 254, 1, 80), place(192, 168, 1, 80)};
	symmetric();
	join_all();
	reach(C, B);
	assert_true(run(2000, b_and_c_up));
	run(10000, NULL); // their own meeting is over
	world.aimed = 0;
	meet(inside, 4);
	run(5000, NULL);
	assert_int_equal(world.aimed, 0);
	meet(victims, 4);
	run(5000, NULL);
	assert_int_equal(world.aimed, MESH_PINGS);
	// However often it asks.
	for (unsigned i = 0; i < 100; i++) {
		meet(victims, 4);
		run(1000, NULL);
	}
	assert_true(world.aimed <= MESH_MEETS * MESH_PINGS);
	// In a trunk that leads straight there, there is nothing to find.
	struct mesh_relay *y1 = mesh_find(world.relays[C].core, world.relays[Y1].key.public_key);
	const struct reach_meet from_y1 = {
		.transaction = y1->id, .count = 1, .places = {victims[0]}};
	world.aimed = 0;
	mesh_meeting_handle_message(world.relays[C].core, y1, &from_y1);
	run(5000, NULL);
	assert_int_equal(world.aimed, 0);
}

// TRANSIT for a relay that is not known makes this one look for a way there.
static void others_choose_few_of_the_relays_that_are_dialled(void **state)
{
	(void)state;
	const uint8_t datagram[2] = {TRUNK_FIRST, TRUNK_HELLO};
	unsigned made = 0;
	start(Y1, OPEN);
	start(C, JOIN_Y1);
	run(5000, NULL);
	struct mesh_core *core = world.relays[Y1].core;
	const struct mesh_relay *c = mesh_find(core, world.relays[C].key.public_key);
	for (uint32_t i = 0; i < 100; i++) {
		uint8_t bytes[RECORD_MAX], message[64];
		struct signing_relay other;
		struct mesh_entry *entry;
		make_signing_relay(&other);
		const struct record record = record_at(0x50000001 + (i << 16), core->book->wall_ms);
		size_t size = record_build(bytes, sizeof(bytes), &record, &other.signer);
		assert_int_equal(
			mesh_book_take(core->book, bytes, size, &core->gossip.judge, &entry),
			MESH_TAKEN);
		const struct trunk_transit transit = {3, other.key, c->id, datagram, 2};
		size = trunk_transit_build(message, sizeof(message), &transit);
		punt(Y1, API_TRUNK_TRANSIT, &world.relays[C].outside, c->trunk.slot, message, size);
		made += mesh_find(core, other.key) != NULL;
		run(100, NULL);
	}
	assert_in_range(made, MESH_SOUGHT_DIALS, MESH_SOUGHT_DIALS + 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_networks, end_world)

// The anchor names c as the sender, but the handshake proves x's key.
static void a_carried_handshake_proves_its_senders_key(void **state)
{
	(void)state;
	symmetric();
	join_all();
	reach(C, B);
	const struct mesh_relay *b =
		mesh_find(world.relays[C].core, world.relays[B].key.public_key);
	for (unsigned ms = 0; ms < 1000 && !b->dial; ms++)
		run(1, NULL);
	assert_non_null(b->dial);
	b->dial->handshake.noise.own_static = world.relays[X].key;
	run(500, NULL);
	assert_non_null(trunk_to(C, B)); // c has sent its last message
	assert_null(trunk_to(B, X));
	assert_null(trunk_to(B, C));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_relay_behind_a_nat_names_two_anchors),
		TEST(it_is_reached_by_way_of_an_anchor),
		TEST(two_that_meet_leave_their_anchor),
		TEST(a_meeting_that_failed_is_repeated_soon),
		TEST(a_new_control_plane_keeps_what_goes_by_way_of_an_anchor),
		TEST(a_call_survives_its_anchor),
		TEST(another_anchor_takes_over),
		TEST(a_trunk_that_has_left_its_anchor_does_not_need_it),
		TEST(another_way_is_found_when_an_anchor_goes_by_another_one),
		TEST(an_anchor_has_limits),
		TEST(a_relay_with_both_families_joins_two_without_a_common_one),
		TEST(an_anchor_that_came_by_another_one_is_dialled),
		TEST(it_also_joins_two_that_are_public),
		TEST(a_trunk_is_renewed_when_its_address_leaves_the_record),
		TEST(a_closed_relay_has_no_anchors),
		TEST(places_of_others_get_few_packets),
		TEST(others_choose_few_of_the_relays_that_are_dialled),
		TEST(a_carried_handshake_proves_its_senders_key),
	};
	return cmocka_run_group_tests(tests, sodium, NULL);
}
