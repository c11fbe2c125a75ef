// SPDX-License-Identifier: BSD-3-Clause
// What the two ends tell each other, inside the session. All numbers big endian:
//
//     PROFILE  0  1  version 1               PROOF  0  16  of our address, by the peer's relay
//              1  1  1: no round of many probes
//              2  1  mapping                 ROUND  0  1   number
//              3  1  allocation                     1  1   method; PUNCH_NOTHING: without us
//              4  2  step, two's complement         2  2   port: where our sequence is, or of the
//              6  2  lowest port                           fresh socket; else 0; or why without us
//              8  2  highest port
//              10 4  address                 READY  0  1   number: our sockets are open
//              14 2  port
//              16 16 challenge for the proof of the peer's address
//              32 4  our relay, which makes it
//              36 2  its port
#include "endpoint/punch/private.h"

#include "lib/wire/address_proof.h"
#include "lib/net/number.h"

#include <errno.h>

enum {
	FORM_VERSION = 1,
	FLAG_UNWANTED = 1,
	PROFILE_SIZE = 38,
	ROUND_SIZE = 4,
	READY_SIZE = 1,
};

static uint16_t get16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

static void say(struct punch *punch, enum punch_word word, const uint8_t *data, size_t size)
{
	punch->output.say(punch->output.context, word, data, size);
}

void punch_say_profile(struct punch *punch)
{
	const struct behaviour *own = &punch->own.behaviour;
	uint8_t out[PROFILE_SIZE] = {FORM_VERSION, punch->own.unwanted ? FLAG_UNWANTED : 0,
		own->mapping, own->allocation};
	number_write(out + 4, (uint16_t)own->step, 2);
	number_write(out + 6, own->low, 2);
	number_write(out + 8, own->high, 2);
	memcpy(out + 10, own->mapped.address, 4);
	number_write(out + 14, own->mapped.port, 2);
	address_proof_challenge(punch->secret, out + 16);
	memcpy(out + 32, punch->config.relay.address, 4);
	number_write(out + 36, punch->config.relay.port, 2);
	say(punch, PUNCH_PROFILE, out, sizeof(out));
}

void punch_say_proof(struct punch *punch, const uint8_t proof[static PUNCH_SECRET_SIZE])
{
	say(punch, PUNCH_PROOF, proof, PUNCH_SECRET_SIZE);
}

static void say_round(struct punch *punch, unsigned number, enum punch_method method, uint16_t port)
{
	uint8_t out[ROUND_SIZE] = {(uint8_t)number, (uint8_t)method};
	number_write(out + 2, port, 2);
	say(punch, PUNCH_ROUND, out, sizeof(out));
}

void punch_say_round(struct punch *punch)
{
	const struct punch_round *round = &punch->round;
	say_round(punch, round->number, round->plan.method, round->own_port);
}

void punch_say_refusal(struct punch *punch, unsigned number, enum punch_why why)
{
	say_round(punch, number, PUNCH_NOTHING, (uint16_t)why);
}

void punch_say_ready(struct punch *punch)
{
	uint8_t out[READY_SIZE] = {(uint8_t)punch->round.number};
	say(punch, PUNCH_READY, out, sizeof(out));
}

static int hear_profile(struct punch *punch, const uint8_t *data, size_t size)
{
	struct behaviour it = {0};
	struct endpoint_transport witness = {.family = 4};
	if (size != PROFILE_SIZE || data[0] != FORM_VERSION ||
		data[2] > BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT || data[3] > BEHAVIOUR_BLOCK)
		return -EBADMSG;
	it.mapping = data[2];
	it.allocation = data[3];
	it.step = (int16_t)get16(data + 4);
	it.low = get16(data + 6);
	it.high = get16(data + 8);
	it.mapped.family = 4;
	memcpy(it.mapped.address, data + 10, 4);
	it.mapped.port = get16(data + 14);
	if (it.mapped.port == 0 || it.low > it.high || it.step == INT16_MIN)
		return -EBADMSG;
	punch->peer = (struct punch_profile){
		.known = true,
		.unwanted = (data[1] & FLAG_UNWANTED) != 0,
		.behaviour = it,
	};
	// What was proven is an address, and this may be another one.
	punch->peer_proven = false;
	punch->told = 0;
	punch_proof_check(punch);
	punch_round_doubt(punch);
	memcpy(witness.address, data + 32, 4);
	witness.port = get16(data + 36);
	punch_proof_wanted(punch, data + 16, &witness);
	return 0;
}

int punch_hear(
	struct punch *punch, enum punch_word word, const uint8_t *data, size_t size, uint64_t now)
{
	if (now > punch->now)
		punch->now = now;
	switch (word) {
	case PUNCH_PROFILE:
		return hear_profile(punch, data, size);
	case PUNCH_PROOF:
		if (size != PUNCH_SECRET_SIZE)
			return -EBADMSG;
		punch_proof_claimed(punch, data);
		return 0;
	case PUNCH_ROUND:
		if (size != ROUND_SIZE || data[1] >= PUNCH_METHODS)
			return -EBADMSG;
		punch_round_heard(punch, data[0], data[1], get16(data + 2));
		return 0;
	case PUNCH_READY:
		if (size != READY_SIZE)
			return -EBADMSG;
		punch_round_ready(punch, data[0]);
		return 0;
	default:
		return -EBADMSG;
	}
}
