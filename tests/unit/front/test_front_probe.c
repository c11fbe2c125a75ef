// SPDX-License-Identifier: BSD-3-Clause
// The relay's own two clients, on a virtual clock and with a relay that is played here: they get
// allocations, measure, count what is lost, and find out that the dataplane was restarted.
#include "front/probes.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <string.h>

enum { ROUND_TRIP_US = 700 };

static struct {
	struct probe probe;
	uint64_t now_us;
	bool has[PROBE_CLIENTS]; // an allocation
	bool deaf, loses;        // answers nothing; loses data only
	bool taken;              // Allocate finds something at its place
	bool full;               // a quota refuses the second client
	unsigned requests, challenges;
} world;

static struct net_endpoint relayed(unsigned client)
{
	return (struct net_endpoint){.address = {.family = NET_IPV4, .bytes = {192, 0, 2, 1}},
		.port = (uint16_t)(50000 + client)};
}

static void answer(unsigned client, const struct stun_message *m, unsigned code)
{
	uint8_t bytes[256];
	struct stun_builder b = stun_begin(bytes, sizeof(bytes), m->method,
		code ? STUN_ERROR : STUN_SUCCESS, stun_transaction(m));
	const struct net_endpoint at = relayed(client);
	if (code)
		stun_add_error(&b, code, NULL);
	if (code == 401) {
		stun_add(&b, STUN_REALM, "lab", 3);
		stun_add(&b, STUN_NONCE, "nonce", 5);
	}
	if (!code && m->method == STUN_ALLOCATE)
		stun_add_xor_address(&b, STUN_XOR_RELAYED_ADDRESS, &at);
	probe_take(&world.probe, client, bytes, stun_finish(&b), world.now_us);
}

static void relay_data(const struct stun_message *m)
{
	uint8_t bytes[256];
	struct stun_attribute a;
	const struct net_endpoint from = relayed(0);
	assert_true(stun_find(m, STUN_DATA_ATTRIBUTE, &a));
	if (world.loses || !world.has[0] || !world.has[1])
		return;
	struct stun_builder b =
		stun_begin(bytes, sizeof(bytes), STUN_DATA, STUN_INDICATION, stun_transaction(m));
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &from);
	stun_add(&b, STUN_DATA_ATTRIBUTE, a.value, a.length);
	probe_take(&world.probe, 1, bytes, stun_finish(&b), world.now_us + ROUND_TRIP_US);
}

static void to_relay(void *context, unsigned client, const uint8_t *datagram, size_t length)
{
	struct stun_message m;
	struct stun_attribute a;
	struct stun_key key;
	uint32_t lifetime = 1;
	(void)context;
	assert_int_equal(stun_parse(datagram, length, &m), 0);
	if (world.deaf)
		return;
	if (m.class == STUN_INDICATION) {
		relay_data(&m);
		return;
	}
	if (m.method == STUN_BINDING) {
		answer(client, &m, 0);
		return;
	}
	world.requests++;
	if (!m.integrity_offset) {
		world.challenges++;
		answer(client, &m, 401);
		return;
	}
	assert_int_equal(
		stun_key_long_term(STUN_PASSWORD_MD5, "own", 3, "lab", "word", 4, &key), 0);
	assert_int_equal(stun_verify_integrity(&m, &key), 0);
	if (stun_find(&m, STUN_LIFETIME, &a))
		assert_int_equal(stun_read_u32(&a, &lifetime), 0);
	if (m.method == STUN_ALLOCATE && world.taken)
		answer(client, &m, 437);
	else if (m.method == STUN_ALLOCATE && world.full && client == 1)
		answer(client, &m, 486);
	else if (m.method != STUN_ALLOCATE && !world.has[client])
		answer(client, &m, 437);
	else {
		world.has[client] = lifetime != 0;
		answer(client, &m, 0);
	}
}

static void run(unsigned seconds)
{
	for (unsigned i = 0; i < seconds * 10; i++) {
		world.now_us += PROBE_TICK_US;
		if (!probe_idle(&world.probe))
			probe_tick(&world.probe, world.now_us);
	}
}

static int set_up(void **state)
{
	(void)state;
	memset(&world, 0, sizeof(world));
	world.now_us = 1000000;
	world.probe.send = to_relay;
	probe_begin(&world.probe, NET_IPV4, "own", "word", world.now_us);
	return 0;
}

static uint64_t came(void)
{
	uint64_t count = 0;
	for (unsigned i = 0; i <= PROBE_BUCKETS; i++)
		count += world.probe.histogram.buckets[i];
	return count;
}

static void test_measures(void **state)
{
	(void)state;
	assert_int_equal(probe_loss(&world.probe), -1);
	run(10);
	assert_in_range(came(), 90, 100);
	assert_int_equal(world.probe.histogram.buckets[1], came()); // up to 1 ms
	assert_int_equal(world.probe.histogram.lost, 0);
	assert_int_equal(probe_loss(&world.probe), 0);
	assert_int_equal(world.challenges, 2);
	// An hour: allocations and permissions are renewed in time.
	const unsigned before = world.requests;
	run(3600);
	assert_in_range(world.requests - before, 2 * (359 + 12), 2 * (361 + 16));
	assert_int_equal(world.probe.histogram.lost, 0);
}

static void test_counts_what_is_lost(void **state)
{
	(void)state;
	run(10);
	world.loses = true;
	run(10);
	assert_in_range(world.probe.histogram.lost, 75, 85); // the last 20 may still come
	assert_true(probe_loss(&world.probe) > 300);
	world.loses = false;
	run(60);
	assert_int_equal(probe_loss(&world.probe), 0);
}

static void test_a_relay_that_says_nothing(void **state)
{
	(void)state;
	world.deaf = true;
	run(2);
	assert_int_equal(probe_loss(&world.probe), -1);
	run(5);
	assert_int_equal(probe_loss(&world.probe), 1000);
	world.deaf = false;
	run(60);
	assert_int_equal(probe_loss(&world.probe), 0);
}

static void test_a_restarted_dataplane(void **state)
{
	(void)state;
	run(10);
	const uint64_t before = came();
	world.has[0] = world.has[1] = false;
	run(10);
	assert_in_range(came() - before, 40, 90);
}

static void test_a_quota_is_no_loss(void **state)
{
	(void)state;
	world.full = true;
	run(15);
	assert_int_equal(probe_loss(&world.probe), 0);
	world.full = false;
	run(15);
	assert_int_equal(world.probe.histogram.lost, 0);
	world.loses = true; // relayed data only, so the probe has to use its allocations again
	run(5);
	assert_true(probe_loss(&world.probe) > 0);
}

static void test_gives_back(void **state)
{
	(void)state;
	run(5);
	assert_true(world.has[0] && world.has[1]);
	probe_end(&world.probe);
	assert_false(probe_idle(&world.probe));
	run(1);
	assert_true(probe_idle(&world.probe));
	assert_false(world.has[0] || world.has[1]);
}

// The first Refresh is lost, as while the control plane starts, or only one allocation has ended.
static void test_goes_on(void **state)
{
	(void)state;
	for (unsigned ended = 0; ended < 2; ended++) {
		run(5);
		world.deaf = true;
		probe_end(&world.probe);
		probe_tick(&world.probe, world.now_us);
		world.deaf = false;
		world.has[1] = !ended;
		const uint64_t before = came(), lost = world.probe.histogram.lost;
		probe_resume(&world.probe, world.now_us);
		run(10);
		assert_true(world.has[0] && world.has[1]);
		assert_in_range(came() - before, 80, 100);
		assert_int_equal(world.probe.histogram.lost, lost);
	}
}

// A drain that is taken back at once: other sockets would leave allocations behind, for which the
// next drain waits.
static void test_keeps_its_sockets(void **state)
{
	(void)state;
	struct probes probes;
	struct metrics_message message = {.user = "own",
		.password = "word",
		.self = {.address = {.family = NET_IPV4, .bytes = {127, 0, 0, 1}}, .port = 9}};
	const struct net_endpoint at = message.self;
	probes_open(&probes, -1);
	probes_set(&probes, &message);
	probes.self.clients[0].relayed = relayed(0);
	message.self.port = 0;
	probes_set(&probes, &message);
	assert_false(probes.self.wanted);
	message.self = at;
	probes_set(&probes, &message);
	assert_true(probes.self.wanted);
	assert_int_equal(probes.self.clients[0].relayed.port, relayed(0).port);
	probes.self.send = to_relay;
	world.deaf = true;
	probes_close(&probes);
}

static void test_places_that_are_taken(void **state)
{
	(void)state;
	world.taken = true;
	run(1);
	assert_true(world.probe.stuck);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_measures, set_up),
		cmocka_unit_test_setup(test_counts_what_is_lost, set_up),
		cmocka_unit_test_setup(test_a_relay_that_says_nothing, set_up),
		cmocka_unit_test_setup(test_a_restarted_dataplane, set_up),
		cmocka_unit_test_setup(test_a_quota_is_no_loss, set_up),
		cmocka_unit_test_setup(test_gives_back, set_up),
		cmocka_unit_test_setup(test_goes_on, set_up),
		cmocka_unit_test_setup(test_keeps_its_sockets, set_up),
		cmocka_unit_test_setup(test_places_that_are_taken, set_up),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
