// SPDX-License-Identifier: BSD-3-Clause
// The relay map with relays that say anything: what they answer is made of the input, under the
// transactions that were really asked. Held: no word of theirs changes a key or an address that was
// given, sends anything into a special-purpose range, or more to strangers than is allowed; the
// list is sorted and its choice is one of it.
//
// topic: relaymap
#include "endpoint/relaymap/relaymap.h"
#include "endpoint/core/transport.h"
#include "lib/net/special_ranges.h"
#include "lib/wire/native.h"
#include "lib/wire/stun.h"
#include "tests/fuzz/demand.h"
#include "tests/fuzz/reproducible.h"
#include "tests/unit/fixtures/relaymap_inside.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OWN = 4, KEPT = 16, STEPS = 200 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct relaymap *map;
static uint64_t now, began;

// The last datagrams that were sent.
static struct sent {
	struct endpoint_transport to;
	uint8_t data[NATIVE_HEADER_SIZE + 16];
	bool is_list;
	uint8_t first;
	size_t size;
} sent[KEPT];
static unsigned sent_count;

static const uint8_t *input;
static size_t input_left;

static uint8_t next(void)
{
	if (input_left == 0)
		return 0;
	input_left--;
	return *input++;
}

static struct endpoint_transport own_place(unsigned number)
{
	return (struct endpoint_transport){
		.family = 4, .address = {11, 0, 0, (uint8_t)number}, .port = 3478};
}

static bool on_send(void *context, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	struct sent *one = &sent[sent_count++ % KEPT];
	struct net_address address = destination->family == 4
					     ? net_address_v4(destination->address)
					     : net_address_v6(destination->address);
	(void)context;
	DEMAND(!special_range_denied(&address, NULL) && destination->port != 0);
	*one = (struct sent){.to = *destination, .is_list = data[0] == 4, .size = size};
	DEMAND(size >= STUN_HEADER_LENGTH && size <= NATIVE_MESSAGE_MAX);
	memcpy(one->data, data, STUN_HEADER_LENGTH);
	one->first = one->is_list ? data[NATIVE_HEADER_SIZE + NATIVE_COOKIE_SIZE] : 0;
	return destination->address[15] != 7;
}

// ---- answers ----

static void receive(const struct sent *to, const uint8_t *data, size_t size)
{
	uint8_t *copy = malloc(size ? size : 1);
	memcpy(copy, data, size);
	relaymap_receive(map, &to->to, copy, size, now);
	free(copy);
}

static void answer_binding(const struct sent *to)
{
	uint8_t message[64];
	const struct net_endpoint mapped = {net_address_v4("abcd"), 1, 0};
	struct stun_builder b =
		stun_begin(message, sizeof(message), STUN_BINDING, STUN_SUCCESS, to->data + 8);
	stun_add_xor_address(&b, STUN_XOR_MAPPED_ADDRESS, &mapped);
	receive(to, message, stun_finish(&b));
}

// Names, keys and places of a small choice, so that they meet.
static size_t write_relay(uint8_t *out, size_t room, bool itself)
{
	static const char names[] = "abcdefgh";
	uint8_t key[32], kind = next(), place = next();
	memset(key, kind >> 3 & 7, sizeof(key));
	struct native_relay relay = {.name_size = 1,
		.region_size = kind >> 6 & 1,
		.name = (const uint8_t *)&names[kind & 7],
		.region = (const uint8_t *)names,
		.key = key,
		.address_count = itself ? 0 : (uint8_t)(1 + (place & 3))};
	for (unsigned i = 0; i < relay.address_count; i++) {
		const uint8_t v4[4] = {place & 4 ? 10 : 11, 0, place >> 7, (uint8_t)(next() & 31)};
		const uint8_t v6[16] = {0x2a, 0, [15] = next() & 7};
		relay.addresses[i] =
			(struct net_endpoint){place & 8 ? net_address_v6(v6) : net_address_v4(v4),
				(uint16_t)(1 + (next() & 3)), 0};
	}
	return native_relay_write(out, room, &relay);
}

static void answer_list(const struct sent *to)
{
	static const uint8_t cookie[NATIVE_COOKIE_SIZE] = {1};
	uint8_t message[NATIVE_MESSAGE_MAX], relays[NATIVE_MESSAGE_MAX];
	uint8_t how = next();
	size_t used = 0;
	if (how & 1) {
		const struct native_challenge challenge = {
			.transaction = to->data + 4, .cookie = cookie};
		receive(to, message, native_challenge_build(message, sizeof(message), &challenge));
		return;
	}
	struct native_listed listed = {
		.transaction = to->data + 4, .first = to->first, .total = next() & 63};
	for (unsigned i = 0; i < (how >> 1 & 15); i++)
		used += write_relay(
			relays + used, sizeof(relays) - 16 - used, listed.first + i == 0);
	listed.relays = relays;
	listed.relays_size = (uint16_t)used;
	size_t size = native_listed_build(message, sizeof(message), &listed);
	if (how & 32 && size > 0)
		message[next() % size] ^= next();
	receive(to, message, size);
}

static void answer_raw(const struct sent *to)
{
	size_t size = next();
	if (size > input_left)
		size = input_left;
	receive(to, input, size);
	input += size;
	input_left -= size;
}

// ---- what has to be ----

static void check(void)
{
	static struct relaymap_entry list[RELAYMAP_RELAYS_MAX];
	struct relaymap_entry best;
	size_t count = relaymap_list(map, list), chosen = 0, own = 0;
	for (size_t i = 0; i < count; i++) {
		const struct relaymap_relay *relay = &list[i].relay;
		chosen += list[i].chosen;
		DEMAND(relay->address_count > 0);
		DEMAND(i == 0 || !list[i].answers ||
			(list[i - 1].answers && list[i - 1].rtt_ms <= list[i].rtt_ms));
		if (list[i].source != RELAYMAP_OWN)
			continue;
		struct endpoint_transport place = own_place(relay->addresses[0].address[3]);
		own++;
		DEMAND(relay->address_count == 1);
		DEMAND(transport_same(&place, &relay->addresses[0]));
		// The first two were given with a key.
		if (place.address[3] < 2)
			DEMAND(!list[i].key_told && relay->key[5] == 100 + place.address[3]);
	}
	DEMAND(own == OWN && chosen == (relaymap_best(map, &best) ? 1 : 0));
	DEMAND(relaymap_counter(map, RELAYMAP_COUNTER_requests_strangers) <=
		RELAYMAP_STRANGERS + relaymap_counter(map, RELAYMAP_COUNTER_answers) * 3 +
			(now - began) / RELAYMAP_STRANGER_MS);
}

static void add(enum relaymap_source source, const struct endpoint_transport *place, uint8_t key)
{
	struct relaymap_relay relay = {.has_key = key != 0, .address_count = 1};
	relay.addresses[0] = *place;
	memset(relay.key, key, sizeof(relay.key));
	relaymap_add(map, source, &relay, now);
}

static void step(void)
{
	uint8_t what = next();
	const struct sent *to = &sent[(what >> 4) % KEPT];
	struct endpoint_transport place = {
		.family = 4, .address = {11, 0, 0, (uint8_t)(OWN + (what >> 4))}, .port = 3478};
	switch (what & 7) {
	case 0:
		now += next() * 4u;
		break;
	case 1:
		now += next() * UINT64_C(60000);
		break;
	case 2:
		add(RELAYMAP_CARD, &place, next() & 7);
		break;
	case 3:
		if (what & 8)
			relaymap_network_changed(map, now);
		else
			relaymap_measure(map, now);
		break;
	case 4:
		answer_raw(to);
		break;
	default:
		if (to->is_list)
			answer_list(to);
		else
			answer_binding(to);
		break;
	}
	DEMAND(relaymap_tick(map, now) > now);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct relaymap_config config = {0};
	const struct relaymap_output output = {.send = on_send};
	randombytes_set_implementation(&reproducible);
	random_state = 1;
	input = data;
	input_left = size;
	began = now = 1000;
	sent_count = 0;
	memset(sent, 0, sizeof(sent));
	DEMAND(relaymap_create(&map, &config, &output) == 0);
	for (unsigned i = 0; i < OWN; i++) {
		struct endpoint_transport place = own_place(i);
		add(RELAYMAP_OWN, &place, i < 2 ? (uint8_t)(100 + i) : 0);
	}
	for (unsigned steps = 0; input_left > 0 && steps < STEPS; steps++) {
		step();
		check();
	}
	relaymap_free(map);
	return 0;
}
