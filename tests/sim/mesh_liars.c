// SPDX-License-Identifier: BSD-3-Clause
// Relays of sim-mesh that lie, and Sybils: keys that answer handshakes and do nothing else.
#include "tests/sim/mesh_sim.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static const uint8_t cookie[TRUNK_COOKIE_SIZE] = "a Sybil's";
static struct map ids; // -> struct sybil

// ---- relays ----

static void send_copy(
	struct node *node, const struct api_trunk_send *send, const uint8_t *message, size_t size)
{
	struct {
		struct api_trunk_send head;
		uint8_t message[TRUNK_ROOM_LARGE];
	} out = {.head = *send};
	out.head.length = (uint16_t)size;
	memcpy(out.message, message, size);
	played_request(&node->plane, API_TRUNK_SEND, &out);
}

void liar_sends(struct node *node, const struct api_trunk_send *send)
{
	uint8_t message[TRUNK_ROOM_LARGE];
	const size_t size = send->length;
	const bool gossip = size > 16 && ((const uint8_t *)(send + 1))[2] >= GOSSIP_UPDATE &&
			    ((const uint8_t *)(send + 1))[2] <= GOSSIP_SUM;
	struct reach_reserved reserved;
	memcpy(message, send + 1, size);
	if (node->lie == SILENT && gossip)
		return;
	if (node->lie == FORGES && message[2] == GOSSIP_UPDATE)
		message[size - 1 - dice_below(&chance, 64)] ^= 1;
	if (node->lie == INVENTS && message[2] == GOSSIP_HAVE)
		dice_fill(&chance, message + 16, size - 16);
	if (node->lie == MISPLACES && reach_reserved_parse(message, size, &reserved) == 0) {
		reserved.observed.address.bytes[0] ^= 1;
		uint8_t out[REACH_MESSAGE_MAX];
		const size_t built = reach_reserved_build(out, sizeof(out), &reserved);
		memcpy(message, out, built);
	}
	const unsigned times = node->lie == REPEATS && gossip ? 3 : 1;
	for (unsigned i = 0; i < times; i++)
		send_copy(node, send, message, size);
	if (times == 1 || size > sizeof(node->kept))
		return;
	if (node->kept_size > 0)
		send_copy(node, send, node->kept, node->kept_size);
	memcpy(node->kept, message, size);
	node->kept_size = size;
}

bool node_tells(struct node *node, const uint8_t *record, size_t size)
{
	uint8_t message[GOSSIP_MESSAGE_MAX];
	const struct gossip_update update = {cookie, record, size};
	size_t length = gossip_update_build(message, sizeof(message), &update);
	unsigned begin = (unsigned)dice_below(&chance, node->plane.trunk_count + 1);
	for (unsigned i = 0; i < node->plane.trunk_count; i++) {
		const unsigned slot = (begin + i) % node->plane.trunk_count;
		const struct played_trunk *trunk = &node->plane.trunks[slot];
		const struct api_trunk_send send = {.slot = slot, .generation = trunk->generation};
		if (!trunk->live || trunk->set.flags & API_TRUNK_WAIT)
			continue;
		send_copy(node, &send, message, length);
		return true;
	}
	return false;
}

// ---- Sybils ----

struct sybil *sybil_of(const uint8_t *id)
{
	return map_get(&ids, map_hash(id, TRUNK_ID_SIZE));
}

// Of honest relays that others reach: /16 and /32.
static unsigned network_count(void)
{
	struct map seen = {0};
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		const struct net_address *address = &nodes[i].seen[0];
		if (!nodes[i].nat)
			map_put(&seen,
				map_hash(address->bytes, address->family == NET_IPV4 ? 2 : 4),
				&nodes[i]);
	}
	const unsigned count = (unsigned)seen.count;
	map_free(&seen);
	return count;
}

void sybil_make(struct sybil *sybil, unsigned number)
{
	// 64 beside 200, or as many fewer as there are of the honest.
	const unsigned known = network_count();
	const unsigned networks = (known < 200 ? known : 200) * 64 / 200, in = number / networks;
	const uint8_t at[4] = {
		70, (uint8_t)(number % networks), (uint8_t)(in / 16), (uint8_t)(in % 16)};
	dice_fill(&chance, sybil->key.secret, sizeof(sybil->key.secret));
	crypto_scalarmult_base(sybil->key.public_key, sybil->key.secret);
	sybil->at = (struct net_endpoint){.address = net_address_v4(at), .port = 3478};
	map_put(&ids, map_hash(sybil->key.public_key, TRUNK_ID_SIZE), sybil);
	network_move_in(&sybil->at.address, sybil);
}

static void answer_hello(
	const struct sybil *sybil, const struct net_endpoint *to, const struct trunk_hello *hello)
{
	uint8_t out[TRUNK_COOKIE_MESSAGE_SIZE];
	const struct trunk_cookie answer = {{TRUNK_VERSION_LOWEST, TRUNK_VERSION_HIGHEST},
		hello->cookie, hello->session, cookie};
	if (memcmp(hello->relay, sybil->key.public_key, TRUNK_ID_SIZE) != 0)
		return;
	trunk_cookie_build(out, sizeof(out), &answer);
	network_send_sybil(&sybil->at, to, out, sizeof(out), NULL);
}

// theirs: the cookie that was given for the answer.
static void send_parts(
	const struct sybil *sybil, const struct net_endpoint *to, const uint8_t *theirs)
{
	const struct mesh_handshake *handshake = sybil->handshake;
	const enum mesh_cut cut = mesh_handshake_cut(handshake);
	const unsigned parts = mesh_parts_count(handshake->out_size, cut);
	for (unsigned i = 0; i < parts; i++) {
		uint8_t out[TRUNK_DATAGRAM_LARGE];
		size_t at, size = mesh_parts_place(handshake->out_size, cut, i, &at);
		const struct trunk_part answer = {handshake->sending, (uint8_t)i, (uint8_t)parts,
			theirs, handshake->session, cookie, handshake->out + at, size};
		network_send_sybil(
			&sybil->at, to, out, trunk_part_build(out, sizeof(out), &answer), NULL);
	}
}

void sybil_takes(struct sybil *sybil, const struct net_endpoint *from, const uint8_t *bytes,
	size_t size, const struct played_frame *frame)
{
	struct trunk_hello hello;
	struct trunk_part part;
	const struct trunk_terms terms = {.index = 1, .sequence_spaces = 1, .instance = 1};
	if (frame)
		return;
	if (trunk_hello_parse(bytes, size, &hello) == 0) {
		answer_hello(sybil, from, &hello);
		return;
	}
	if (trunk_part_parse(bytes, size, &part) != 0)
		return;
	if (!sybil->handshake)
		sybil->handshake = calloc(1, sizeof(*sybil->handshake));
	struct mesh_handshake *handshake = sybil->handshake;
	if (memcmp(handshake->session, part.session, TRUNK_SESSION_SIZE) != 0)
		mesh_handshake_await(handshake, &sybil->key, part.session, &terms);
	enum mesh_progress progress = mesh_handshake_part(handshake, &part);
	if (progress == MESH_ANSWER)
		send_parts(sybil, from, part.answer);
	if (progress != MESH_PROVEN)
		return;
	const uint8_t ping[TRUNK_PING_SIZE] = {NATIVE_FIRST_CONTROL, NATIVE_VERSION, TRUNK_PING};
	struct mesh_keys keys;
	mesh_handshake_keys(handshake, &keys);
	const struct played_frame first = {.index = handshake->remote.index,
		.key = played_key(keys.send),
		.size = sizeof(ping)};
	network_send_sybil(&sybil->at, from, ping, sizeof(ping), &first);
}
