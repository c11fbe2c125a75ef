// SPDX-License-Identifier: BSD-3-Clause
// Circuits as clients build them: over several relays, with lost and repeated pieces, up to each
// limit, and against relays and clients that do not keep to the rules.
#include "tests/unit/fixtures/onion_world.h"

static struct net_endpoint place_of(unsigned relay)
{
	return world.relays[relay].circuits[world.relays[relay].circuit_count - 1].made.place;
}

static const struct made_circuit *last_of(unsigned relay)
{
	assert_true(world.relays[relay].circuit_count > 0);
	return &world.relays[relay].circuits[world.relays[relay].circuit_count - 1];
}

static uint64_t counted(unsigned relay, enum onion_counter counter)
{
	return onion_core_counter(world.relays[relay].core, counter);
}

// A circuit to the first relay. hops: that may follow.
static void begin(unsigned hops)
{
	struct asking asking;
	struct onion_grant grant;
	struct onion_keys keys;
	ask(&asking, 0, CELL_SMALL);
	send_all(&asking, 0, &client_at, -1, hops, 2);
	assert_int_equal(answered(&asking, &client_at, &grant, &keys), 0);
	assert_memory_equal(last_of(0)->set.key_away, keys.away, sizeof(keys.away));
	assert_memory_equal(last_of(0)->set.key_back, keys.back, sizeof(keys.back));
	assert_memory_equal(last_of(0)->set.path_key, keys.path, sizeof(keys.path));
	assert_memory_equal(&last_of(0)->set.client, &client_at, sizeof(client_at));
	assert_int_equal(last_of(0)->set.class, CELL_SMALL);
	assert_true(grant.has_handle);
	assert_int_equal(grant.handle.generation, last_of(0)->made.handle[3]);
	assert_int_equal(grant.keepalive, CELL_SILENT_S);
}

// Goes on from relay `at` to another one. Returns as answered().
static int extend(unsigned at, unsigned to, unsigned of)
{
	const struct net_endpoint place = place_of(at);
	struct asking asking;
	struct onion_grant grant;
	struct onion_keys keys;
	ask(&asking, to, CELL_SMALL);
	send_all(&asking, at, &place, (int)to, 0, of);
	int result = answered(&asking, &place, &grant, &keys);
	if (result == 0) {
		assert_false(grant.has_handle);
		assert_memory_equal(last_of(to)->set.key_away, keys.away, sizeof(keys.away));
		assert_int_equal(last_of(to)->set.client.address.family, NET_TRUNK);
		assert_true(sodium_is_zero(last_of(to)->set.path_key, 16));
		assert_memory_equal(last_of(at)->join.handle, last_of(at)->made.next, 8);
		assert_memory_equal(last_of(at)->join.far_handle, last_of(to)->made.handle, 8);
		assert_int_equal(last_of(at)->join.slot, to);
	}
	return result;
}

static void a_circuit_over_four_relays(void **state)
{
	(void)state;
	begin(3);
	assert_int_equal(extend(0, 1, 8), 0);
	assert_int_equal(extend(1, 2, 9), 0);
	assert_int_equal(extend(2, 3, 9), 0);
	assert_int_equal(counted(0, ONION_COUNTER_extended), 1);
	// The last relay has no way on: three were allowed to follow.
	assert_int_equal(extend(3, 0, 9), NATIVE_REFUSED_RELAY_UNKNOWN);
	assert_int_equal(counted(3, ONION_COUNTER_refused_hops), 1);
	// Only the first relay has heard of the client's address.
	for (unsigned i = 1; i < RELAYS; i++)
		assert_int_equal(last_of(i)->set.client.address.family, NET_TRUNK);
}

static void it_never_leads_back(void **state)
{
	(void)state;
	begin(4);
	assert_int_equal(extend(0, 0, 8), NATIVE_REFUSED_RELAY_UNKNOWN);
	assert_int_equal(extend(0, 1, 8), 0);
	assert_int_equal(extend(1, 0, 8), NATIVE_REFUSED_RELAY_UNKNOWN);
	assert_int_equal(extend(1, 1, 8), NATIVE_REFUSED_RELAY_UNKNOWN);
	assert_int_equal(extend(1, 2, 8), 0);
	assert_int_equal(world.relays[0].circuit_count, 1);
}

static void lost_pieces_are_repeated(void **state)
{
	(void)state;
	struct asking asking;
	struct onion_grant grant;
	struct onion_keys keys;
	begin(4);
	const struct net_endpoint place = place_of(0);
	ask(&asking, 1, CELL_LARGE);
	world.lost = 1;
	send_all(&asking, 0, &place, 1, 0, 2);
	assert_int_equal(answered(&asking, &place, &grant, &keys), -1);
	send_part(&asking, 0, &place, 1, 0, 0, 2);
	assert_int_equal(answered(&asking, &place, &grant, &keys), 0);
	// The same answer again, from the same circuit.
	const struct onion_keys first = keys;
	send_all(&asking, 0, &place, 1, 0, 2);
	assert_int_equal(answered(&asking, &place, &grant, &keys), 0);
	assert_memory_equal(&keys, &first, sizeof(keys));
	assert_int_equal(world.relays[1].circuit_count, 1);
	assert_int_equal(counted(1, ONION_COUNTER_answered_again), 2);
	assert_int_equal(counted(1, ONION_COUNTER_begun_large), 1);
}

static void a_refusal_comes_back(void **state)
{
	(void)state;
	begin(4);
	world.relays[1].silent = NATIVE_REFUSED_RELAY_SILENT;
	assert_int_equal(extend(0, 1, 8), NATIVE_REFUSED_RELAY_SILENT);
	world.relays[1].silent = 0;
	world.relays[1].set_result = -ENOSPC;
	assert_int_equal(extend(0, 1, 8), NATIVE_REFUSED_FULL);
	onion_core_drain(world.relays[1].core, true);
	assert_int_equal(extend(0, 1, 8), NATIVE_REFUSED_DRAINING);
	onion_core_drain(world.relays[1].core, false);
	// Another relay may be tried, but not any number of them.
	assert_int_equal(extend(0, 2, 8), 0);
	assert_int_equal(extend(0, 3, 8), NATIVE_REFUSED_BUSY);
}

static void a_network_gets_a_share(void **state)
{
	(void)state;
	struct net_endpoint from = client_at;
	struct asking asking;
	struct onion_grant grant;
	struct onion_keys keys;
	unsigned made = 0;
	for (unsigned i = 0; i < 60; i++) {
		from.address.bytes[3] = (uint8_t)i;
		ask(&asking, 0, CELL_SMALL);
		send_all(&asking, 0, &from, -1, 0, 2);
		made += answered(&asking, &from, &grant, &keys) == 0;
	}
	assert_int_equal(made, 50); // a quarter of 200
	from.address.bytes[2] = 3;
	send_all(&asking, 0, &from, -1, 0, 2);
	assert_int_equal(answered(&asking, &from, &grant, &keys), 0);
	world.now_ms += 1000;
	from = client_at;
	send_all(&asking, 0, &from, -1, 0, 2);
	assert_int_equal(answered(&asking, &from, &grant, &keys), 0);
}

static void a_relay_gets_a_share(void **state)
{
	(void)state;
	unsigned made = 0, refused = 0;
	for (unsigned i = 0; i < 30; i++) {
		world.relays[0].core->rates.second = 0; // the client has many networks
		begin(4);
		int result = extend(0, 1, 2);
		made += result == 0;
		refused += result == NATIVE_REFUSED_BUSY;
	}
	assert_int_equal(made, ONION_RELAY_SECOND);
	assert_int_equal(refused, 30 - ONION_RELAY_SECOND);
}

static void nothing_is_left_of_a_circuit(void **state)
{
	(void)state;
	struct onion_core *core = world.relays[0].core;
	struct api_circuit_name name;
	begin(4);
	assert_int_equal(extend(0, 1, 8), 0);
	memcpy(name.handle, last_of(0)->made.handle, sizeof(name.handle));
	onion_core_ended(core, &name);
	assert_true(sodium_is_zero(
		(const uint8_t *)core->circuits, core->circuit_room * sizeof(*core->circuits)));
	world.now_ms += ONION_CREATION_MS;
	onion_core_tick(core, world.now_ms);
	assert_true(sodium_is_zero(
		(const uint8_t *)core->creations, ONION_CREATIONS_MAX * sizeof(*core->creations)));
	// It can not go on any more.
	assert_int_equal(extend(0, 2, 8), NATIVE_REFUSED_NOT_SERVED);
}

// Another relay than the one that was asked answers, or it answers what was not asked.
static void strangers_join_nothing(void **state)
{
	(void)state;
	uint8_t message[NATIVE_MESSAGE_MAX];
	begin(4);
	struct onion_core *core = world.relays[0].core;
	const struct net_endpoint place = place_of(0);
	struct asking asking;
	ask(&asking, 1, CELL_SMALL);
	world.lost = 2;
	send_all(&asking, 0, &place, 1, 0, 2);
	const struct onion_circuit *circuit = &core->circuits[0];
	struct onion_extended forged = {.transaction = circuit->asks,
		.asker = circuit->next,
		.end = {1, 1},
		.part = {.of = 1, .size = 3, .bytes = (const uint8_t *)"abc"}};
	const struct api_trunk_name trunk = {.slot = 2, .generation = 1};
	size_t size = onion_extended_build(message, sizeof(message), &forged);
	onion_core_relay(
		core, world.relays[2].key.public_key, false, &trunk, message, size, world.now_ms);
	forged.asker.index++;
	size = onion_extended_build(message, sizeof(message), &forged);
	onion_core_relay(
		core, world.relays[1].key.public_key, false, &trunk, message, size, world.now_ms);
	assert_false(circuit->extended);
	assert_int_equal(world.inbox_count, 0);
	assert_true(sodium_is_zero(last_of(0)->join.handle, 8));
}

static void without_trunks_there_are_none(void **state)
{
	(void)state;
	struct asking asking;
	struct onion_grant grant;
	struct onion_keys keys;
	struct relay *relay = &world.relays[0];
	assert_int_equal(relay->settings, 16384);
	relay->config->federation.mode = CONFIG_FEDERATION_OFF;
	onion_core_reconfigure(relay->core, relay->config, &relay->key);
	assert_int_equal(relay->settings, 0);
	ask(&asking, 0, CELL_SMALL);
	send_part(&asking, 0, &client_at, -1, 0, 0, 2);
	assert_int_equal(answered(&asking, &client_at, &grant, &keys), NATIVE_REFUSED_NOT_SERVED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_world, end_world)
	const struct CMUnitTest tests[] = {
		TEST(a_circuit_over_four_relays),
		TEST(it_never_leads_back),
		TEST(lost_pieces_are_repeated),
		TEST(a_refusal_comes_back),
		TEST(a_network_gets_a_share),
		TEST(a_relay_gets_a_share),
		TEST(nothing_is_left_of_a_circuit),
		TEST(strangers_join_nothing),
		TEST(without_trunks_there_are_none),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
