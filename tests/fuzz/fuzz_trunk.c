// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a datagram between relays, or as a control message inside a trunk. Held: what is
// accepted has one type, and built again it is the same bytes. Then the same bytes go to a mesh
// core, as the dataplane would hand them in while a handshake of its own and one of another relay's
// are under way: no input makes a trunk, and none costs more than its slots.
//
// topic: mesh
#include "lib/wire/onion.h"
#include "tests/unit/fixtures/mesh_world.h"
#include "tests/unit/fixtures/trunk_frame.h"

static void require(bool condition)
{
	if (!condition)
		abort();
}

#define CHECK(name) CHECK_OF(trunk, name)
#define CHECK_OF(scope, name)                                                                      \
	static bool check_##name(const uint8_t *data, size_t size)                                 \
	{                                                                                          \
		static uint8_t again[2048];                                                        \
		struct scope##_##name m;                                                           \
		int result = scope##_##name##_parse(data, size, &m);                               \
		require(result == 0 || result == -EBADMSG);                                        \
		if (result != 0)                                                                   \
			return false;                                                              \
		require(scope##_##name##_build(again, sizeof(again), &m) == size);                 \
		require(memcmp(again, data, size) == 0);                                           \
		require(scope##_##name##_build(again, size - 1, &m) == 0);                         \
		return true;                                                                       \
	}
CHECK(hello)
CHECK(cookie)
CHECK(part)
CHECK(transit)
CHECK(terms)
CHECK(ping)
CHECK(pong)
CHECK(bye)
CHECK(clone)
CHECK(call)
CHECK(answer)
CHECK(join)
CHECK_OF(reach, reserve)
CHECK_OF(reach, reserved)
CHECK_OF(reach, meet)
CHECK_OF(onion, create)
CHECK_OF(onion, created)
CHECK_OF(onion, extend)
CHECK_OF(onion, extended)
CHECK_OF(onion, records)
CHECK_OF(onion, recorded)
CHECK_OF(onion, grant)

static void check_formats(const uint8_t *data, size_t size)
{
	struct trunk_frame frame;
	uint8_t header[TRUNK_FRAME_HEADER];
	bool is_frame = trunk_frame_parse(data, size, &frame);
	if (is_frame) {
		trunk_frame_write(header, &frame);
		require(memcmp(header, data, sizeof(header)) == 0);
	}
	require(is_frame + check_hello(data, size) + check_cookie(data, size) +
			check_part(data, size) + check_transit(data, size) +
			check_ping(data, size) + check_pong(data, size) + check_bye(data, size) +
			check_clone(data, size) + check_call(data, size) +
			check_answer(data, size) + check_join(data, size) +
			check_reserve(data, size) + check_reserved(data, size) +
			check_meet(data, size) + check_create(data, size) +
			check_created(data, size) + check_extend(data, size) +
			check_extended(data, size) + check_records(data, size) +
			check_recorded(data, size) <=
		1);
	check_terms(data, size);
	check_grant(data, size);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

// The core looks for its session: the input gets the one that is under way.
static void hand_in(const uint8_t *data, size_t size, const uint8_t *session)
{
	static uint8_t copy[TRUNK_DATAGRAM_LARGE];
	if (size > sizeof(copy))
		return;
	memcpy(copy, data, size);
	if (size >= 24)
		memcpy(copy + 16, session, 8);
	punt(0, API_TRUNK_HANDSHAKE, &world.relays[1].at, API_TRUNK_NEW, copy, size);
}

// The same bytes as a message of b's, inside a trunk, and in one that goes by way of another relay.
// Whatever they say, few PINGs leave for other places.
static void check_inside(const uint8_t *data, size_t size)
{
	struct mesh_core *core = world.relays[0].core;
	struct mesh_relay *b = core->relays[0];
	struct played_trunk *trunk = &world.relays[0].trunks[0];
	if (size > TRUNK_ROOM_SMALL)
		return;
	for (unsigned carried = 0; carried < 2; carried++) {
		*trunk = (struct played_trunk){.live = true, .generation = 1};
		trunk->set.remote = world.relays[1].at;
		trunk->made_ms = trunk->heard_ms = world.now_ms;
		b->live = b->heard = true;
		b->trunk = (struct api_trunk_name){.generation = 1};
		b->carried = carried;
		b->place.server = world.relays[0].at;
		punt(0, API_TRUNK_CONTROL, &world.relays[1].at, 0, data, size);
		if (b->live)
			punt(0, API_TRUNK_TRANSIT, &world.relays[1].at, 0, data, size);
		run(b->meeting.phase == MESH_MEETING_PINGS ? 700 : 2, NULL);
	}
	require(world.aimed <= MESH_PINGS);
	trunk->live = b->live = b->heard = false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_formats(data, size);
	make_world(NULL);
	start(0, "mode = closed\npeer = %b 192.0.1.1\n");
	run(3, NULL);
	struct mesh_core *core = world.relays[0].core;
	const struct mesh_relay *relay = core->relays[0];
	require(relay->dial != NULL);
	const struct trunk_cookie cookie = {
		{1, 1}, cookie_of[0], relay->dial->handshake.session, cookie_of[1]};
	uint8_t answer[TRUNK_COOKIE_MESSAGE_SIZE];
	// Datagrams of a length in front of each; every other one finds the handshake further on.
	for (unsigned i = 0; size >= 2 && i < 8; i++) {
		size_t length = (size_t)(data[0] << 8 | data[1]) % 1300;
		data += 2;
		size -= 2;
		if (length > size)
			length = size;
		hand_in(data, length, relay->dial ? relay->dial->handshake.session : cookie_of[0]);
		if (i == 1 && relay->dial && !relay->dial->proving) {
			trunk_cookie_build(answer, sizeof(answer), &cookie);
			hand_in(answer, sizeof(answer), relay->dial->handshake.session);
		}
		data += length;
		size -= length;
	}
	run(2, NULL);
	check_inside(data, size);
	require(live_trunks(0) == 0);
	require(core->answering.count <= MESH_SLOTS_PREFIX);
	end_world(NULL);
	return 0;
}
