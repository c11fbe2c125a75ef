// SPDX-License-Identifier: BSD-3-Clause
// A search hears any words and any answers of relays, in any order with everything else its owner
// may do. The input is a list of records: what to do (one byte), a length, bytes for it. Words are
// the bytes as they are; answers are given the transaction of a question first, so that what lies
// behind it is reached. After each step what must always hold is looked at (inside.h).
//
// topic: punch
#include "endpoint/punch/private.h"
#include "endpoint/core/transport.h"
#include "lib/wire/address_proof.h"
#include "tests/sim/dice.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

enum { BASES = 300, ASKS = 8, TURNS_MAX = 1000 };

struct owner {
	struct punch *punch;
	struct dice dice;
	uint64_t now;
	bool open[BASES];
	unsigned sockets;        // that it has
	unsigned probes, budget; // budget: left
	unsigned asked;
	struct punch_ask asks[ASKS]; // the last questions: base, relay and id
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void expect(bool holds)
{
	if (!holds)
		abort();
}

// ---- what the search asks for ----

static int open_socket(void *context)
{
	struct owner *o = context;
	for (unsigned i = 1; i <= o->sockets; i++)
		if (!o->open[i]) {
			o->open[i] = true;
			return (int)i;
		}
	return -EMFILE;
}

static void close_socket(void *context, unsigned base)
{
	struct owner *o = context;
	expect(base > 0 && base < BASES && o->open[base]);
	o->open[base] = false;
}

static int probe(
	void *context, unsigned base, const struct endpoint_transport *destination, unsigned hops)
{
	static const int refusals[] = {-EAGAIN, -EACCES, -EINVAL, -EPERM};
	struct owner *o = context;
	expect(base < BASES && (base == 0 || o->open[base]) && hops < 256);
	expect(destination->family == 4 && destination->port != 0 && o->punch->peer.known);
	if (o->budget == 0)
		return -EDQUOT;
	if (dice_below(&o->dice, 16) == 0)
		return refusals[dice_below(&o->dice, 4)];
	o->budget--;
	o->probes++;
	return 0;
}

// Fails if an address is asked that must never be.
static void ask(void *context, unsigned base, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	struct owner *o = context;
	struct punch_ask *kept = &o->asks[o->asked++ % ASKS];
	uint8_t first = destination->address[0];
	expect(base == 0 || o->open[base]);
	expect(first != 0 && first != 127 && first < 224 && destination->port != 0);
	expect(size >= STUN_HEADER_LENGTH);
	*kept = (struct punch_ask){.base = base, .relay = *destination};
	memcpy(kept->id, data + 8, sizeof(kept->id));
}

static void proven(void *context, const struct endpoint_transport *address)
{
	struct owner *o = context;
	expect(transport_same(address, &o->punch->peer.behaviour.mapped));
}

static void say(void *context, enum punch_word word, const uint8_t *data, size_t size)
{
	(void)context;
	(void)data;
	expect(word < PUNCH_WORDS && size > 0 && size <= PUNCH_WORD_MAX);
}

static void tell(void *context, const struct punch_event *event)
{
	(void)context;
	expect(event->method < PUNCH_METHODS && (event->begins || event->why != 0));
}

static void throw(void *context, void *out, size_t size)
{
	dice_fill(context, out, size);
}

// ---- what happens to it ----

static void word(struct owner *o, uint8_t what, const uint8_t *bytes, size_t size)
{
	static uint8_t before[sizeof(struct punch)];
	memcpy(before, o->punch, sizeof(before));
	if (punch_hear(o->punch, what & 7, bytes, size, o->punch->now) != 0)
		expect(memcmp((const uint8_t *)o->punch, before, sizeof(before)) == 0);
}

// The one that the relay would give it, had it asked from there.
static void right_proof(struct owner *o)
{
	uint8_t proof[ADDRESS_PROOF_SIZE];
	struct net_address address = net_address_v4(o->punch->peer.behaviour.mapped.address);
	address_proof_make(o->punch->key, &address, proof);
	punch_hear(o->punch, PUNCH_PROOF, proof, sizeof(proof), o->now);
}

// Bytes: which question, from elsewhere or not, an address and a port, and two proofs.
static void answer(struct owner *o, const uint8_t *bytes, size_t size)
{
	struct net_endpoint mapped = {.address.family = 4};
	uint8_t message[256];
	if (o->asked == 0 || size < 8)
		return;
	const struct punch_ask *of = &o->asks[bytes[0] % (o->asked < ASKS ? o->asked : ASKS)];
	struct endpoint_transport from = of->relay;
	from.port = (uint16_t)(from.port + (bytes[1] & 1));
	struct stun_builder b = stun_begin(message, sizeof(message), STUN_BINDING,
		bytes[1] & 2 ? STUN_ERROR : STUN_SUCCESS, of->id);
	memcpy(mapped.address.bytes, bytes + 2, 4);
	mapped.port = (uint16_t)(bytes[6] << 8 | bytes[7]);
	if (bytes[1] & 4)
		stun_add_xor_address(&b, STUN_XOR_MAPPED_ADDRESS, &mapped);
	size_t proof = size - 8 > 32 ? 32 : size - 8;
	if (bytes[1] & 8)
		stun_add(&b, STUN_PROOF_SECRET, bytes + 8, proof);
	if (bytes[1] & 16)
		stun_add(&b, STUN_PROOF_CHALLENGE, bytes + 8, proof);
	punch_receive(o->punch, of->base, &from, message, stun_finish(&b), o->now);
}

static void learn(struct owner *o, const uint8_t *bytes, size_t size)
{
	struct behaviour is = {.mapped = {.family = 4, .address = {198, 51, 100, 1}}};
	if (size < 9) {
		punch_own(o->punch, NULL, o->now);
		return;
	}
	is.mapping = bytes[0] % 4;
	is.allocation = bytes[1] % 5;
	is.step = (int16_t)(bytes[2] % 129 - 64);
	is.low = (uint16_t)(bytes[3] << 8 | bytes[4]);
	is.high = (uint16_t)(bytes[5] << 8 | bytes[6]);
	if (is.high < is.low)
		is.high = is.low;
	is.mapped.port = (uint16_t)(1 + (bytes[7] << 8 | bytes[8]) % 65535);
	punch_own(o->punch, &is, o->now);
}

static void owner(struct owner *o, const uint8_t *bytes, size_t size)
{
	unsigned base = size > 1 ? bytes[1] : 0;
	switch (size > 0 ? bytes[0] % 5 : 0) {
	case 0:
		punch_begin(o->punch, o->now);
		break;
	case 1:
		punch_background(o->punch, o->now);
		break;
	case 2:
		punch_found(o->punch, o->open[base] ? base : 0, o->now);
		break;
	case 3:
		punch_heard(o->punch, o->now);
		break;
	default:
		punch_lost(o->punch, o->now);
		break;
	}
}

static void step(struct owner *o, uint8_t what, const uint8_t *bytes, size_t size)
{
	struct endpoint_transport relay = {.family = 4, .address = {192, 0, 2, 1}, .port = 3478};
	switch (what >> 4 & 7) {
	case 0:
	case 1:
		word(o, what, bytes, size);
		break;
	case 2:
		answer(o, bytes, size);
		break;
	case 3:
		learn(o, bytes, size);
		break;
	case 4:
		owner(o, bytes, size);
		break;
	case 5:
		punch_receive(o->punch, what & 3, &relay, bytes, size, o->now);
		break;
	case 6:
		right_proof(o);
		break;
	default:
		o->now += size > 0 ? bytes[0] * (what & 1 ? 100u : 1u) : 0;
		break;
	}
}

static void check(struct owner *o)
{
	const struct punch *punch = o->punch;
	unsigned turns = 0;
	while (punch_tick(o->punch, o->now) <= o->now)
		expect(turns++ < TURNS_MAX);
	expect(punch->socket_count <= PUNCH_SOCKETS_MAX);
	for (unsigned i = 0; i < punch->socket_count; i++)
		expect(punch->sockets[i] > 0 && o->open[punch->sockets[i]]);
	expect(punch->round.stage != STAGE_RESTING || punch->socket_count == 0);
	expect(punch->round.turn <= punch->round.plan.probes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct owner o = {.now = 1000};
	if (size < 3 || size > 2048 || sodium_init() < 0)
		return 0;
	const struct punch_config config = {
		.leading = data[0] & 1,
		.unwanted = data[0] & 2,
		.rate = (uint16_t)(data[0] & 4 ? 1000 : 0),
		.failures = data[0] >> 3 & 7,
		.relay = {.family = 4, .address = {192, 0, 2, 1}, .port = 3478},
		.relay_ports = data[0] & 64 ? 16 : 0,
		.random = throw,
		.random_context = &o.dice,
	};
	const struct punch_output output = {.context = &o,
		.open = open_socket,
		.close = close_socket,
		.probe = probe,
		.ask = ask,
		.proven = proven,
		.say = say,
		.event = tell};
	dice_seed(&o.dice, data[1], 0);
	o.sockets = data[1];
	o.budget = data[2] * 32u;
	expect(punch_create(&o.punch, &config, &output) == 0);
	data += 3;
	size -= 3;
	while (size >= 2) {
		uint8_t what = data[0];
		size_t length = data[1] < size - 2 ? data[1] : size - 2;
		step(&o, what, data + 2, length);
		data += 2 + length;
		size -= 2 + length;
		o.now += 3;
		check(&o);
	}
	punch_free(o.punch);
	return 0;
}
