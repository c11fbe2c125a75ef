// SPDX-License-Identifier: BSD-3-Clause
// Calls between clients of two relays, packet by packet: a pair of handles at each, joined by a
// trunk. What one client sends reaches the other under that one's own handle, what either relay
// ends is ended at both, and nobody else can use a handle.
#include "dataplane/table/meters.h"
#include "tests/unit/fixtures/far_call.h"

static const uint8_t voice[1500] = {0x80, 0x60, 1, 2, 3, 4, 5, [170] = 0xAB, [1231] = 0xCD};
static const uint8_t no_cookie[12];

// ---- a call ----

// As the control planes do it: B first, then A, then B hears of A's.
static void call_open(unsigned caller, unsigned callee)
{
	call.client[0] = party(CALLER, caller);
	call.client[1] = party(CALLEE, callee);
	struct net_endpoint far = in_trunk(B, NULL);
	assert_int_equal(pair_install(B, &far), 0);
	far = in_trunk(A, &call.far[B]);
	assert_int_equal(pair_install(A, &far), 0);
	assert_int_equal(join_b(&call.far[A]), 0);
	forget();
}

static void send_data(unsigned side, const struct net_endpoint *from, size_t size)
{
	send_to_relay(side, from, message, data_make(message, &call.handle[side], voice, size));
	network();
}

static void assert_data_arrives(unsigned side, size_t size)
{
	send_data(side, &call.client[side], size);
	const struct arrived *a = arrived_one(&call.client[!side]);
	const struct net_endpoint server =
		relay_at(!side, call.client[!side].address.family == NET_IPV6);
	struct native_by_handle d;
	assert_endpoint(&a->from, &server);
	assert_int_equal(native_by_handle_parse(a->payload, a->size, &d), 0);
	assert_int_equal(d.handle.index, call.handle[!side].index);
	assert_int_equal(d.handle.generation, call.handle[!side].generation);
	assert_int_equal(d.payload_size, size);
	assert_memory_equal(d.payload, voice, size);
	assert_int_equal(carried_count, 1);
	assert_int_equal(world.dropped, 0);
	forget();
}

static void assert_closed(unsigned i, unsigned side, unsigned reason)
{
	struct native_closed c;
	uint8_t proof[16];
	assert_true(i < arrived_count);
	assert_endpoint(&arrived[i].to, &call.client[side]);
	assert_int_equal(native_closed_parse(arrived[i].payload, arrived[i].size, &c), 0);
	assert_int_equal(c.handle.index, call.handle[side].index);
	assert_int_equal(c.reason, reason);
	native_closed_proof(proof, call.key[side], &c);
	assert_memory_equal(c.proof, proof, 16);
}

// ---- data ----

// All families of both clients and of the trunk, both ways, the general way first, then the usual
// one.
static void voice_crosses_both_ways(void **state)
{
	(void)state;
	static const uint16_t sizes[] = {0, 1, 2, 3, 160, 171, TRUNK_ROOM_LARGE - 8};
	for (unsigned way = 0; way < 8; way++) {
		relays_open(way & 1);
		call_open(way >> 1 & 1, way >> 2);
		for (unsigned i = 0; i < 2 * RTE_DIM(sizes); i++)
			for (unsigned side = 0; side < 2; side++)
				assert_data_arrives(side, sizes[i / 2]);
		relays_close();
	}
}

static void bursts_may_mix_near_and_far(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	const struct net_endpoint near[2] = {moved(call.client[0]), moved(call.client[1])};
	struct api_handles_install in = {.open_id = "near", .lifetime_ms = 60000};
	struct api_handles_installed out;
	struct rte_mbuf *mbufs[BURST_MAX];
	for (unsigned side = 0; side < 2; side++) {
		in.end[side].client = near[side];
		in.end[side].server = relay_at(A, 0);
	}
	assert_int_equal(handles_install(relays[A].handles, &relays[A].addresses, &in, false,
				 world.now, &out),
		0);
	const struct native_handle here = {out.generation[0], out.index[0]};
	// The second time all next hops are known.
	for (unsigned again = 0; again < 2; again++) {
		forget();
		for (unsigned i = 0; i < BURST_MAX; i++) {
			const bool far = i % 7 < 4, wrong = i % 16 == 3;
			struct frame f = native_frame(far ? &call.client[0] : &near[0], message,
				data_make(message, far ? &call.handle[0] : &here, voice, 20 + i));
			f.source.port = (uint16_t)(f.source.port + wrong);
			mbufs[i] = frame_make(&f);
		}
		pipeline_run(&world.workers[A], 0, mbufs, BURST_MAX, world.now);
		const uint64_t *events = world.workers[A].stats.event;
		assert_int_equal(events[EVENT_by_handle_packets], BURST_MAX - 4);
		assert_int_equal(events[EVENT_path_challenges] + dropped(A, DROP_handle_source), 4);
		assert_int_equal(world.frame_count, BURST_MAX - 4 + events[EVENT_path_challenges]);
		unsigned to_b = 0, to_near = 0;
		for (unsigned i = 0; i < world.frame_count; i++) {
			const struct seen s = seen_at(i);
			to_b += relay_there(&s.destination) == B;
			to_near += net_endpoint_equal(&s.destination, &near[1]);
		}
		assert_int_equal(to_b + to_near, BURST_MAX - 4);
		assert_true(to_b > 30 && to_near > 20);
	}
	relays_close();
}

// Each relay counts for its own client, also what comes by the trunk.
static void measured_at_both_relays(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 1);
	for (unsigned round = 0; round < 2; round++) {
		for (unsigned side = 0; side < 2; side++) {
			uint8_t cookie[12];
			struct native_measured m;
			const struct net_endpoint *from = &call.client[side];
			const struct cookie_holder holder = {
				from->address.bytes, from->port, from->address.family};
			cookie_make(&relays[side].native, &holder, world.now, cookie);
			const struct native_measure ask = {transaction, cookie, call.handle[side]};
			send_to_relay(side, from, message,
				native_measure_build(message, sizeof(message), &ask));
			network();
			const struct arrived *a = arrived_one(from);
			assert_int_equal(native_measured_parse(a->payload, a->size, &m), 0);
			assert_int_equal(m.in, round ? 3 + side : 0);
			assert_int_equal(m.out, round ? 4 - side : 0);
			forget();
		}
		for (unsigned i = 0; i < 7 && round == 0; i++)
			assert_data_arrives(i & 1 || i == 0, 160);
		world.now += seconds(1);
	}
	relays_close();
}

// Until JOIN, B does not know what A calls the call.
static void data_waits_for_the_far_handle(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	struct net_endpoint far = in_trunk(B, NULL);
	assert_int_equal(pair_install(B, &far), 0);
	far = in_trunk(A, &call.far[B]);
	assert_int_equal(pair_install(A, &far), 0);
	assert_data_arrives(0, 160);
	for (unsigned again = 0; again < 2; again++) {
		send_data(1, &call.client[1], 160);
		assert_only_dropped(B, handle_not_joined);
	}
	assert_int_equal(join_b(&call.far[A]), 0);
	assert_int_equal(join_b(&call.far[A]), 0);
	assert_int_equal(join_b(&call.handle[A]), -EALREADY);
	assert_data_arrives(1, 160);
	relays_close();
}

// A handle works for the relay that it was told: not for clients, and not for another trunk.
static void nobody_else_uses_a_far_handle(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	const struct net_endpoint strangers[] = {
		call.client[0], call.client[1], party(CALLER, 1), relay_at(A, 1)};
	for (unsigned i = 0; i < RTE_DIM(strangers); i++) {
		send_to_relay(
			B, &strangers[i], message, data_make(message, &call.far[B], voice, 160));
		assert_only_dropped(B, handle_unknown);
	}
	// There is no path key. Zeros instead of one lead nowhere.
	static const uint8_t zeros[16];
	uint8_t proof[16], token[12];
	struct native_close close = {transaction, call.far[B], proof};
	native_close_proof(proof, zeros, &close);
	send_to_relay(
		B, &strangers[0], message, native_close_build(message, sizeof(message), &close));
	assert_only_dropped(B, handle_proof);
	const struct cookie_holder holder = {
		strangers[0].address.bytes, strangers[0].port, NET_IPV4};
	path_token_make(&relays[B].native, &holder, &call.far[B], world.now, token);
	struct native_path_response response = {transaction, call.far[B], token, proof};
	native_path_response_proof(proof, zeros, &response);
	send_to_relay(B, &strangers[0], message,
		native_path_response_build(message, sizeof(message), &response));
	assert_only_dropped(B, handle_proof);
	// The same relay by another trunk: of the next life of its slot.
	struct net_endpoint far = in_trunk(B, NULL);
	far.address.bytes[4] = 77;
	assert_int_equal(pair_install(B, &far), 0);
	far = in_trunk(A, &call.far[B]);
	assert_int_equal(pair_install(A, &far), 0);
	forget();
	send_data(0, &call.client[0], 160);
	assert_only_dropped(B, handle_source);
	send_data(1, &call.client[1], 160);
	assert_only_dropped(B, trunk_down);
	relays_close();
}

static void what_is_too_long_for_the_trunk_is_told(void **state)
{
	(void)state;
	relays_open(0);
	for (unsigned family = 0; family < 2; family++) {
		call_open(family, 0);
		send_to_relay(A, &call.client[0], message,
			data_make(message, &call.handle[0], voice, TRUNK_ROOM_LARGE - 7));
		assert_int_equal(dropped(A, DROP_too_big), 1);
		assert_int_equal(world.frame_count, 1);
		struct headers h;
		const struct world_frame *frame = &world.frames[0];
		assert_int_equal(
			headers_parse(frame->bytes, frame->length, &h), HEADERS_ICMP_ERROR);
		uint16_t told;
		memcpy(&told, frame->bytes + h.l4_offset + 6, 2);
		assert_int_equal(ntohs(told), TRUNK_ROOM_LARGE + (family ? 48 : 28));
		forget();
	}
	relays_close();
}

// ---- life ----

static void keepalive(unsigned side)
{
	uint8_t cookie[12];
	const struct net_endpoint *from = &call.client[side];
	const struct cookie_holder holder = {from->address.bytes, from->port, from->address.family};
	cookie_make(&relays[side].native, &holder, world.now, cookie);
	const struct native_keepalive k = {transaction, cookie, true, call.handle[side]};
	send_to_relay(side, from, message, native_keepalive_build(message, sizeof(message), &k));
	network();
	struct native_alive alive;
	const struct arrived *a = arrived_one(from);
	assert_int_equal(native_alive_parse(a->payload, a->size, &alive), 0);
	assert_in_range(alive.left, 59, 61);
	assert_int_equal(carried_count, 1);
	forget();
}

static unsigned expire(unsigned relay, struct handles_ended *ended)
{
	unsigned budget = 32, count = 0;
	while (handles_expire(relays[relay].handles, world.now, &budget, ended))
		count++;
	return count;
}

// Each relay has a deadline for either client.
static void keepalives_are_passed_on(void **state)
{
	(void)state;
	struct handles_ended ended;
	relays_open(0);
	call_open(0, 1);
	for (unsigned i = 0; i < 5; i++) {
		world.now += seconds(50);
		for (unsigned side = 0; side < 2; side++)
			keepalive(side);
		for (unsigned relay = 0; relay < RELAYS; relay++)
			assert_int_equal(expire(relay, &ended), 0);
		assert_data_arrives(0, 160);
		assert_data_arrives(1, 160);
	}
	// The callee falls silent.
	world.now += seconds(50);
	keepalive(0);
	world.now += seconds(11);
	assert_int_equal(expire(A, &ended), 1);
	assert_int_equal(ended.end[0].reason, NATIVE_CLOSED_PEER_SILENT);
	assert_int_equal(ended.end[1].reason, NATIVE_CLOSED_YOU_SILENT);
	assert_int_equal(ended.end[1].family, NET_TRUNK);
	assert_int_equal(expire(B, &ended), 1);
	assert_int_equal(ended.end[1].reason, NATIVE_CLOSED_YOU_SILENT);
	relays_close();
}

static void close_by(unsigned side)
{
	uint8_t proof[16];
	struct native_close close = {transaction, call.handle[side], proof};
	native_close_proof(proof, call.key[side], &close);
	send_to_relay(side, &call.client[side], message,
		native_close_build(message, sizeof(message), &close));
}

static void a_close_ends_both_pairs(void **state)
{
	(void)state;
	relays_open(1);
	for (unsigned side = 0; side < 2; side++) {
		call_open(0, 1);
		close_by(side);
		network();
		assert_int_equal(arrived_count, 2);
		const unsigned own = net_endpoint_equal(&arrived[1].to, &call.client[side]);
		assert_closed(own, side, NATIVE_CLOSED_BY_YOU);
		assert_closed(!own, !side, NATIVE_CLOSED_BY_PEER);
		assert_int_equal(carried_count, 1);
		for (unsigned relay = 0; relay < RELAYS; relay++)
			assert_int_equal(relays[relay].handles->used, 0);
		forget();
	}
	relays_close();
}

// CLOSED is lost between the relays. The other client's next packet brings it once more.
static void a_lost_closed_is_said_again(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	close_by(0);
	forget();
	send_data(1, &call.client[1], 160);
	assert_int_equal(dropped(A, DROP_handle_unknown), 1);
	assert_int_equal(arrived_count, 1);
	assert_closed(0, 1, NATIVE_CLOSED_BY_PEER);
	assert_int_equal(relays[B].handles->used, 0);
	forget();
	// A keepalive does so, too. Data that is shorter than CLOSED does not.
	call_open(0, 0);
	close_by(0);
	forget();
	send_data(1, &call.client[1], 31);
	assert_only_dropped(A, handle_unknown);
	const uint8_t *none = no_cookie;
	const struct native_keepalive k = {transaction, none, true, call.handle[1]};
	const struct cookie_holder holder = {
		call.client[1].address.bytes, call.client[1].port, NET_IPV4};
	uint8_t cookie[12];
	cookie_make(&relays[B].native, &holder, world.now, cookie);
	struct native_keepalive good = k;
	good.cookie = cookie;
	send_to_relay(B, &call.client[1], message,
		native_keepalive_build(message, sizeof(message), &good));
	network();
	assert_int_equal(arrived_count, 2); // ALIVE, and then CLOSED
	assert_closed(1, 1, NATIVE_CLOSED_BY_PEER);
	relays_close();
}

// A worker above the far relay's sequence spaces hands over what its clients send, once. What it
// has to say itself, main says.
static void workers_without_a_sequence_space_hand_over(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	struct worker *worker = &world.workers[A];
	struct trunk_line *line = trunks_line(relays[A].trunks, 1, relays[A].trunk.slot);
	line->key = NULL;
	line->sequence_spaces = 1;
	worker->id = 1;
	send_data(0, &call.client[0], 160);
	assert_int_equal(world.handed_count, 1);
	assert_int_equal(world.handed_to, 0);
	worker->id = 0;
	pipeline_handed(worker, world.handed, 1, world.now);
	network();
	arrived_one(&call.client[1]);
	forget();
	worker->id = 1;
	send_data(0, &call.client[0], 160);
	pipeline_handed(worker, world.handed, 1, world.now);
	assert_only_dropped(A, trunk_down);
	trunk_events = 0;
	close_by(0);
	assert_int_equal(trunk_events, 1);
	assert_int_equal(trunk_event.kind, TRUNK_EVENT_SAY);
	assert_int_equal(trunk_event.slot, relays[A].trunk.slot);
	worker->id = 0;
	forget();
	memcpy(message, trunk_event.message, trunk_event.size);
	say(A, trunk_event.size);
	assert_int_equal(arrived_count, 1);
	assert_closed(0, 1, NATIVE_CLOSED_BY_PEER);
	relays_close();
}

static void a_far_relay_may_close(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	const struct native_close close = {transaction, call.far[B], voice + 200};
	say(A, native_close_build(message, sizeof(message), &close));
	// B's client hears it. A is answered, so that its own pair ends as well.
	assert_int_equal(arrived_count, 2);
	const unsigned first = net_endpoint_equal(&arrived[1].to, &call.client[1]);
	assert_closed(first, 1, NATIVE_CLOSED_BY_PEER);
	assert_closed(!first, 0, NATIVE_CLOSED_BY_YOU);
	forget();
	for (unsigned reason = 1; reason < 8; reason++) {
		call_open(0, 0);
		const struct native_closed closed = {
			transaction, call.far[B], (uint8_t)reason, voice + 200};
		say(A, native_closed_build(message, sizeof(message), &closed));
		assert_int_equal(arrived_count, 1);
		assert_closed(0, 1, reason <= 5 ? reason : NATIVE_CLOSED_PEER_SILENT);
		assert_int_equal(carried_count, 1);
		forget();
	}
	relays_close();
}

// Whatever a far relay says of handles that are not its own, or in another form, ends nothing, and
// never reaches the control plane.
static void wrong_words_of_a_far_relay_do_nothing(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	const struct native_handle wrong[] = {call.handle[B], {0, call.far[B].index},
		{(uint16_t)(call.far[B].generation + 1), call.far[B].index},
		{call.far[B].generation, 64}, {call.far[B].generation, UINT32_MAX}};
	for (unsigned i = 0; i < RTE_DIM(wrong); i++) {
		const struct native_closed closed = {transaction, wrong[i], 1, voice + 200};
		say(A, native_closed_build(message, sizeof(message), &closed));
		assert_only_dropped(B, handle_unknown);
		const struct native_close close = {transaction, wrong[i], voice + 200};
		say(A, native_close_build(message, sizeof(message), &close));
		assert_only_dropped(B, handle_unknown);
		const struct native_keepalive k = {transaction, no_cookie, true, wrong[i]};
		say(A, native_keepalive_build(message, sizeof(message), &k));
		assert_only_dropped(B, handle_unknown);
		say(A, data_make(message, &wrong[i], voice, 160));
		assert_only_dropped(B, handle_unknown);
	}
	const struct native_closed closed = {transaction, call.far[B], 1, voice}; // no zeros
	say(A, native_closed_build(message, sizeof(message), &closed));
	assert_only_dropped(B, trunk_inside);
	say(A, 39);
	assert_only_dropped(B, trunk_inside);
	assert_int_equal(trunk_punts, 0);
	assert_data_arrives(0, 160);
	relays_close();
}

// The path check is between a client and its own relay; the far one sees nothing of it.
static void a_client_moves(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	assert_data_arrives(0, 160);
	assert_data_arrives(1, 160);
	const struct net_endpoint there = party(CALLER, 1);
	send_data(0, &there, 160);
	struct native_path_challenge challenge;
	const struct arrived *a = arrived_one(&there);
	assert_int_equal(native_path_challenge_parse(a->payload, a->size, &challenge), 0);
	assert_int_equal(carried_count, 0);
	uint8_t proof[16], token[12];
	memcpy(token, challenge.token, sizeof(token));
	struct native_path_response response = {transaction, call.handle[0], token, proof};
	native_path_response_proof(proof, call.key[0], &response);
	forget();
	send_to_relay(A, &there, message,
		native_path_response_build(message, sizeof(message), &response));
	network();
	struct native_alive alive;
	a = arrived_one(&there);
	assert_int_equal(native_alive_parse(a->payload, a->size, &alive), 0);
	forget();
	call.client[0] = there;
	for (unsigned again = 0; again < 2; again++) {
		assert_data_arrives(0, 160);
		assert_data_arrives(1, 160);
	}
	relays_close();
}

static void new_keys_and_places_change_nothing(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	assert_data_arrives(0, 160);
	for (unsigned relay = 0; relay < RELAYS; relay++) {
		struct api_trunk_set set = keys_for(relay, 1, 1);
		set.slot = relays[relay].trunk.slot;
		set.generation = relays[relay].trunk.generation;
		assert_int_equal(set_keys(relay, &set), 0);
	}
	for (unsigned again = 0; again < 2; again++) {
		assert_data_arrives(0, 160);
		assert_data_arrives(1, 160);
	}
	relays_close();
}

static void without_the_trunk_data_is_dropped(void **state)
{
	(void)state;
	relays_open(0);
	call_open(0, 0);
	assert_data_arrives(0, 160);
	struct trunk *trunk = &relays[A].trunks->trunks[relays[A].trunk.slot];
	trunks_end(relays[A].trunks, trunk);
	settle(A, trunk);
	send_data(0, &call.client[0], 160);
	assert_only_dropped(A, trunk_down);
	relays[A].native.trunks = NULL; // no longer configured
	send_data(0, &call.client[0], 160);
	assert_only_dropped(A, trunk_down);
	relays_close();
}

static void voice_passes_the_limit_beside_a_flood_in_its_trunk(void **state)
{
	(void)state;
	static struct meter_limits limits;
	unsigned flooded = 0;
	relays_open(0);
	call_open(0, 0);
	const struct native_handle flood = call.handle[0];
	call_open(0, 0);
	world.workers[A].limits = &limits;
	meter_limit_set(&limits.node, 1000000, seconds(1));
	for (unsigned ms = 0; ms < 2000; ms++, world.now += seconds(1) / 1000) {
		send_to_relay(A, &call.client[0], message, data_make(message, &flood, voice, 1000));
		network();
		flooded += arrived_count;
		forget();
		if (ms % 20 == 0)
			assert_data_arrives(0, 160);
	}
	assert_in_range(flooded, 250, 375);
	relays_close();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(voice_passes_the_limit_beside_a_flood_in_its_trunk),
		cmocka_unit_test(voice_crosses_both_ways),
		cmocka_unit_test(bursts_may_mix_near_and_far),
		cmocka_unit_test(measured_at_both_relays),
		cmocka_unit_test(data_waits_for_the_far_handle),
		cmocka_unit_test(nobody_else_uses_a_far_handle),
		cmocka_unit_test(what_is_too_long_for_the_trunk_is_told),
		cmocka_unit_test(workers_without_a_sequence_space_hand_over),
		cmocka_unit_test(keepalives_are_passed_on),
		cmocka_unit_test(a_close_ends_both_pairs),
		cmocka_unit_test(a_lost_closed_is_said_again),
		cmocka_unit_test(a_far_relay_may_close),
		cmocka_unit_test(wrong_words_of_a_far_relay_do_nothing),
		cmocka_unit_test(a_client_moves),
		cmocka_unit_test(new_keys_and_places_change_nothing),
		cmocka_unit_test(without_the_trunk_data_is_dropped),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, world_setup, NULL);
}
