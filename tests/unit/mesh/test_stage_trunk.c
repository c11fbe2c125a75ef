// SPDX-License-Identifier: BSD-3-Clause
// Frames between two relays: what goes in at one comes out at the other, once, and nothing else
// does.
#include "tests/unit/fixtures/trunk_frame.h"
#include "tests/unit/fixtures/trunk_world.h"

static const uint8_t letter[FAR_DATA_PAYLOAD_MAX] = {0x11, 0x22, 0x33, [200] = 0xAB, [1100] = 0xCD};
static uint8_t message[2048];

// A frame of A's for B with a letter of that size to address 1.
static struct carried frame_from_a(size_t size)
{
	const struct net_endpoint from = party(CALLER, 0);
	send_to_relay(A, &from, message, far_data(message, &from, 1, B, letter, size));
	return carry();
}

static void check_letter(unsigned frame, const struct net_endpoint *to, size_t size)
{
	const struct seen s = seen_at(frame);
	const struct net_endpoint server = relay_at(B, to->address.family == NET_IPV6);
	struct native_by_address d;
	uint8_t want[32];
	address_of(1, want);
	assert_endpoint(&s.source, &server);
	assert_endpoint(&s.destination, to);
	assert_int_equal(s.checksum, SEEN_RIGHT);
	assert_int_equal(native_delivered_parse(s.payload, s.h.payload_length, &d), 0);
	assert_int_equal(d.hops, 1);
	assert_memory_equal(d.address, want, 32);
	assert_int_equal(d.payload_size, size);
	assert_memory_equal(d.payload, letter, size);
}

#define assert_dropped_by_b(reason)                                                                \
	do {                                                                                       \
		assert_int_equal(world.frame_count, 0);                                            \
		assert_int_equal(world.workers[B].stats.drop[DROP_##reason], 1);                   \
		assert_int_equal(world.dropped, 1);                                                \
		world_clear();                                                                     \
	} while (0)

// All families of client, trunk and device; the general way first, then the usual one.
static void a_letter_crosses(void **state)
{
	(void)state;
	static const uint16_t sizes[] = {0, 1, 2, 3, 160, 171, FAR_DATA_PAYLOAD_MAX};
	for (unsigned way = 0; way < 8; way++) {
		relays_open(way & 1);
		const struct net_endpoint from = party(CALLER, way >> 1 & 1),
					  to = party(CALLEE, way >> 2), a = relay_at(A, way & 1);
		lease_at_b(1, 0, &to);
		for (unsigned i = 0; i < 2 * RTE_DIM(sizes); i++) {
			const size_t size = sizes[i / 2];
			send_to_relay(
				A, &from, message, far_data(message, &from, 1, B, letter, size));
			const struct carried c = carry();
			assert_endpoint(&c.from, &a);
			assert_int_equal(
				c.size, size + FAR_DATA_INNER_HEADER + TRUNK_FRAME_OVERHEAD);
			// Nothing of the client, the address or the letter shows.
			assert_null(memmem(c.payload, c.size, letter, 3));
			assert_null(memmem(c.payload, c.size, "\2\2\2\2", 4));
			send_to_relay(B, &c.from, c.payload, c.size);
			assert_int_equal(world.frame_count, 1);
			check_letter(0, &to, size);
			world_clear();
		}
		relays_close();
	}
}

static void all_devices_get_it(void **state)
{
	(void)state;
	relays_open(0);
	struct net_endpoint devices[NATIVE_DEVICES_MAX];
	for (unsigned i = 0; i < NATIVE_DEVICES_MAX; i++) {
		devices[i] = party(CALLEE, i & 1);
		devices[i].port = (uint16_t)(7000 + i);
		lease_at_b(1, i, &devices[i]);
	}
	for (unsigned again = 0; again < 2; again++) {
		const struct carried c = frame_from_a(333);
		unsigned got = 0;
		send_to_relay(B, &c.from, c.payload, c.size);
		assert_int_equal(world.frame_count, NATIVE_DEVICES_MAX);
		for (unsigned i = 0; i < NATIVE_DEVICES_MAX; i++) {
			const unsigned d = seen_at(i).destination.port - 7000u;
			assert_true(d < NATIVE_DEVICES_MAX);
			got |= 1u << d;
			check_letter(i, &devices[d], 333);
		}
		assert_int_equal(got, 0xFF);
		world_clear();
	}
	relays_close();
}

// Each bit of a frame, its header included: nothing comes out, and the frame itself still opens.
static void every_flipped_bit_is_dropped(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint to = party(CALLEE, 0);
	lease_at_b(1, 0, &to);
	struct carried c = frame_from_a(20);
	for (unsigned bit = 0; bit < 8 * c.size; bit++) {
		c.payload[bit / 8] ^= (uint8_t)(1u << bit % 8);
		send_to_relay(B, &c.from, c.payload, c.size);
		assert_int_equal(world.frame_count + trunk_punts + trunk_events, 0);
		assert_int_equal(world.dropped, 1);
		if (bit >= 8 * TRUNK_FRAME_HEADER)
			assert_int_equal(world.workers[B].stats.drop[DROP_trunk_forged], 1);
		world_clear();
		c.payload[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	for (size_t size = 4; size < c.size; size++) {
		send_to_relay(B, &c.from, c.payload, size);
		assert_int_equal(world.frame_count, 0);
		assert_int_equal(world.dropped, 1);
		world_clear();
	}
	send_to_relay(B, &c.from, c.payload, c.size);
	check_letter(0, &to, 20);
	relays_close();
}

// Bursts of every length. Of five frames one is forged and one repeats the frame before it. Each
// other frame is for an address of its own, and has to reach that address's device.
static void a_burst_keeps_its_frames_apart(void **state)
{
	(void)state;
	enum { FORGED = 1, REPEATED = 3, PORT = 7000 };
	const struct net_endpoint from = party(CALLER, 0);
	struct net_endpoint to = party(CALLEE, 0);
	relays_open(0);
	for (unsigned i = 0; i < BURST_MAX; i++) {
		to.port = (uint16_t)(PORT + i);
		lease_at_b(1 + i, 0, &to);
	}
	for (unsigned count = 1; count <= BURST_MAX; count++) {
		struct rte_mbuf *burst[BURST_MAX];
		struct carried c;
		for (unsigned i = 0; i < count; i++) {
			if (i % 5 != REPEATED) {
				send_to_relay(A, &from, message,
					far_data(message, &from, 1 + i, B, letter, i));
				c = carry();
			}
			c.payload[c.size - 1] ^= i % 5 == FORGED;
			burst[i] = frame_to_relay(B, &c.from, c.payload, c.size);
		}
		pipeline_run(&world.workers[B], 0, burst, (uint16_t)count, world.now);
		unsigned forged = 0, repeated = 0, got[BURST_MAX] = {0};
		// A device's first packet has no next hop yet, and may overtake those of others.
		for (unsigned frame = 0; frame < world.frame_count; frame++) {
			const struct seen s = seen_at(frame);
			const unsigned i = s.destination.port - (unsigned)PORT;
			assert_true(i < count);
			assert_int_equal(s.checksum, SEEN_RIGHT);
			assert_int_equal(s.h.payload_length, NATIVE_DELIVERED_HEADER + i);
			got[i]++;
		}
		for (unsigned i = 0; i < count; i++) {
			forged += i % 5 == FORGED;
			repeated += i % 5 == REPEATED;
			assert_int_equal(got[i], i % 5 != FORGED && i % 5 != REPEATED);
		}
		assert_int_equal(world.workers[B].stats.drop[DROP_trunk_forged], forged);
		assert_int_equal(world.workers[B].stats.drop[DROP_trunk_replay], repeated);
		world_clear();
	}
	relays_close();
}

// At once, later, from elsewhere, out of order, and once it is too old to tell.
static void every_replay_is_dropped(void **state)
{
	(void)state;
	enum { FRAMES = TRUNK_WINDOW_SIZE + 100 };
	static struct carried all[FRAMES];
	relays_open(0);
	const struct net_endpoint to = party(CALLEE, 0);
	struct net_endpoint elsewhere = party(CALLER, 0);
	lease_at_b(1, 0, &to);
	for (unsigned i = 0; i < FRAMES; i++)
		all[i] = frame_from_a(4);
	// In pairs that have changed places, every second one twice.
	for (unsigned i = 1; i < FRAMES - 1; i++) {
		const struct carried *c = &all[i ^ 1];
		send_to_relay(B, &c->from, c->payload, c->size);
		check_letter(0, &to, 4);
		world_clear();
		send_to_relay(B, i & 1 ? &c->from : &elsewhere, c->payload, c->size);
		assert_dropped_by_b(trunk_replay);
	}
	for (unsigned i = 0; i < FRAMES; i += 7) {
		if (i == 1 || i == FRAMES - 1)
			continue;
		send_to_relay(B, &all[i].from, all[i].payload, all[i].size);
		assert_dropped_by_b(trunk_replay);
	}
	// Never seen, but behind the window.
	send_to_relay(B, &all[1].from, all[1].payload, all[1].size);
	assert_dropped_by_b(trunk_replay);
	relays_close();
}

static void keys_change_while_frames_are_on_their_way(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint to = party(CALLEE, 0);
	lease_at_b(1, 0, &to);
	const struct carried before = frame_from_a(9);
	for (unsigned relay = 0; relay < RELAYS; relay++) {
		struct api_trunk_set set = keys_for(relay, 0, 1);
		set.slot = relays[relay].trunk.slot;
		set.generation = relays[relay].trunk.generation;
		assert_int_equal(set_keys(relay, &set), 0);
	}
	const struct carried after = frame_from_a(9);
	send_to_relay(B, &after.from, after.payload, after.size);
	check_letter(0, &to, 9);
	world_clear();
	send_to_relay(B, &before.from, before.payload, before.size);
	check_letter(0, &to, 9);
	world_clear();
	// Later the old key has gone.
	struct trunk *trunk = &relays[B].trunks->trunks[relays[B].trunk.slot];
	world.now += seconds(31);
	assert_true(trunks_age(relays[B].trunks, trunk, world.now));
	settle(B, trunk);
	send_to_relay(B, &before.from, before.payload, before.size);
	assert_dropped_by_b(trunk_unknown);
	relays_close();
}

static void keys_are_useless_when_their_time_is_over(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint from = party(CALLER, 0), to = party(CALLEE, 0);
	lease_at_b(1, 0, &to);
	const struct carried c = frame_from_a(9);
	world.now += seconds(3601);
	send_to_relay(B, &c.from, c.payload, c.size);
	assert_dropped_by_b(trunk_unknown);
	send_to_relay(A, &from, message, far_data(message, &from, 1, B, letter, 9));
	assert_dropped(trunk_down);
	relays_close();
}

static void a_client_shows_a_cookie_first(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint from = party(CALLER, 0);
	size_t size = far_data(message, &from, 1, B, letter, 30);
	message[FAR_DATA_COOKIE + 11] ^= 1;
	send_to_relay(A, &from, message, size);
	const struct seen s = seen_one();
	struct native_challenge challenge;
	assert_endpoint(&s.destination, &from);
	assert_int_equal(native_challenge_parse(s.payload, s.h.payload_length, &challenge), 0);
	assert_memory_equal(challenge.transaction, message + FAR_DATA_COOKIE + 4, 8);
	world_clear();
	for (unsigned hops = 0; hops < 256; hops++) {
		size = far_data(message, &from, 1, B, letter, 30);
		message[2] = (uint8_t)hops;
		send_to_relay(A, &from, message, size);
		assert_int_equal(world.frame_count, hops >= 2 && hops <= NATIVE_HOPS_MAX);
		world_clear();
	}
	relays_close();
}

// A client may name its own relay; any checksum stays what it was.
static void a_letter_for_this_relay_needs_no_trunk(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint to = party(CALLEE, 0);
	struct api_lease l = {
		.client = to,
		.server = relay_at(A, 0),
		.lifetime_ms = 600000,
		.issued = ticks_of(world.now) + relays[A].native.tick_offset,
	};
	address_of(1, l.address);
	assert_int_equal(
		leases_set(relays[A].leases, &relays[A].addresses, &l, false, world.now), 0);
	for (unsigned family = 0; family < 2; family++)
		for (unsigned kind = FRAME_WHOLE; kind <= FRAME_WRONG; kind++) {
			const struct net_endpoint from = party(CALLER, family);
			struct frame f = native_frame(
				&from, message, far_data(message, &from, 1, A, letter, 101));
			f.checksum = (enum frame_checksum)kind;
			if (family == 1 && kind == FRAME_ABSENT)
				continue;
			run(&f);
			const struct seen s = seen_one();
			struct native_by_address d;
			assert_endpoint(&s.destination, &to);
			assert_int_equal(s.checksum, kind == FRAME_WRONG    ? SEEN_WRONG
						     : kind == FRAME_ABSENT ? SEEN_ABSENT
									    : SEEN_RIGHT);
			assert_int_equal(
				native_delivered_parse(s.payload, s.h.payload_length, &d), 0);
			assert_int_equal(d.hops, 2);
			assert_int_equal(d.payload_size, 101);
			assert_memory_equal(d.payload, letter, 101);
			world_clear();
		}
	relays_close();
}

static void without_a_trunk_the_control_plane_hears_of_it(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint from = party(CALLER, 0);
	struct trunks *trunks = relays[A].trunks;
	struct trunk *trunk = &trunks->trunks[relays[A].trunk.slot];
	trunks_end(trunks, trunk);
	settle(A, trunk);
	const size_t size = far_data(message, &from, 1, B, letter, 30);
	send_to_relay(A, &from, message, size);
	assert_int_equal(trunk_punts, 1);
	assert_int_equal(trunk_punted.kind, API_TRUNK_WANTED);
	assert_int_equal(trunk_punted.slot, API_TRUNK_NEW);
	assert_int_equal(trunk_punted.length, size);
	assert_endpoint(&trunk_punted.remote, &from);
	assert_int_equal(world.frame_count + world.dropped, 0);
	relays_close();
}

static void a_stranger_gets_a_cookie_and_nothing_else(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint from = party(CALLER, 0);
	uint8_t id[TRUNK_ID_SIZE];
	relay_id(A, id);
	struct trunk_hello hello = {{1, 1}, transaction, (const uint8_t *)"session!", id};
	uint8_t cookie[12] = "cookie-of-me";
	hello.cookie = cookie;
	assert_int_equal(trunk_hello_build(message, sizeof(message), &hello), TRUNK_HELLO_SIZE);
	send_to_relay(A, &from, message, TRUNK_HELLO_SIZE);
	const struct carried c = carry();
	struct trunk_cookie answer;
	assert_int_equal(trunk_cookie_parse(c.payload, c.size, &answer), 0);
	assert_true(c.size <= TRUNK_HELLO_SIZE);
	assert_memory_equal(answer.cookie, cookie, 12);
	assert_memory_equal(answer.session, "session!", 8);
	// Now a PART with that cookie is the control plane's, with another one it is nobody's.
	struct trunk_part part = {1, 0, 2, answer.fresh, answer.session, cookie, letter, 100};
	const size_t size = trunk_part_build(message, sizeof(message), &part);
	send_to_relay(A, &from, message, size);
	assert_int_equal(trunk_punts, 1);
	assert_int_equal(trunk_punted.kind, API_TRUNK_HANDSHAKE);
	assert_int_equal(trunk_punted.length, size);
	for (unsigned i = 0; i < 12; i++) {
		message[TRUNK_PART_COOKIE + i] ^= 0x10;
		send_to_relay(A, &from, message, size);
		assert_dropped(trunk_cookie);
		message[TRUNK_PART_COOKIE + i] ^= 0x10;
	}
	const struct net_endpoint other = moved(from);
	send_to_relay(A, &other, message, size);
	assert_dropped(trunk_cookie);
	world.now += seconds(NATIVE_CONTROL_COOKIE_S + 1);
	send_to_relay(A, &from, message, size);
	assert_dropped(trunk_cookie);
	assert_int_equal(trunk_punts, 1);
	// For another relay.
	id[3] ^= 1;
	trunk_hello_build(message, sizeof(message), &hello);
	send_to_relay(A, &from, message, TRUNK_HELLO_SIZE);
	assert_dropped(trunk_not_for_us);
	relays_close();
}

// PING from main of one relay to main of the other.
static void main_hears_pings_and_other_places(void **state)
{
	(void)state;
	relays_open(0);
	const struct trunk_ping ping = {transaction, 77};
	const struct api_trunk_send send = {
		.slot = relays[A].trunk.slot,
		.generation = relays[A].trunk.generation,
		.length = TRUNK_PING_SIZE,
	};
	trunk_ping_build(message, sizeof(message), &ping);
	assert_int_equal(pipeline_trunk_send(&world.workers[A], &send, message, world.now), 0);
	struct carried c = carry();
	send_to_relay(B, &c.from, c.payload, c.size);
	assert_int_equal(trunk_events, 2); // heard, and the PING
	assert_int_equal(trunk_event.kind, TRUNK_EVENT_PING);
	assert_int_equal(trunk_event.time, 77);
	assert_endpoint(&trunk_event.remote, &c.from);
	world.now += seconds(1);
	assert_int_equal(pipeline_trunk_send(&world.workers[A], &send, message, world.now), 0);
	c = carry();
	c.from.port++;
	trunk_events = 0;
	send_to_relay(B, &c.from, c.payload, c.size);
	assert_int_equal(trunk_events, 2); // another place, and the PING
	assert_endpoint(&trunk_event.remote, &c.from);
	relays_close();
}

static void a_stranger_among_relays_has_a_budget(void **state)
{
	(void)state;
	relays_open(0);
	const struct net_endpoint to = party(CALLEE, 0);
	lease_at_b(1, 0, &to);
	trunks_line(relays[B].trunks, 0, relays[B].trunk.slot)->flags = 0;
	relays[B].native.trunk_bytes = 5 * (FAR_DATA_INNER_HEADER + 100);
	relays[B].native.trunk_bytes_tick = 4;
	// A new trunk has next to none of it, or a relay would get it anew with each trunk.
	struct carried c = frame_from_a(100);
	send_to_relay(B, &c.from, c.payload, c.size);
	assert_dropped_by_b(trunk_budget);
	world.now += seconds(1);
	for (unsigned i = 0; i < 5; i++) {
		c = frame_from_a(100);
		send_to_relay(B, &c.from, c.payload, c.size);
		check_letter(0, &to, 100);
		world_clear();
	}
	c = frame_from_a(100);
	send_to_relay(B, &c.from, c.payload, c.size);
	assert_dropped_by_b(trunk_budget);
	world.now += seconds(1);
	c = frame_from_a(100);
	send_to_relay(B, &c.from, c.payload, c.size);
	check_letter(0, &to, 100);
	relays_close();
}

static void without_settings_the_first_byte_is_unknown(void **state)
{
	(void)state;
	native_open();
	const struct net_endpoint from = party(CALLER, 0);
	memset(message, 0, 100);
	message[0] = TRUNK_FIRST;
	send_from(&from, message, 100);
	assert_dropped(first_byte_unknown);
	message[0] = NATIVE_FIRST_ADDRESS;
	message[1] = FAR_DATA_VERSION;
	send_from(&from, message, 100);
	assert_dropped(native_version);
	world_close();
}

// Both relays share the code for nonce and additional data, so a round trip cannot check them.
static void frames_of_another_cipher_open_in_every_sequence_space(void **state)
{
	(void)state;
	relays_open(0);
	const struct api_trunk_set keys = keys_for(A, 0, 0);
	const struct net_endpoint from = relay_at(A, 0);
	const uint8_t chaff[32] = {TRUNK_CHAFF};
	struct aes256gcm cipher;
	assert_int_equal(aes256gcm_begin(&cipher, keys.send_key), 0);
	for (uint8_t sequence_space = 0; sequence_space < TRUNK_SPACES_MAX; sequence_space++) {
		const struct trunk_frame frame = {sequence_space, keys.send_index, 0x010203040506};
		uint8_t nonce[TRUNK_NONCE_SIZE];
		trunk_frame_write(message, &frame);
		trunk_frame_nonce(nonce, &frame);
		aes256gcm_seal(&cipher, nonce, message, TRUNK_FRAME_HEADER, chaff, sizeof(chaff),
			message + TRUNK_FRAME_HEADER);
		send_to_relay(B, &from, message, sizeof(chaff) + TRUNK_FRAME_OVERHEAD);
		assert_int_equal(
			world.workers[B].stats.event[EVENT_trunk_chaff], sequence_space + 1);
	}
	aes256gcm_end(&cipher);
	relays_close();
}

// Workers share a trunk's key and count their own frames, so the sequence space keeps their nonces
// apart.
static void each_worker_seals_in_its_own_sequence_space(void **state)
{
	(void)state;
	relays_open(0);
	for (uint8_t id = 0; id < 2; id++) {
		struct trunk_frame frame;
		world.workers[A].id = id;
		const struct carried c = frame_from_a(10);
		assert_true(trunk_frame_parse(c.payload, c.size, &frame));
		assert_int_equal(frame.sequence_space, id);
	}
	relays_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_letter_crosses),
		cmocka_unit_test(all_devices_get_it),
		cmocka_unit_test(every_flipped_bit_is_dropped),
		cmocka_unit_test(a_burst_keeps_its_frames_apart),
		cmocka_unit_test(every_replay_is_dropped),
		cmocka_unit_test(keys_change_while_frames_are_on_their_way),
		cmocka_unit_test(keys_are_useless_when_their_time_is_over),
		cmocka_unit_test(a_client_shows_a_cookie_first),
		cmocka_unit_test(a_letter_for_this_relay_needs_no_trunk),
		cmocka_unit_test(without_a_trunk_the_control_plane_hears_of_it),
		cmocka_unit_test(a_stranger_gets_a_cookie_and_nothing_else),
		cmocka_unit_test(main_hears_pings_and_other_places),
		cmocka_unit_test(a_stranger_among_relays_has_a_budget),
		cmocka_unit_test(without_settings_the_first_byte_is_unknown),
		cmocka_unit_test(frames_of_another_cipher_open_in_every_sequence_space),
		cmocka_unit_test(each_worker_seals_in_its_own_sequence_space),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
