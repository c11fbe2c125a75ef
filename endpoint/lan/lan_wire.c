// SPDX-License-Identifier: BSD-3-Clause
// See lan_wire.h.
#include "endpoint/lan/lan_wire.h"

#include "endpoint/core/transport.h"
#include "lib/crypto/derive.h"
#include "lib/net/cursor.h"

#include <sodium.h>

bool lan_parse(const uint8_t *data, size_t size, struct lan_message *out)
{
	struct cursor c = cursor_make(data, size);
	uint8_t first, type;

	if (size > LAN_DATAGRAM_MAX || !cursor_u8(&c, &first) || first != LAN_FIRST_BYTE ||
		!cursor_u8(&c, &type) || !cursor_u16(&c, &out->port))
		return false;
	out->type = type;
	out->tag_count = type == LAN_SEEK ? LAN_SEEK_TAGS : 1;
	out->nonce = cursor_take(&c, LAN_NONCE_SIZE);
	out->tags = cursor_take(&c, out->tag_count * LAN_TAG_SIZE);
	if (out->nonce == NULL || out->tags == NULL)
		return false;
	out->body_size = cursor_left(&c);
	out->body = data + size - out->body_size;
	switch (type) {
	case LAN_SEEK:
		return out->port == 0 && out->body_size == 0;
	case LAN_HERE:
		return out->port == 0 && out->body_size == LAN_NONCE_SIZE;
	case LAN_SETUP:
		return out->port != 0 && out->body_size > 0;
	default:
		return false;
	}
}

static void write_header(const struct lan_message *message, uint8_t out[static LAN_HEADER])
{
	out[0] = LAN_FIRST_BYTE;
	out[1] = (uint8_t)message->type;
	out[2] = (uint8_t)(message->port >> 8);
	out[3] = (uint8_t)message->port;
	memcpy(out + 4, message->nonce, LAN_NONCE_SIZE);
}

size_t lan_build(const struct lan_message *message, uint8_t out[static LAN_DATAGRAM_MAX])
{
	const size_t tags = message->tag_count * LAN_TAG_SIZE;

	write_header(message, out);
	memcpy(out + LAN_HEADER, message->tags, tags);
	if (message->body_size > 0)
		memcpy(out + LAN_HEADER + tags, message->body, message->body_size);
	return LAN_HEADER + tags + message->body_size;
}

bool lan_pair_key(const struct handshake_identity *self,
	const uint8_t other[static ENDPOINT_KEY_SIZE], uint8_t out[static ENDPOINT_KEY_SIZE])
{
	const bool first = memcmp(self->public_key, other, ENDPOINT_KEY_SIZE) < 0;
	uint8_t point[ENDPOINT_KEY_SIZE], shared[ENDPOINT_KEY_SIZE];

	if (crypto_sign_ed25519_pk_to_curve25519(point, other) != 0 ||
		crypto_scalarmult(shared, self->exchange.secret, point) != 0)
		return false;
	DERIVE(out, ENDPOINT_KEY_SIZE, "Blindrelay 2026-12 lan", {shared, sizeof(shared)},
		{first ? self->public_key : other, ENDPOINT_KEY_SIZE},
		{first ? other : self->public_key, ENDPOINT_KEY_SIZE});
	sodium_memzero(shared, sizeof(shared));
	return true;
}

static void add_address(struct blake3 *hash, const struct endpoint_transport *transport)
{
	const struct endpoint_transport plain = transport_with_zone(transport, 0);
	uint8_t bytes[19] = {plain.family, (uint8_t)(plain.port >> 8), (uint8_t)plain.port};

	memcpy(bytes + 3, plain.address, plain.family == 4 ? 4 : 16);
	blake3_add(hash, bytes, sizeof(bytes));
}

void lan_digest(const struct lan_message *message, const struct endpoint_transport *from,
	const struct endpoint_transport *to, uint8_t out[static LAN_DIGEST_SIZE])
{
	uint8_t header[LAN_HEADER];
	struct blake3 hash;

	write_header(message, header);
	blake3_begin(&hash);
	blake3_add(&hash, header, sizeof(header));
	add_address(&hash, from);
	if (message->type != LAN_SEEK) {
		add_address(&hash, to);
		blake3_add(&hash, message->body, message->body_size);
	}
	blake3_finish(&hash, out, LAN_DIGEST_SIZE);
}

void lan_tags(const uint8_t pair_key[static ENDPOINT_KEY_SIZE],
	const uint8_t sender[static ENDPOINT_KEY_SIZE],
	const uint8_t digest[static LAN_DIGEST_SIZE], uint8_t out[static LAN_ROLES][LAN_TAG_SIZE])
{
	struct blake3 hash;

	blake3_begin_keyed(&hash, pair_key);
	blake3_add(&hash, sender, ENDPOINT_KEY_SIZE);
	blake3_add(&hash, digest, LAN_DIGEST_SIZE);
	blake3_finish(&hash, (uint8_t *)out, (size_t)LAN_ROLES * LAN_TAG_SIZE);
	blake3_wipe(&hash);
}

// Completes an id that begins with its nonce.
static void finish_id(const uint8_t *pair_key, const uint8_t *relay_key, uint8_t *id)
{
	struct blake3 hash;

	blake3_begin_keyed(&hash, pair_key);
	blake3_add(&hash, id, LAN_NONCE_SIZE);
	blake3_add(&hash, relay_key, ENDPOINT_KEY_SIZE);
	blake3_finish(&hash, id + LAN_NONCE_SIZE, LAN_TAG_SIZE);
	blake3_wipe(&hash);
}

void lan_relay_id(
	const uint8_t *pair_key, const uint8_t *relay_key, uint8_t out[static LAN_RELAY_ID_SIZE])
{
	randombytes_buf(out, LAN_NONCE_SIZE);
	finish_id(pair_key, relay_key, out);
}

bool lan_names_relay(
	const struct lan_message *message, const uint8_t *pair_key, const uint8_t *relay_key)
{
	uint8_t id[LAN_RELAY_ID_SIZE];

	if (message->body_size != sizeof(id))
		return false;
	memcpy(id, message->body, LAN_NONCE_SIZE);
	finish_id(pair_key, relay_key, id);
	return sodium_memcmp(id, message->body, sizeof(id)) == 0;
}
