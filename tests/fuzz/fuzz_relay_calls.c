// SPDX-License-Identifier: BSD-3-Clause
// A call between clients of two relays, whose every step the input chooses: messages inside the
// trunk get lost, come twice, late, altered or from nowhere; dataplanes refuse; control planes
// restart. Held: a relay makes pairs for the client that has asked and into the trunk alone, tells
// nobody else, and keeps nothing in the end.
//
// topic: registration
#include "tests/fuzz/demand.h"
#include "tests/fuzz/reproducible.h"
#include "tests/unit/fixtures/registration_desk.h"

enum { LETTERS = 16, PENDING = 64 };

// One relay and its client.
static struct side {
	struct desk *desk;
	struct desk_client client;
	struct api_trunk_name trunk;
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	unsigned seen; // of its requests
	struct {
		uint32_t id;
		enum api_type type;
	} pending[PENDING];
	unsigned pending_count;
	struct {
		size_t size;
		uint8_t bytes[NATIVE_MESSAGE_MAX];
	} letters[LETTERS]; // that it has sent into the trunk
	unsigned letter_count;
} sides[2]; // caller, callee

static uint8_t ticket[NATIVE_TICKET_SIZE];

static const uint8_t *input;
static size_t input_left;

static uint8_t next(void)
{
	if (input_left == 0)
		return 0;
	input_left--;
	return *input++;
}

// ---- what a relay has asked its dataplane for ----

static void check_pair(const struct side *side, const struct api_handles_install *pair)
{
	const unsigned own = side == &sides[0] ? 0 : 1;
	struct api_trunk_place place;
	DEMAND(net_endpoint_equal(&pair->end[own].client, &side->client.endpoint));
	DEMAND(net_endpoint_equal(&pair->end[own].server, &side->desk->server));
	DEMAND(memcmp(pair->end[own].key, side->path_key, sizeof(side->path_key)) == 0);
	DEMAND(pair->end[!own].client.address.family == NET_TRUNK);
	memcpy(&place, pair->end[!own].client.address.bytes, sizeof(place));
	DEMAND(place.slot == side->trunk.slot && place.generation == side->trunk.generation);
	DEMAND(sodium_is_zero((const uint8_t *)&pair->end[!own].server,
		sizeof(pair->end[0].server) + sizeof(pair->end[0].key)));
}

static void look_at(struct side *side, const struct desk_install *install)
{
	union {
		struct api_trunk_send send;
		struct api_native_deliver deliver;
		struct api_handles_install pair;
	} m;
	struct native_invite invite;
	memcpy(&m, install->payload, sizeof(m));
	if (install->type == API_TRUNK_SEND) {
		DEMAND(m.send.slot == side->trunk.slot && m.send.length <= 1148);
		unsigned i = side->letter_count++ % LETTERS;
		side->letters[i].size = m.send.length;
		memcpy(side->letters[i].bytes, install->payload + sizeof(m.send), m.send.length);
		return;
	}
	if (install->type == API_HANDLES_INSTALL)
		check_pair(side, &m.pair);
	if (install->type == API_NATIVE_DELIVER) {
		DEMAND(native_invite_parse(install->payload + sizeof(m.deliver), m.deliver.length,
			       &invite) == 0);
		if (side == &sides[1]) // bytes from nowhere may call a client of the other one
			memcpy(ticket, invite.ticket, sizeof(ticket));
	}
	DEMAND(side->pending_count < PENDING);
	side->pending[side->pending_count].id = install->id;
	side->pending[side->pending_count++].type = install->type;
}

static void look(void)
{
	for (unsigned s = 0; s < 2; s++) {
		struct side *side = &sides[s];
		for (; side->seen < side->desk->installed; side->seen++)
			look_at(side, &side->desk->installs[side->seen % DESK_INSTALLS]);
		for (unsigned i = 0; i < side->desk->replies && i < DESK_SENT; i++)
			DEMAND(net_endpoint_equal(&desk_reply(side->desk, i)->head.destination,
				&side->client.endpoint));
	}
}

static void answer(struct side *side, int result)
{
	const struct api_handles_installed installed = {
		.generation = {1, 1}, .index = {2, 3}, .again = next() % 2};
	const struct api_native_delivered delivered = {.devices = 1};
	if (side->pending_count == 0)
		return;
	unsigned index = next() % side->pending_count;
	uint32_t id = side->pending[index].id;
	enum api_type type = side->pending[index].type;
	side->pending[index] = side->pending[--side->pending_count];
	const void *payload = type == API_HANDLES_INSTALL ? (const void *)&installed : &delivered;
	uint32_t size = type == API_HANDLES_INSTALL  ? sizeof(installed)
			: type == API_NATIVE_DELIVER ? sizeof(delivered)
						     : 0;
	registration_core_answer(
		side->desk->core, id, result, payload, result == 0 ? size : 0, side->desk->now_ms);
}

// ---- steps ----

static void bring(struct side *to, const uint8_t *bytes, size_t size)
{
	const struct side *from = to == &sides[0] ? &sides[1] : &sides[0];
	registration_core_relay(to->desk->core, from->desk->key.public_key, &to->trunk, bytes, size,
		to->desk->now_ms, to->desk->wall_s);
}

static void deliver(struct side *from, bool altered)
{
	uint8_t copy[NATIVE_MESSAGE_MAX];
	if (from->letter_count == 0)
		return;
	unsigned most = from->letter_count < LETTERS ? from->letter_count : LETTERS;
	unsigned i = (from->letter_count - 1 - next() % most) % LETTERS;
	memcpy(copy, from->letters[i].bytes, sizeof(copy));
	if (altered)
		copy[(next() * 256u + next()) % from->letters[i].size] ^= next();
	bring(from == &sides[0] ? &sides[1] : &sides[0], copy, from->letters[i].size);
}

static void raw(struct side *to)
{
	uint8_t bytes[NATIVE_MESSAGE_MAX] = {
		NATIVE_FIRST_CONTROL, NATIVE_VERSION, (uint8_t)(TRUNK_CALL + next() % 3)};
	size_t size = 12 + next() * 4u;
	for (size_t i = 12; i < size && input_left > 0; i++)
		bytes[i] = next();
	bring(to, bytes, size);
}

static void restart(struct side *side)
{
	desk_connect(side->desk);
	side->pending_count = 0;
	side->seen = side->desk->installed;
}

static void step(void)
{
	static const int results[] = {0, 0, 0, 0, 0, -ENOENT, -ENOSPC, -EAGAIN, -EEXIST, -EALREADY,
		-EINVAL, -ESHUTDOWN, -EOPNOTSUPP};
	uint8_t operation = next();
	struct side *side = &sides[operation >> 4 & 1];
	switch (operation % 10) {
	case 0:
		desk_build_open_at(sides[0].desk, &sides[0].client, &sides[1].client,
			sides[1].desk->key.public_key, "hello");
		desk_punt(sides[0].desk, &sides[0].client);
		break;
	case 1:
		desk_build_accept(
			sides[1].desk, &sides[1].client, ticket, next() % 8 != 0, "welcome");
		desk_punt(sides[1].desk, &sides[1].client);
		break;
	case 2: // as it was, if there was one
		if (side->desk->size > 0)
			desk_punt(side->desk, &side->client);
		break;
	case 3:
	case 4:
		deliver(side, false);
		break;
	case 5:
		deliver(side, true);
		break;
	case 6:
		answer(side, results[next() % (sizeof(results) / sizeof(results[0]))]);
		break;
	case 7:
		desk_wait(side->desk, next() * 40u);
		break;
	case 8:
		raw(side);
		break;
	default:
		if (next() % 2)
			restart(side);
		else
			registration_core_drain(side->desk->core, next() % 4 == 0);
	}
	look();
}

static void settle(struct side *side)
{
	while (side->pending_count > 0) {
		answer(side, 0);
		look();
	}
	desk_wait(side->desk, REGISTRATION_IN_FLIGHT_TIMEOUT_MS);
	const struct registration_flight *flight = &side->desk->core->flight;
	DEMAND(registration_flight_count(flight) == 0);
	DEMAND(flight->by_join.count == 0 && flight->by_duplicate.count == 0);
	DEMAND(sodium_is_zero(
		(const uint8_t *)flight->slots, flight->touched * sizeof(*flight->slots)));
}

static void make(unsigned s)
{
	struct side *side = &sides[s];
	uint8_t shared[32];
	side->trunk = (struct api_trunk_name){5 + s, (uint16_t)(1 + s), 0};
	side->client = desk_client(s + 1);
	side->desk = desk_open("");
	memset(side->desk->key.secret, 0x31 + (int)s, sizeof(side->desk->key.secret));
	crypto_scalarmult_base(side->desk->key.public_key, side->desk->key.secret);
	side->desk->secret[0] = (uint8_t)s;
	side->desk->flags = API_NATIVE_PUNT_HERE;
	side->desk->trunk = side->trunk;
	desk_restart(side->desk);
	DEMAND(crypto_scalarmult(
		       shared, side->client.ephemeral_secret, side->desk->key.public_key) == 0);
	native_path_key(side->path_key, shared, side->client.ephemeral, side->desk->key.public_key,
		desk_open_id, s == 1);
}

// Cores are made once, because their slots are large.
static void begin(unsigned s)
{
	struct side *side = &sides[s];
	side->pending_count = side->letter_count = 0;
	side->desk->installed = side->desk->replies = side->seen = 0;
	side->desk->size = 0;
	side->desk->now_ms = 1000000;
	desk_connect(side->desk);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	randombytes_set_implementation(&reproducible);
	make(0);
	make(1);
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	input = data;
	input_left = size;
	random_state = 1;
	memset(ticket, 0, sizeof(ticket));
	begin(0);
	begin(1);
	while (input_left > 0)
		step();
	settle(&sides[0]);
	settle(&sides[1]);
	return 0;
}
