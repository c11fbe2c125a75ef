// SPDX-License-Identifier: BSD-3-Clause
// A network that is checked answers anything: relays that lie about our address and their own,
// routers that tell of datagrams nobody sent. The input is a list of records: what happens (one
// byte), a length, bytes for it. However it goes, the check ends in time, has sent no more than it
// may, and next to nothing to addresses that only a relay has named.
//
// topic: netcheck
#include "endpoint/netcheck/lifetime.h"
#include "endpoint/netcheck/netcheck.h"

#include "lib/wire/stun.h"
#include "tests/fuzz/reproducible.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { SENT_MAX = 512, OTHERS_MAX = 24, NAMED = 3 };

struct sent {
	unsigned socket;
	uint8_t ttl;
	struct endpoint_transport to;
	uint8_t transaction[STUN_TRANSACTION_LENGTH];
};

static struct sent sent[SENT_MAX];
static size_t sent_count, to_others;
static uint64_t now;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void expect(bool holds)
{
	if (!holds)
		abort();
}

// The addresses of the relay that the owner has named.
static struct endpoint_transport relay(unsigned which)
{
	if (which == 2)
		return (struct endpoint_transport){6, {0x2a, 0, [15] = 1}, 3478};
	return (struct endpoint_transport){4, {12, 0, (uint8_t)which, 1}, 3478};
}

static int send_packet(void *context, const struct netcheck_packet *packet)
{
	(void)context;
	expect(sent_count < SENT_MAX && packet->size >= STUN_HEADER_LENGTH && packet->size <= 1472);
	struct sent *one = &sent[sent_count++];
	*one = (struct sent){
		.socket = packet->socket, .ttl = packet->ttl, .to = packet->destination};
	memcpy(one->transaction, packet->data + 8, sizeof(one->transaction));
	bool named = false;
	for (unsigned i = 0; i < NAMED; i++) {
		struct endpoint_transport known = relay(i);
		named |= memcmp(known.address, packet->destination.address, 16) == 0;
	}
	// Behind 64:ff9b::/96 is a relay as well.
	named |= packet->destination.family == 6 && packet->destination.address[1] == 0x64;
	to_others += !named && packet->ttl == 0;
	return packet->size % 7 == 0 ? -EMSGSIZE : 0;
}

// An answer to something that was sent, with the input's attributes.
static size_t answer(const struct sent *to, const uint8_t *bytes, size_t size, uint8_t out[512])
{
	struct stun_builder b = stun_begin(
		out, 512, STUN_BINDING, bytes[0] & 1 ? STUN_ERROR : STUN_SUCCESS, to->transaction);
	static const uint16_t types[] = {
		STUN_XOR_MAPPED_ADDRESS, STUN_OTHER_ADDRESS, STUN_ERROR_CODE, STUN_MAPPED_ADDRESS};
	for (bytes++, size--; size >= 2;) {
		size_t length = bytes[0] >> 2 < size - 1 ? bytes[0] >> 2u : size - 1;
		stun_add(&b, types[bytes[0] & 3], bytes + 1, length);
		bytes += 1 + length;
		size -= 1 + length;
	}
	return stun_finish(&b);
}

static void step(struct netcheck *netcheck, struct lifetime *lifetime, uint8_t what,
	const uint8_t *bytes, size_t size)
{
	uint8_t message[512];
	if (sent_count == 0 || size < 3)
		return;
	const struct sent *one = &sent[(size_t)(bytes[0] | bytes[1] << 8) % sent_count];
	struct endpoint_transport from = what & 0x80 ? relay(what & 1) : one->to;
	from.port = (uint16_t)(from.port + (what >> 3 & 1));
	switch (what & 7) {
	case 0:
		netcheck_receive(netcheck, bytes[0], &from, bytes + 1, size - 1, now);
		lifetime_receive(lifetime, bytes[0], bytes + 1, size - 1, now);
		break;
	case 1: {
		const struct netcheck_error error = {.socket = one->socket,
			.destination = one->to,
			.from = {4, {bytes[2], what, 1, 1}, 0},
			.expired = what & 8,
			.no_route = what & 16};
		netcheck_unreachable(netcheck, &error, now);
		break;
	}
	case 2:
		netcheck_nat64_prefix(
			netcheck, &(struct endpoint_transport){6, {0, 0x64, bytes[2]}, 0}, 96, now);
		break;
	case 3:
		netcheck_reached_by_tcp(netcheck, bytes[2] & 1 ? 4 : 6);
		break;
	default: {
		size_t length = answer(one, bytes + 2, size - 2, message);
		netcheck_receive(netcheck, one->socket, &from, message, length, now);
		lifetime_receive(lifetime, bytes[0], message, length, now);
		break;
	}
	}
}

static void check_result(const struct netcheck *netcheck)
{
	struct netcheck_result result;
	netcheck_result(netcheck, &result);
	for (unsigned i = 0; i < 2; i++) {
		const struct behaviour *b = &result.families[i].behaviour;
		expect(b->low <= b->high && b->mapping <= BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT);
		expect(b->allocation != BEHAVIOUR_SEQUENTIAL || b->step != 0);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct netcheck_output output = {NULL, send_packet};
	struct netcheck_config config = {.relay = {relay(0), relay(2), relay(1)},
		.address_count = 3,
		.own = {{4, {192, 168, 1, 2}, 5000}, {6, {0x2a, 1}, 5000}}};
	struct netcheck *netcheck;
	struct lifetime *lifetime;
	randombytes_set_implementation(&reproducible);
	random_state = 1;
	sent_count = to_others = 0;
	now = 1000;
	if (netcheck_create(&netcheck, &config, &output) != 0 ||
		lifetime_create(&lifetime, &config.relay[0], &output) != 0)
		abort();
	netcheck_tick(netcheck, now);
	lifetime_tick(lifetime, now);
	while (size >= 2 && sent_count < SENT_MAX / 2) {
		uint8_t what = data[0];
		size_t length = data[1] < size - 2 ? data[1] : size - 2;
		step(netcheck, lifetime, what, data + 2, length);
		data += 2 + length;
		size -= 2 + length;
		now += what >> 4;
		expect(netcheck_tick(netcheck, now) >= now);
	}
	check_result(netcheck);
	while (!netcheck_done(netcheck)) {
		uint64_t next = netcheck_tick(netcheck, now);
		expect(netcheck_done(netcheck) || next >= now);
		now = next > now ? next : now + 1;
		expect(now <= 1000 + NETCHECK_LIMIT_MS + 1 || netcheck_done(netcheck));
	}
	check_result(netcheck);
	expect(to_others <= OTHERS_MAX);
	netcheck_free(netcheck);
	lifetime_free(lifetime);
	return 0;
}
