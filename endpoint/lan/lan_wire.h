// SPDX-License-Identifier: BSD-3-Clause
// The datagrams of the LAN and their tags. docs/protocol/client-formats.md has the bytes. Any
// thread.
#pragma once

#include "endpoint/endpoint.h"
#include "endpoint/session/handshake.h"

enum {
	LAN_FIRST_BYTE = 10,
	LAN_PORT = 17477,
	LAN_NONCE_SIZE = 12,
	LAN_HEADER = 4 + LAN_NONCE_SIZE,
	LAN_TAG_SIZE = 8,
	LAN_SEEK_TAGS = 64,
	LAN_RELAY_ID_SIZE = LAN_NONCE_SIZE + LAN_TAG_SIZE,
	LAN_DIGEST_SIZE = 32,
	LAN_DATAGRAM_MAX = LAN_HEADER + LAN_TAG_SIZE + ENDPOINT_RAW_MAX,
};

enum lan_type { LAN_SEEK = 1, LAN_HERE, LAN_SETUP };

// What a listener takes. A datagram shows it only by the choice of its tag.
enum lan_role { LAN_CALLS, LAN_MESSAGES, LAN_LOANS, LAN_ROLES };

// Points into a datagram.
struct lan_message {
	enum lan_type type;
	uint16_t port; // SETUP: of the sender's phone, or of a loan; else 0
	const uint8_t *nonce, *tags, *body;
	size_t tag_count, body_size;
};

// Returns false if the bytes are no message.
[[nodiscard]] bool lan_parse(const uint8_t *data, size_t size, struct lan_message *out);
// Returns the size.
size_t lan_build(const struct lan_message *message, uint8_t out[static LAN_DATAGRAM_MAX]);

// Derives the key that two identities share. Returns false if `other` is no key.
bool lan_pair_key(const struct handshake_identity *self,
	const uint8_t other[static ENDPOINT_KEY_SIZE], uint8_t out[static ENDPOINT_KEY_SIZE]);
// Hashes all fields except the tags, and both addresses. A SEEK leaves `to` out.
void lan_digest(const struct lan_message *message, const struct endpoint_transport *from,
	const struct endpoint_transport *to, uint8_t out[static LAN_DIGEST_SIZE]);
// Computes the tag of each role. sender: its identity key.
void lan_tags(const uint8_t pair_key[static ENDPOINT_KEY_SIZE],
	const uint8_t sender[static ENDPOINT_KEY_SIZE],
	const uint8_t digest[static LAN_DIGEST_SIZE], uint8_t out[static LAN_ROLES][LAN_TAG_SIZE]);

// Draws an id of a relay that only this pair recognises.
void lan_relay_id(
	const uint8_t *pair_key, const uint8_t *relay_key, uint8_t out[static LAN_RELAY_ID_SIZE]);
// Returns true if the message's body is such an id of this relay.
bool lan_names_relay(
	const struct lan_message *message, const uint8_t *pair_key, const uint8_t *relay_key);
