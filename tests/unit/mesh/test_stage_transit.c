// SPDX-License-Identifier: BSD-3-Clause
// Relays that reach each other only by way of a third one: their frames go inside its trunks, and
// it can neither read nor change them.
//
//   caller -- A ==== C ==== B -- callee        A and B: a trunk inside the other two
#define WORLD_WORKERS 3
#include "tests/unit/fixtures/trunk_world.h"
#include "tests/unit/fixtures/trunk_frame.h"

#include <errno.h>

static const uint8_t letter[1500] = {0x11, 0x22, 0x33, [200] = 0xAB, [1100] = 0xCD};
static uint8_t message[2048];

// The trunks to C, and C's to the others.
static struct api_trunk_name to_c[2], from_c[2];

static struct api_trunk_set keys_between(unsigned relay, unsigned other, unsigned pair)
{
	const unsigned later = relay > other;
	struct api_trunk_set set = {
		.slot = API_TRUNK_NEW,
		.sequence_spaces = TRUNK_SPACES_MAX,
		.remote = relay_at(other, 0),
		.server = relay_at(relay, 0),
		.receive_index = 5000 + 2 * pair + later,
		.send_index = 5000 + 2 * pair + !later,
		.lifetime_ms = TRUNK_KEYS_MS,
		.room = TRUNK_ROOM_LARGE,
		.flags = API_TRUNK_PEER,
	};
	relay_id(other, set.relay_id);
	memset(set.receive_key, (int)(0x50 + 2 * pair + later), sizeof(set.receive_key));
	memset(set.send_key, (int)(0x50 + 2 * pair + !later), sizeof(set.send_key));
	return set;
}

static struct api_trunk_name set_between(const struct api_trunk_set *set, unsigned relay)
{
	const struct api_trunk_name before = relays[relay].trunk;
	assert_int_equal(set_keys(relay, set), 0);
	const struct api_trunk_name made = relays[relay].trunk;
	relays[relay].trunk = before;
	return made;
}

static void move_into(unsigned relay, const struct api_trunk_name *carrier)
{
	struct trunk *trunk = &relays[relay].trunks->trunks[relays[relay].trunk.slot];
	const struct api_trunk_place place = {
		.slot = carrier->slot, .generation = carrier->generation};
	struct net_endpoint there = {.address.family = NET_TRUNK};
	memcpy(there.address.bytes, &place, sizeof(place));
	trunks_move(trunk, 0, &there);
	settle(relay, trunk);
}

static void three_open(void)
{
	relays_open(0);
	for (unsigned relay = A; relay <= B; relay++) {
		struct api_trunk_set set = keys_between(relay, C, relay);
		to_c[relay] = set_between(&set, relay);
		set = keys_between(C, relay, relay);
		from_c[relay] = set_between(&set, C);
		move_into(relay, &to_c[relay]);
	}
	relays[C].native.transit_bytes = 1 << 20;
	relays[C].native.transit_bytes_tick = 1;
}

static void assert_dropped_by(unsigned relay, enum stats_drop reason)
{
	assert_int_equal(world.frame_count, 0);
	assert_int_equal(world.workers[relay].stats.drop[reason], 1);
	assert_int_equal(world.dropped, 1);
	world_clear();
}

// From A to C, with a letter for address 1 at B in it.
static struct carried from_a(size_t size)
{
	const struct net_endpoint from = party(CALLER, 0), a = relay_at(A, 0);
	send_to_relay(A, &from, message, far_data(message, &from, 1, B, letter, size));
	const struct carried c = carry();
	assert_endpoint(&c.from, &a);
	return c;
}

static void check_letter(const struct net_endpoint *to, size_t size)
{
	const struct seen s = seen_one();
	struct native_by_address d;
	assert_endpoint(&s.destination, to);
	assert_int_equal(s.checksum, SEEN_RIGHT);
	assert_int_equal(native_delivered_parse(s.payload, s.h.payload_length, &d), 0);
	assert_int_equal(d.payload_size, size);
	assert_memory_equal(d.payload, letter, size);
	world_clear();
}

// From the first packet, whose next hops are not known, up to the longest.
static void a_letter_crosses_a_third_relay(void **state)
{
	(void)state;
	three_open();
	const struct net_endpoint to = party(CALLEE, 0), c_at = relay_at(C, 0);
	const size_t most = TRUNK_ROOM_LARGE - TRUNK_TRANSIT_OVERHEAD - FAR_DATA_INNER_HEADER;
	const size_t sizes[] = {0, 1, 160, 161, most < FAR_DATA_PAYLOAD_MAX ? most : 1112};
	lease_at_b(1, 0, &to);
	for (unsigned i = 0; i < 2 * RTE_DIM(sizes); i++) {
		const size_t size = sizes[i / 2];
		const struct carried first = from_a(size);
		assert_int_equal(first.size, size + FAR_DATA_INNER_HEADER + TRUNK_FRAME_OVERHEAD +
						     TRUNK_TRANSIT_OVERHEAD);
		send_to_relay(C, &first.from, first.payload, first.size);
		assert_int_equal(world.workers[C].stats.event[EVENT_transit_packets], 1);
		const struct carried second = carry();
		assert_endpoint(&second.from, &c_at);
		assert_int_equal(second.size, first.size);
		send_to_relay(B, &second.from, second.payload, second.size);
		check_letter(&to, size);
		// A copy is none.
		send_to_relay(B, &second.from, second.payload, second.size);
		assert_dropped_by(B, DROP_trunk_replay);
	}
	relays_close();
}

// The stage that seals a datagram into a cell leaves little headroom.
static void a_packet_with_little_headroom_crosses(void **state)
{
	(void)state;
	enum { HEADROOM = 22, SIZE = 300 };
	three_open();
	const struct net_endpoint from = party(CALLER, 0), to = party(CALLEE, 0);
	lease_at_b(1, 0, &to);
	struct rte_mbuf *mbuf =
		frame_to_relay(A, &from, message, far_data(message, &from, 1, B, letter, SIZE));
	memmove((uint8_t *)mbuf->buf_addr + HEADROOM, rte_pktmbuf_mtod(mbuf, void *),
		mbuf->data_len);
	mbuf->data_off = HEADROOM;
	run_on(A, mbuf);
	const struct carried first = carry();
	send_to_relay(C, &first.from, first.payload, first.size);
	const struct carried second = carry();
	send_to_relay(B, &second.from, second.payload, second.size);
	check_letter(&to, SIZE);
	relays_close();
}

// Of C's workers only number 0 has a sequence space in the trunk to B. Another one opens the frame.
static void a_worker_without_a_sequence_space_hands_it_over(void **state)
{
	(void)state;
	three_open();
	const struct net_endpoint to = party(CALLEE, 0);
	struct worker *worker = &world.workers[C];
	struct trunk *trunk = &relays[C].trunks->trunks[from_c[B].slot];
	trunk->sequence_spaces = 1;
	settle(C, trunk);
	lease_at_b(1, 0, &to);
	for (unsigned i = 0; i < 3; i++) {
		const struct carried first = from_a(100);
		worker->id = 1;
		send_to_relay(C, &first.from, first.payload, first.size);
		worker->id = 0;
		assert_int_equal(world.handed_count, 1);
		assert_int_equal(world.handed_to, 0);
		world.handed_count = 0;
		if (i == 2) // the trunk has ended meanwhile
			trunks_line(relays[C].trunks, 0, from_c[B].slot)->generation++;
		pipeline_handed(worker, world.handed, 1, world.now);
		if (i == 2) {
			assert_dropped_by(C, DROP_trunk_down);
			break;
		}
		const struct carried second = carry();
		assert_int_equal(second.size, first.size);
		send_to_relay(B, &second.from, second.payload, second.size);
		check_letter(&to, 100);
	}
	relays_close();
}

// C opens its own frame, and finds a sealed one: what it changes there, B drops.
static void the_third_relay_reads_and_changes_nothing(void **state)
{
	(void)state;
	three_open();
	const struct net_endpoint to = party(CALLEE, 0);
	lease_at_b(1, 0, &to);
	struct trunk_line *c_to_b = trunks_line(relays[C].trunks, 0, from_c[B].slot);
	const struct carried first = from_a(40);
	uint8_t inside[256], again[TRUNK_FRAME_HEADER + 256 + TRUNK_TAG_SIZE];
	const size_t size = first.size - TRUNK_FRAME_OVERHEAD;
	const struct trunk_receive *key = trunks_receive(relays[C].trunks, 5000 + 1);
	struct trunk_frame frame;
	uint8_t nonce[16] = {0};
	assert_non_null(key);
	assert_true(trunk_frame_parse(first.payload, first.size, &frame));
	trunk_frame_nonce(nonce, &frame);
	memcpy(inside, first.payload + TRUNK_FRAME_HEADER, size);
	assert_true(cipher_open(cipher_of(0), &key->key, nonce, first.payload, TRUNK_FRAME_HEADER,
		inside, size, first.payload + TRUNK_FRAME_HEADER + size));
	struct trunk_transit transit;
	assert_int_equal(trunk_transit_parse(inside, size, &transit), 0);
	assert_memory_equal(transit.relay, relays[B].native.relay_id, TRUNK_ID_SIZE);
	assert_null(transit.sender);
	assert_null(memmem(transit.datagram, transit.size, letter, 3));
	for (size_t byte = TRUNK_TRANSIT_HEADER; byte <= size; byte++) {
		memcpy(again + TRUNK_FRAME_HEADER, inside, size);
		if (byte < size)
			again[TRUNK_FRAME_HEADER + byte] ^= 0x10;
		const size_t sealed = trunk_seal_bytes(&world.workers[C], c_to_b,
			again + TRUNK_FRAME_HEADER, size, ticks_of(world.now));
		const struct net_endpoint from = relay_at(C, 0);
		send_to_relay(B, &from, again, sealed);
		if (byte == size)
			break;
		assert_int_equal(world.frame_count, 0);
		assert_int_equal(world.dropped, 1);
		world_clear();
	}
	check_letter(&to, 40);
	relays_close();
}

// A message inside C's trunk, from A.
static void say_to_c(const uint8_t *bytes, size_t size)
{
	struct api_trunk_send send = {
		.slot = to_c[A].slot, .generation = to_c[A].generation, .length = (uint16_t)size};
	assert_int_equal(pipeline_trunk_send(&world.workers[A], &send, bytes, world.now), 0);
	const struct carried c = carry();
	trunk_punts = 0;
	send_to_relay(C, &c.from, c.payload, c.size);
}

static size_t transit_to(const uint8_t *relay, unsigned hops, bool handshake, uint8_t *out)
{
	static const uint8_t part[40] = {TRUNK_FIRST, TRUNK_PART}, frame[40] = {TRUNK_FIRST};
	const struct trunk_transit transit = {(uint8_t)hops, relay,
		handshake ? relays[A].native.relay_id : NULL, handshake ? part : frame, 40};
	return trunk_transit_build(out, 256, &transit);
}

static void hops_and_budgets_bound_it(void **state)
{
	(void)state;
	three_open();
	const uint8_t *b = relays[B].native.relay_id;
	uint8_t data[256];
	say_to_c(data, transit_to(b, 2, false, data));
	carry();
	say_to_c(data, transit_to(b, 1, false, data));
	assert_dropped_by(C, DROP_native_hops);
	// Not back to where it comes from.
	say_to_c(data, transit_to(relays[A].native.relay_id, 3, false, data));
	assert_dropped_by(C, DROP_native_hops);
	// What is not named shares half of the budget.
	struct native_settings *native = &relays[C].native;
	native->transit_bytes = 60 * 4;
	world.now += seconds(1000);
	native->transit_bytes_tick = 1000;
	const size_t size = transit_to(b, 3, false, data);
	assert_int_equal(size, 60);
	for (unsigned i = 0; i < 2; i++) {
		say_to_c(data, size);
		carry();
	}
	say_to_c(data, size);
	assert_dropped_by(C, DROP_transit_budget);
	struct relay_way way = {
		.slot = from_c[B].slot, .generation = from_c[B].generation, .hops = 1};
	memcpy(way.id, b, sizeof(way.id));
	assert_int_equal(relay_ways_set(&relays[C].trunks->ways, &way), 0);
	for (unsigned i = 0; i < 4; i++) {
		say_to_c(data, size);
		carry();
	}
	say_to_c(data, size);
	assert_dropped_by(C, DROP_transit_budget);
	world.now += seconds(1);
	say_to_c(data, size);
	const struct carried c = carry();
	assert_int_equal(c.size, size + TRUNK_FRAME_OVERHEAD);
	native->transit_bytes = 0;
	say_to_c(data, size);
	assert_dropped_by(C, DROP_transit_off);
	relays_close();
}

// A relay behind another one is named by the control plane, once it has heard of the first
// datagram.
static void unknown_relays_are_the_control_planes(void **state)
{
	(void)state;
	three_open();
	const uint8_t far[TRUNK_ID_SIZE] = {0xFA, 1, 2, 3};
	uint8_t data[256];
	const size_t size = transit_to(far, 3, false, data);
	say_to_c(data, size);
	assert_int_equal(trunk_punts, 1);
	assert_int_equal(trunk_punted.kind, API_TRUNK_TRANSIT);
	assert_int_equal(trunk_punted.slot, from_c[A].slot);
	assert_int_equal(trunk_punted.generation, from_c[A].generation);
	assert_int_equal(trunk_punted.length, size);
	struct relay_way way = {
		.slot = from_c[B].slot, .generation = from_c[B].generation, .hops = 2};
	memcpy(way.id, far, sizeof(way.id));
	assert_int_equal(relay_ways_set(&relays[C].trunks->ways, &way), 0);
	say_to_c(data, size);
	assert_int_equal(trunk_punts, 0);
	carry();
	say_to_c(data, transit_to(far, 2, false, data));
	assert_dropped_by(C, DROP_native_hops);
	// With its trunk the way ends, and so it does by a word.
	way.generation++;
	assert_int_equal(relay_ways_set(&relays[C].trunks->ways, &way), 0);
	transit_to(far, 3, false, data);
	say_to_c(data, size);
	assert_int_equal(trunk_punts, 1);
	way.generation = 0;
	for (unsigned again = 0; again < 2; again++)
		assert_int_equal(relay_ways_set(&relays[C].trunks->ways, &way), 0);
	assert_int_equal(relays[C].trunks->ways.used, 0);
	say_to_c(data, size);
	assert_int_equal(trunk_punts, 1);
	relays_close();
}

// No cookie is asked for: the trunk that brings a handshake is the way back.
static void handshakes_reach_the_control_plane(void **state)
{
	(void)state;
	three_open();
	uint8_t data[256];
	const size_t size = transit_to(relays[C].native.relay_id, 1, true, data);
	say_to_c(data, size);
	assert_int_equal(trunk_punts, 1);
	assert_int_equal(trunk_punted.kind, API_TRUNK_TRANSIT);
	assert_int_equal(trunk_punted.slot, from_c[A].slot);
	assert_int_equal(trunk_punted.length, size);
	// Neither a handshake nor a frame.
	data[3] = 2;
	say_to_c(data, size);
	assert_dropped_by(C, DROP_trunk_inside);
	// A frame for us under a key that we do not have, and one that is cut.
	say_to_c(data, transit_to(relays[C].native.relay_id, 1, false, data));
	assert_dropped_by(C, DROP_trunk_unknown);
	say_to_c(data, TRUNK_TRANSIT_HEADER + 10);
	assert_dropped_by(C, DROP_trunk_inside);
	relays_close();
}

// What main says: PINGs, and messages of the control plane.
static void messages_go_the_same_way(void **state)
{
	(void)state;
	three_open();
	const struct trunk_ping ping = {transaction, 77};
	struct api_trunk_send send = {.slot = relays[A].trunk.slot,
		.generation = relays[A].trunk.generation,
		.length = TRUNK_PING_SIZE};
	trunk_ping_build(message, sizeof(message), &ping);
	assert_int_equal(pipeline_trunk_send(&world.workers[A], &send, message, world.now), 0);
	struct carried c = carry();
	send_to_relay(C, &c.from, c.payload, c.size);
	c = carry();
	trunk_events = 0;
	send_to_relay(B, &c.from, c.payload, c.size);
	assert_int_equal(trunk_event.kind, TRUNK_EVENT_PING);
	assert_int_equal(trunk_event.slot, relays[B].trunk.slot);
	assert_int_equal(trunk_event.time, 77);
	// Straight to a place, to see whether a way opens; B hears where that comes from.
	send.remote = relay_at(B, 0);
	world.now += seconds(1);
	assert_int_equal(pipeline_trunk_send(&world.workers[A], &send, message, world.now), 0);
	c = carry();
	assert_int_equal(c.size, TRUNK_PING_SIZE + TRUNK_FRAME_OVERHEAD);
	trunk_events = 0;
	send_to_relay(B, &c.from, c.payload, c.size);
	assert_int_equal(trunk_events, 2); // another place, and the PING
	assert_endpoint(&trunk_event.remote, &c.from);
	send.remote = (struct net_endpoint){0};
	send.length = TRUNK_ROOM_LARGE - TRUNK_TRANSIT_OVERHEAD + 1;
	assert_int_equal(
		pipeline_trunk_send(&world.workers[A], &send, message, world.now), -EMSGSIZE);
	relays_close();
}

static void without_the_carrier_nothing_goes(void **state)
{
	(void)state;
	three_open();
	const struct net_endpoint from = party(CALLER, 0);
	struct trunk *trunk = &relays[A].trunks->trunks[to_c[A].slot];
	trunks_end(relays[A].trunks, trunk);
	settle(A, trunk);
	send_to_relay(A, &from, message, far_data(message, &from, 1, B, letter, 9));
	assert_dropped_by(A, DROP_trunk_down);
	const struct api_trunk_send send = {.slot = relays[A].trunk.slot,
		.generation = relays[A].trunk.generation,
		.length = 40};
	assert_int_equal(
		pipeline_trunk_send(&world.workers[A], &send, message, world.now), -EAGAIN);
	relays_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_letter_crosses_a_third_relay),
		cmocka_unit_test(a_packet_with_little_headroom_crosses),
		cmocka_unit_test(a_worker_without_a_sequence_space_hands_it_over),
		cmocka_unit_test(the_third_relay_reads_and_changes_nothing),
		cmocka_unit_test(hops_and_budgets_bound_it),
		cmocka_unit_test(unknown_relays_are_the_control_planes),
		cmocka_unit_test(handshakes_reach_the_control_plane),
		cmocka_unit_test(messages_go_the_same_way),
		cmocka_unit_test(without_the_carrier_nothing_goes),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, world_setup, NULL);
}
