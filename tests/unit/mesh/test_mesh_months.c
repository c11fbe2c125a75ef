// SPDX-License-Identifier: BSD-3-Clause
// Meshes of 2 to 5 relays run for days on the virtual clock of mesh_world.h, with outages and
// restarts. After each of these, every relay has to reach every other one.
//
//    DAYS=90 SEED=7 build/tests/test_mesh_months ['mesh PNS']       the default is one day
//
// A mesh is a word with a letter for each relay. The first relay is the seed of the others.
//    P  public       F  a public address behind a stateful firewall
//    N  behind a NAT       S  behind a symmetric NAT
#define WORLD_RELAYS 5
#include "tests/unit/fixtures/mesh_world.h"

enum {
	MINUTE = 60000,
	HOUR = 60 * MINUTE,
	DAY = 24 * HOUR,
	// A lost relay is tried again, and then a changed record may have to wait.
	HEALED_MS = MESH_TRIED_MS + MESH_SELF_CHANGE_MS + 4 * MINUTE,
};

enum outage { LINK, CONTROL_PLANE, MACHINE, OUTAGES };

static const char *kinds;
static unsigned count, caller, callee;
static uint64_t begun_ms;
static char last_outage[80];
static struct {
	uint8_t bytes[MESH_CORE_FILE_MAX];
	size_t size;
} books[RELAYS];

static struct net_endpoint place(unsigned network, uint16_t port)
{
	return (struct net_endpoint){
		.address = net_address_v4((uint8_t[]){(uint8_t)network, 0, 0, 1}), .port = port};
}

static void begin(const char *mesh)
{
	kinds = mesh;
	last_outage[0] = 0;
	count = (unsigned)strlen(mesh);
	begun_ms = world.now_ms;
	for (unsigned i = 0; i < count; i++) {
		struct relay *relay = &world.relays[i];
		const bool nat = kinds[i] == 'N' || kinds[i] == 'S';
		relay->at = place(nat ? 10 : 60 + i, 3478);
		if (kinds[i] != 'P')
			relay->outside = nat ? place(70 + i, 40000) : relay->at;
		relay->symmetric = kinds[i] == 'S';
		start(i, i == 0 ? "mode = open\n" : "mode = open\nseed = %a 60.0.0.1\n");
	}
	run(HEALED_MS, NULL);
}

// ---- outages ----

static void go_down(unsigned i, enum outage outage)
{
	struct relay *relay = &world.relays[i];
	relay->plugged = outage == CONTROL_PLANE;
	if (outage == LINK)
		return;
	books[i].size = mesh_core_write(relay->core, books[i].bytes);
	stop_core(i);
	if (outage == CONTROL_PLANE)
		return;
	for (unsigned k = 0; k < TRUNKS; k++)
		relay->trunks[k].live = false;
	relay->plane.way_count = 0;
	relay->instance += RELAYS;
}

static void come_back(unsigned i, bool with_book)
{
	struct relay *relay = &world.relays[i];
	relay->plugged = true;
	if (relay->core)
		return;
	start_core(i);
	if (with_book)
		assert_int_equal(mesh_core_read(relay->core, books[i].bytes, books[i].size,
					 world.now_ms, wall_ms(relay)),
			0);
}

// ---- what has to hold ----

static struct mesh_figures figures_of(unsigned i)
{
	struct mesh_figures figures;
	mesh_core_figures(world.relays[i].core, &figures);
	return figures;
}

static bool is_running(unsigned i)
{
	return world.relays[i].core && world.relays[i].plugged;
}

static bool joined(void)
{
	return status_of(caller, callee).up && status_of(callee, caller).up;
}

static void expect(bool good, unsigned relay, const char *otherwise)
{
	if (!good)
		fail_msg("mesh %s, hour %u: relay %u %s%s", kinds,
			(unsigned)((world.now_ms - begun_ms) / HOUR), relay, otherwise,
			last_outage);
}

static void expect_reached(unsigned i)
{
	struct api_trunk_name trunk;
	callee = i;
	for (caller = 0; caller < count; caller++) {
		if (caller == callee || !is_running(caller))
			continue;
		(void)mesh_core_reach(
			world.relays[caller].core, world.relays[callee].key.public_key, &trunk);
		expect(run(30000, joined), callee, "is not reached");
	}
}

static void expect_healed(void)
{
	run(HEALED_MS, NULL);
	// A trunk serves both directions, so the relay that is called first is drawn.
	for (unsigned k = 0, first = randombytes_uniform(count); k < count; k++) {
		const unsigned i = (first + k) % count;
		if (!is_running(i))
			continue;
		expect(kinds[i] == 'P' || !figures_of(i).is_public, i, "claims to be public");
		expect(kinds[i] == 'P' || figures_of(i).anchors > 0, i, "has no anchor");
		expect_reached(i);
	}
}

// ---- tests ----

static void the_seed_stays_public_although_no_new_relay_dials_it(void **state)
{
	(void)state;
	begin("PNN");
	go_down(2, MACHINE); // for good
	run(DAY + 2 * HOUR, NULL);
	assert_true(figures_of(0).is_public);
}

static void a_seed_that_restarts_without_its_book_is_an_anchor(void **state)
{
	(void)state;
	begin("PSS");
	go_down(0, CONTROL_PLANE);
	come_back(0, false);
	run(HOUR, NULL);
	go_down(1, MACHINE);
	run(2 * MINUTE, NULL);
	come_back(1, false);
	expect_healed();
}

static void an_anchor_is_not_left_for_a_public_relay_that_is_down(void **state)
{
	(void)state;
	begin("PPS");
	go_down(1, MACHINE);
	go_down(0, CONTROL_PLANE);
	come_back(0, false);
	run(HEALED_MS, NULL);
	const uint64_t changed_ms = world.relays[2].core->anchors.changed_ms;
	expect_healed();
	assert_false(figures_of(0).is_public);
	assert_int_equal(world.relays[2].core->anchors.changed_ms, changed_ms);
}

static void a_relay_that_gets_a_firewall_ceases_to_be_public(void **state)
{
	(void)state;
	begin("PPS");
	assert_true(figures_of(1).is_public);
	kinds = "PFS";
	world.relays[1].outside = world.relays[1].at;
	go_down(1, MACHINE);
	run(5 * MINUTE, NULL);
	come_back(1, true);
	run(2 * DAY, NULL);
	expect_healed();
}

// Takes one relay or all of them down, for `longest` ms at most.
static void have_outage(uint64_t longest)
{
	static const uint64_t lengths[] = {
		10000, 10000, 2 * MINUTE, 2 * MINUTE, 15 * MINUTE, HOUR, 5 * HOUR, 3 * DAY};
	const enum outage outage = randombytes_uniform(OUTAGES);
	// The first four are short. A control plane is restarted before its trunks' keys expire.
	const uint64_t length = lengths[randombytes_uniform(outage == CONTROL_PLANE ? 4 : 8)];
	const unsigned which = randombytes_uniform(count + 1);
	bool has_public = false;
	snprintf(last_outage, sizeof(last_outage), " after an outage of kind %d at relay %u, %u s",
		(int)outage, which, (unsigned)(length / 1000));
	for (unsigned i = 0; i < count; i++) {
		if (which == i || which == count)
			go_down(i, outage);
		has_public |= kinds[i] == 'P' && is_running(i);
	}
	run(length < longest ? length : longest, NULL);
	if (has_public && length >= HOUR)
		expect_healed();
	// Without its book and its trunks, a relay cannot know that it has just opened its
	// firewall. docs/operators/mesh.md names this limit.
	const bool still_open = outage == MACHINE && length < MAPPING_MS;
	for (unsigned i = 0; i < count; i++)
		come_back(i, randombytes_uniform(4) != 0 || (kinds[i] == 'F' && still_open));
}

static void lives_with_outages(void **state)
{
	const char *days = getenv("DAYS");
	const uint64_t life = (days ? strtoull(days, NULL, 10) : 1) * DAY;
	begin(*state);
	for (unsigned turn = 0; world.now_ms < begun_ms + life; turn++) {
		// Some state expires only after a whole day of calm.
		run(turn % 32 == 31 ? DAY + HOUR : randombytes_uniform(2 * HOUR), NULL);
		have_outage(life / 30);
		expect_healed();
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)
#define MESH(word)                                                                                 \
	((struct CMUnitTest){                                                                      \
		"mesh " word, lives_with_outages, make_world, end_world, (char[]){word}})

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		TEST(the_seed_stays_public_although_no_new_relay_dials_it),
		TEST(a_seed_that_restarts_without_its_book_is_an_anchor),
		TEST(an_anchor_is_not_left_for_a_public_relay_that_is_down),
		TEST(a_relay_that_gets_a_firewall_ceases_to_be_public),
		MESH("PN"),
		MESH("PNS"),
		MESH("PPNN"),
		MESH("PFFS"),
		MESH("PPFNS"),
	};
	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return cmocka_run_group_tests(tests, sodium, NULL);
}
