// SPDX-License-Identifier: BSD-3-Clause
// Relays that join a mesh, on the virtual clock of mesh_world.h: one seed is enough, an address may
// change, and closed sites keep to themselves.
#include "lib/wire/onion.h"
#include "tests/unit/fixtures/mesh_world.h"
#include "tests/unit/fixtures/record_make.h"

#define OPEN "mode = open\nprivate = yes\n"

static bool all_up(void)
{
	for (unsigned i = 0; i < RELAYS; i++)
		for (unsigned k = 0; k < RELAYS; k++)
			if (i != k && !status_of(i, k).up)
				return false;
	return true;
}

static const struct mesh_entry *entry_of(unsigned of, unsigned other)
{
	return mesh_book_find(world.relays[of].core->book, world.relays[other].key.public_key, 16);
}

static void join_all(void)
{
	start(0, OPEN);
	start(1, OPEN "seed = %a 192.0.0.1\n");
	start(2, OPEN "seed = %a 192.0.0.1\n");
	assert_true(run(30000, all_up));
}

static void one_seed_is_enough(void **state)
{
	(void)state;
	join_all();
	run(60000, NULL);
	assert_true(all_up());
	for (unsigned i = 0; i < RELAYS; i++) {
		assert_int_equal(world.relays[i].core->book->count, RELAYS);
		assert_int_equal(live_trunks(i), RELAYS - 1);
	}
	// The seed has been dialled by others, and they know that.
	assert_true(entry_of(2, 0)->flags & RECORD_PUBLIC);
}

static void assert_clock(unsigned i, int64_t expected)
{
	const int64_t correction = mesh_core_clock(world.relays[i].core);
	assert_true(llabs(correction - expected) < 1000);
}

// Boxes go by what most neighbours say, so one wrong clock does no harm.
static void a_wrong_clock_is_outvoted(void **state)
{
	(void)state;
	world.relays[0].clock_ms = -600000;
	start(0, OPEN);
	run(1000, NULL);
	assert_clock(0, 0); // there is nobody to ask
	start(1, OPEN "seed = %a 192.0.0.1\n");
	start(2, OPEN "seed = %a 192.0.0.1\n");
	run(400000, NULL); // records that seem to be of the future are refused at first
	assert_true(run(60000, all_up));
	assert_clock(0, 600000);
	assert_clock(1, 0);
	assert_clock(2, 0);
	world.relays[0].clock_ms = 0; // its operator sets it right
	run(2000, NULL);
	assert_clock(0, 0);
}

// Others take no record of the future. A relay whose clock was set back tells them of today.
static void a_clock_that_was_ahead_is_set_right(void **state)
{
	(void)state;
	world.relays[2].clock_ms = 30ll * 24 * 3600 * 1000;
	start(0, OPEN);
	start(1, OPEN "seed = %a 192.0.0.1\n");
	start(2, OPEN "seed = %a 192.0.0.1\n");
	run(60000, NULL);
	assert_null(entry_of(1, 2));
	world.relays[2].clock_ms = 0;
	run(600000, NULL);
	assert_non_null(entry_of(1, 2));
	assert_non_null(entry_of(2, 1));
}

// c's address changes. b has only its key, as a card has it.
static void a_moved_relay_is_found_by_its_key(void **state)
{
	(void)state;
	struct api_trunk_name name;
	join_all();
	stop_core(2);
	world.relays[2].plugged = false;
	run(10000, NULL);
	memset(world.relays[2].trunks, 0, sizeof(world.relays[2].trunks));
	world.relays[2].at.address.bytes[3] = 77;
	world.relays[2].plugged = true;
	config_free(world.relays[2].config);
	start(2, OPEN "seed = %a 192.0.0.1\n");
	run(30000, NULL);
	assert_int_equal(
		mesh_core_reach(world.relays[1].core, world.relays[2].key.public_key, &name), 0);
	assert_true(run(3000, all_up));
	for (unsigned i = 0; i < TRUNKS; i++) {
		const struct played_trunk *trunk = &world.relays[1].trunks[i];
		if (trunk->live &&
			memcmp(trunk->set.relay_id, world.relays[2].key.public_key, 16) == 0)
			assert_int_equal(trunk->set.remote.address.bytes[3], 77);
	}
}

// Many new keys do not take the place of a relay that has been there for long.
static void half_of_all_trunks_are_for_relays_known_for_long(void **state)
{
	(void)state;
	join_all();
	reconfigure(0, OPEN "trunks = 8\n");
	struct mesh_core *core = world.relays[0].core;
	const uint8_t *id = world.relays[1].key.public_key;
	struct mesh_relay *relay = mesh_find(core, id);
	relay->live = false; // it has been away
	unsigned made = 0;
	for (uint8_t fake[TRUNK_ID_SIZE] = {1}; mesh_admission(core, fake, NULL) == 0; fake[0]++) {
		struct mesh_relay *other = mesh_add(core, fake);
		other->live = true;
		other->trunk.slot = API_TRUNK_NEW;
		made++;
	}
	assert_int_equal(made, 3); // with relay 2
	assert_int_equal(mesh_admission(core, id, NULL), TRUNK_BYE_FULL);
	struct mesh_entry *entry = mesh_book_find(core->book, id, TRUNK_ID_SIZE);
	entry->since_ms -= 8ull * 24 * 3600 * 1000;
	assert_int_equal(mesh_admission(core, id, NULL), 0);
	relay->live = true;
}

// What RECORDS gets: from the point on and around the end, as many whole ones as fit.
static void clients_get_records_from_a_point_on(void **state)
{
	(void)state;
	static uint8_t out[RELAYS * RECORD_MAX], zeros[TRUNK_ID_SIZE];
	uint8_t own, key[RECORD_KEY_SIZE];
	struct record record;
	unsigned count;
	join_all();
	run(60000, NULL);
	struct mesh_core *core = world.relays[0].core;
	for (unsigned i = 0; i < RELAYS; i++) {
		const uint8_t *point = core->book->list[i]->id;
		size_t all = mesh_core_records(core, point, out, sizeof(out), &count, &own), at = 0;
		assert_int_equal(count, RELAYS);
		assert_true(own & RECORD_CIRCUITS);
		for (unsigned k = 0; k < RELAYS; k++) {
			assert_int_not_equal(onion_record_next(out, all, &at, &record), 0);
			assert_true(record_key(&record, key));
			assert_memory_equal(key, core->book->list[(i + k) % RELAYS]->id, 16);
		}
		assert_int_equal(at, all);
		size_t less = mesh_core_records(core, point, out, all - 1, &count, &own);
		assert_int_equal(count, RELAYS - 1);
		assert_true(less < all);
	}
	size_t itself = mesh_core_records(core, zeros, out, sizeof(out), &count, &own), at = 0;
	assert_int_equal(count, 1);
	assert_int_equal(onion_record_next(out, itself, &at, &record), itself);
	assert_true(record_key(&record, key));
	assert_memory_equal(key, world.relays[0].key.public_key, sizeof(key));
}

static void learn(struct mesh_core *core, uint32_t address)
{
	uint8_t bytes[RECORD_MAX];
	struct signing_relay relay;
	struct mesh_entry *entry;
	make_signing_relay(&relay);
	struct record record = record_at(address, core->book->wall_ms);
	record.flags |= RECORD_CIRCUITS;
	const size_t size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
	assert_int_equal(
		mesh_book_take(core->book, bytes, size, &core->gossip.judge, &entry), MESH_TAKEN);
}

// 200 keys of one network get as many places as one.
static void clients_draw_networks(void **state)
{
	(void)state;
	static uint8_t out[16 * RECORD_MAX];
	uint8_t own, point[TRUNK_ID_SIZE] = {[8] = 0x80};
	unsigned count, first = 0;
	join_all();
	run(60000, NULL);
	struct mesh_core *core = world.relays[0].core;
	for (unsigned i = 0; i < 200; i++)
		learn(core, 0x09090000 + (i / 10 << 8) + i);
	for (unsigned i = 0; i < 8; i++)
		learn(core, 0x0B000001 + (i << 24));
	for (unsigned i = 0; i < 500; i++) {
		struct record record;
		size_t at = 0;
		randombytes_buf(point + 9, sizeof(point) - 9);
		const size_t size = mesh_core_records(core, point, out, sizeof(out), &count, &own);
		assert_int_equal(count, 1 + 1 + 8); // theirs, that of all relays here, the others
		assert_int_not_equal(onion_record_next(out, size, &at, &record), 0);
		first += record.addresses[0].address.bytes[0] == 9;
	}
	assert_in_range(first, 20, 85); // a tenth
}

// Returns true if clients of relay `at` can draw relay `other`.
static bool offers(unsigned at, unsigned other)
{
	uint8_t out[16 * RECORD_MAX], own, point[TRUNK_ID_SIZE] = {[8] = 0x80};
	const struct mesh_entry *entry = entry_of(at, other);
	unsigned count;
	assert_non_null(entry);
	for (point[9] = 0; point[9] < 100; point[9]++) {
		const size_t size = mesh_core_records(
			world.relays[at].core, point, out, sizeof(out), &count, &own);
		if (memmem(out, size, entry->record, entry->size))
			return true;
	}
	return false;
}

static void a_dead_relay_is_not_offered(void **state)
{
	(void)state;
	join_all();
	world.relays[2].plugged = false;
	run(30000, NULL);
	assert_true(offers(0, 2)); // no circuit is possible without it
	learn(world.relays[0].core, 0x0B000001);
	assert_false(offers(0, 2));
	assert_true(offers(0, 1));
	world.relays[2].plugged = true;
	run(90000, NULL);
	assert_true(offers(0, 2));
}

static void closed_relays_offer_their_operators_peers(void **state)
{
	(void)state;
	start(0, "mode = closed\nprivate = yes\noperator = us\npeer = %b\npeer = %c\n");
	start(1, "mode = closed\nprivate = yes\noperator = us\npeer = %a 192.0.0.1\n");
	start(2, "mode = closed\nprivate = yes\noperator = them\npeer = %a 192.0.0.1\n");
	run(10000, NULL);
	assert_true(offers(0, 1));
	assert_false(offers(0, 2));
	reconfigure(0, OPEN "operator = us\npeer = %b\n");
	assert_false(offers(0, 1));
}

static bool seed_is_up(void)
{
	return status_of(1, 0).up;
}

static void a_silent_seed_is_dialled_ever_more_seldom(void **state)
{
	(void)state;
	start(1, OPEN "seed = %a 192.0.0.1\n");
	run(600000, NULL);
	assert_in_range(world.hellos, 4 * 10, 4 * 18);
	start(0, OPEN);
	assert_true(run(70000, seed_is_up));
}

static bool tells_us(void)
{
	const struct mesh_relay *relay =
		mesh_find(world.relays[2].core, world.relays[1].key.public_key);
	return relay && relay->neighbour;
}

static bool tells_us_no_more(void)
{
	return !tells_us();
}

// It has 32 others, or keeps records to itself. Others have told of 16 meanwhile.
static void a_neighbour_that_tells_of_nothing_is_replaced(void **state)
{
	(void)state;
	join_all();
	assert_true(run(60000, tells_us));
	struct mesh_core *core = world.relays[2].core;
	struct mesh_link *link = mesh_find(core, world.relays[1].key.public_key)->link;
	core->gossip.recent += MESH_TELLS;
	link->tells = true;
	run(20000, NULL);
	assert_true(tells_us());
	link->tells = false;
	assert_true(run(20000, tells_us_no_more));
	run(MESH_FULL_MS - 20000, NULL);
	assert_false(tells_us());
	assert_true(run(60000, tells_us));
}

// Returns when c has chosen b as a neighbour, or 0 if b is none.
static uint64_t chosen_ms(void)
{
	const struct mesh_neighbour *list = world.relays[2].core->neighbours.list;
	for (unsigned i = 0; i < MESH_NEIGHBOURS; i++)
		if (list[i].set &&
			memcmp(list[i].id, world.relays[1].key.public_key, TRUNK_ID_SIZE) == 0)
			return list[i].since_ms;
	return 0;
}

static void grow_book(unsigned to)
{
	struct mesh_core *core = world.relays[2].core;
	while (core->book->count < to)
		learn(core, 0x0B000001 + (core->book->count << 16));
	run(20000, NULL);
}

static void a_draw_from_the_first_records_is_repeated(void **state)
{
	(void)state;
	join_all();
	assert_true(run(30000, tells_us));
	const uint64_t first_ms = chosen_ms();
	grow_book(RELAYS * MESH_GROWN - 1);
	assert_int_equal(chosen_ms(), first_ms);
	grow_book(RELAYS * MESH_GROWN);
	assert_int_not_equal(chosen_ms(), first_ms);
}

static void a_later_flood_of_records_displaces_no_neighbour(void **state)
{
	(void)state;
	join_all();
	assert_true(run(30000, tells_us));
	const uint64_t first_ms = chosen_ms();
	run(MESH_YOUNG_MS, NULL);
	grow_book(100);
	assert_int_equal(chosen_ms(), first_ms);
}

static void a_restarted_relay_remembers_whom_it_knew(void **state)
{
	(void)state;
	static uint8_t file[MESH_CORE_FILE_MAX];
	join_all();
	size_t size = mesh_core_write(world.relays[1].core, file);
	const uint64_t made_ms = world.relays[1].core->self.made_ms;
	stop_core(1);
	memset(world.relays[1].trunks, 0, sizeof(world.relays[1].trunks));
	config_free(world.relays[1].config);
	world.relays[1].config = configure(1, OPEN); // its seed is gone
	world.relays[0].plugged = false;
	start_core(1);
	assert_int_equal(mesh_core_read(world.relays[1].core, file, size, world.now_ms,
				 1700000000000 + world.now_ms),
		0);
	run(20000, NULL);
	assert_true(status_of(1, 2).up);
	// Nothing has changed, so its record has not either.
	assert_int_equal(world.relays[1].core->self.made_ms, made_ms);
}

static void a_closed_site_knows_its_peers_only(void **state)
{
	(void)state;
	start(0, "mode = open\nprivate = yes\npeer = %b 192.0.1.1\n");
	start(1, "mode = closed\nprivate = yes\npeer = %a\n");
	start(2, OPEN "seed = %a 192.0.0.1\n");
	run(120000, NULL);
	assert_true(status_of(0, 1).up);
	assert_true(status_of(2, 0).up);
	assert_non_null(entry_of(0, 1));
	assert_non_null(entry_of(1, 0));
	assert_null(entry_of(1, 2));
	assert_null(entry_of(2, 1)); // nobody passes its record on
	assert_int_equal(status_of(2, 1).state, 99);
}

static void an_address_of_a_private_network_is_not_taken(void **state)
{
	(void)state;
	start(0, "mode = open\n"); // at 192.0.0.1, which is none of the Internet's
	start(1, "mode = open\nseed = %a 192.0.0.1\n");
	run(20000, NULL);
	assert_true(status_of(1, 0).up);
	assert_null(entry_of(1, 0));
	reconfigure(0, OPEN);
	run(20000, NULL);
	assert_null(entry_of(1, 0));
}

static bool has_clone(unsigned i)
{
	struct mesh_figures figures;
	mesh_core_figures(world.relays[i].core, &figures);
	return figures.has_clone;
}

// a gets such a record from others, signed with its own key.
static void tell_of_own_key(uint32_t address)
{
	struct mesh_core *core = world.relays[0].core;
	const struct record record = record_at(address, core->book->wall_ms);
	uint8_t bytes[RECORD_MAX];
	struct mesh_entry *entry;
	const size_t size = record_build(bytes, sizeof(bytes), &record, &core->self.signer);
	assert_int_equal(mesh_book_take(core->book, bytes, size, &core->gossip.judge, &entry),
		MESH_UNWANTED);
}

static void a_copied_key_is_noticed(void **state)
{
	(void)state;
	join_all();
	run(5000, NULL);
	tell_of_own_key(0xC0000001); // its own place: made before a crash
	assert_false(has_clone(0));
	run(5000, NULL);
	tell_of_own_key(0xC0000105);
	assert_true(has_clone(0));
	assert_false(has_clone(1));
	const uint64_t told_ms = world.relays[0].core->book->clone_ms;
	run(11 * 60000, NULL);
	assert_true(entry_of(1, 0)->made_ms > told_ms); // others find it here again
	assert_true(has_clone(0));
	run(20 * 60000, NULL);
	assert_false(has_clone(0)); // the copy has a key of its own now
}

static void a_copied_key_is_noticed_in_the_configuration(void **state)
{
	(void)state;
	start(0, "mode = closed\npeer = %a 192.0.0.1\npeer = %b 192.0.1.1\n"); // as all have it
	assert_false(has_clone(0));
	reconfigure(0, "mode = closed\npeer = %a 192.0.0.77\n");
	assert_true(has_clone(0));
	reconfigure(0, "mode = closed\npeer = %a 11.0.0.1\n"); // perhaps the outside of its NAT
	assert_false(has_clone(0));
}

#define PEERS "mode = closed\npeer = %a 192.0.0.1\npeer = %b 192.0.1.1\n"

static bool all_know_of_copy(void)
{
	return has_clone(0) && has_clone(2) && status_of(1, 0).has_clone;
}

// c is a copy of a, at another address.
static void a_copied_key_is_noticed_in_a_closed_mesh(void **state)
{
	(void)state;
	world.relays[2].key = world.relays[0].key;
	start(0, PEERS);
	start(1, PEERS);
	run(60000, NULL);
	start(2, "mode = closed\npeer = %b 192.0.1.1\n");
	assert_true(run(90000, all_know_of_copy));
	for (unsigned s = 0; s < 1500; s += 5) {
		run(5000, NULL);
		assert_true(all_know_of_copy() && !has_clone(1));
	}
	reconfigure(2, "mode = off\n");
	run(240000, NULL);
	assert_false(has_clone(0) || status_of(1, 0).has_clone);
}

static bool has_false_alarm(void)
{
	return has_clone(0) || has_clone(2) || status_of(1, 0).has_clone;
}

// a moves to the machine c. Later it returns to its first machine, with a new dataplane.
static void a_moved_key_is_no_copy(void **state)
{
	(void)state;
	const char *dials = "mode = closed\npeer = %b 192.0.1.1\n";
	world.relays[2].key = world.relays[0].key;
	start(0, dials);
	start(1, "mode = closed\npeer = %a\n");
	start(2, "mode = off\n");
	for (unsigned from = 0, move = 0; move < 4; from = 2 - from, move++) {
		assert_false(run(30000, has_false_alarm));
		assert_true(status_of(from, 1).up);
		reconfigure(from, "mode = off\n");
		stop_core(2 - from);
		world.relays[2 - from].instance += 10;
		start_core(2 - from);
		reconfigure(2 - from, dials);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(one_seed_is_enough),
		TEST(clients_get_records_from_a_point_on),
		TEST(clients_draw_networks),
		TEST(a_dead_relay_is_not_offered),
		TEST(closed_relays_offer_their_operators_peers),
		TEST(a_wrong_clock_is_outvoted),
		TEST(a_clock_that_was_ahead_is_set_right),
		TEST(a_moved_relay_is_found_by_its_key),
		TEST(half_of_all_trunks_are_for_relays_known_for_long),
		TEST(a_silent_seed_is_dialled_ever_more_seldom),
		TEST(a_neighbour_that_tells_of_nothing_is_replaced),
		TEST(a_draw_from_the_first_records_is_repeated),
		TEST(a_later_flood_of_records_displaces_no_neighbour),
		TEST(a_restarted_relay_remembers_whom_it_knew),
		TEST(a_closed_site_knows_its_peers_only),
		TEST(a_copied_key_is_noticed),
		TEST(a_copied_key_is_noticed_in_a_closed_mesh),
		TEST(a_moved_key_is_no_copy),
		TEST(a_copied_key_is_noticed_in_the_configuration),
		TEST(an_address_of_a_private_network_is_not_taken),
	};
	return cmocka_run_group_tests(tests, sodium, NULL);
}
