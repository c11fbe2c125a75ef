// SPDX-License-Identifier: BSD-3-Clause
// A record is a relay's signed description of itself (docs/protocol/native.md, "Records"). Records
// pass through many relays, so it does not matter which relay sent one. Only the signature by the
// described relay counts.
//
// The relay key is an X25519 key, and records are signed with Ed25519. The relay uses the same
// secret scalar for both. Each X25519 public key corresponds to two Ed25519 public keys. A record
// holds the one whose highest bit is 0, so each relay has only one signing key.
//
// A parsed record points into the bytes that were parsed. No state, any thread; call sodium_init
// first.
#pragma once

#include "lib/crypto/blinding.h"
#include "lib/net/address.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
	RECORD_MAX = 700, // bytes
	RECORD_KEY_SIZE = 32,
	RECORD_ID_SIZE = 16,
	RECORD_BOXES_SIZE = 64,
	RECORD_ADDRESSES_MAX = 4,
	RECORD_ANCHORS_MAX = 3,
	RECORD_LIFE_MAX = 168, // hours
};

// The services that a relay announces in its record. Unknown flags are allowed.
enum record_flags {
	RECORD_PUBLIC = 1, // other relays can reach it directly at its addresses
	RECORD_ANCHOR = 2,
	RECORD_CIRCUITS = 4,
	RECORD_BOXES = 8,
	RECORD_REGISTERS = 16, // any client may register at it
	// It connects only to relays that its configuration names, and only those get its record.
	RECORD_CLOSED = 32,
	RECORD_PARCELS = 64, // it understands PARCEL messages, which carry forwarded requests
};

struct record {
	uint8_t flags;
	const uint8_t *key; // 32-byte Ed25519 public key; record_key converts it to X25519
	uint64_t made_ms; // creation time in ms since 1970; a later record replaces an earlier one
	uint16_t life;    // lifetime in hours, 1 to RECORD_LIFE_MAX
	uint16_t box_day; // the day (counted since 1970) on which the first key in `boxes` is valid
	// Two public keys of 32 bytes, for box_day and for the next day. Clients use them to
	// encrypt single onion messages (boxes, box.h) to this relay. If it is NULL, the builder
	// writes zeros.
	const uint8_t *boxes;
	uint32_t operator_id; // shared by the relays of one operator; see record_operator
	uint8_t address_count, anchor_count;
	struct net_endpoint addresses[RECORD_ADDRESSES_MAX];
	// The 16-byte ids of the relays that forward traffic to this relay.
	const uint8_t *anchors[RECORD_ANCHORS_MAX];
	// The relay's name and region. Both consist of a-z, 0-9 and '-', and are not terminated.
	const uint8_t *name, *region;
	uint8_t name_size, region_size; // lengths: 1 to 63 for the name, 0 to 31 for the region
	// The encoded extensions, one after another. Each has a type (1 byte), a size (1 byte) and
	// that many bytes.
	const uint8_t *extensions;
	uint16_t extensions_size;
	const uint8_t *signature; // 64 bytes
};

// Parses a record. Checks neither its times nor its signature. Returns 0 or -EBADMSG.
int record_parse(const uint8_t *data, size_t size, struct record *out);

// Converts the record's key to the relay's X25519 key, which is the form that users see in contact
// cards and in `relayctl status`. Returns false if the key is invalid.
bool record_key(const struct record *record, uint8_t out[static RECORD_KEY_SIZE]);

// Returns a number that identifies the network (IPv4 /16 or IPv6 /32) of the record's first
// address. Returns 0 if the record has no address. Relays in the same network may well belong to
// one operator.
static inline uint32_t record_network(const struct record *record)
{
	const struct net_address *address = &record->addresses[0].address;
	uint32_t network = 0;
	if (record->address_count == 0)
		return 0;
	memcpy(&network, address->bytes, address->family == NET_IPV4 ? 2 : 4);
	return network ^ (uint32_t)address->family << 24;
}
// Returns true if a record that record_parse has accepted is signed by its own key.
bool record_signed(const uint8_t *data, size_t size);

// A relay's signing key. The caller must wipe it with sodium_memzero after use.
struct record_signer {
	struct blinding_secret secret;
	uint8_t key[RECORD_KEY_SIZE];
};
// Derives the signing key from the relay's X25519 secret.
void record_signer_make(struct record_signer *signer, const uint8_t secret[static RECORD_KEY_SIZE]);
// Builds and signs a record. If signer is NULL, key and signature come from `in`. Returns the
// record's size. Returns 0 if a field is not allowed, or if the record does not fit into `room` or
// RECORD_MAX.
size_t record_build(
	uint8_t *out, size_t room, const struct record *in, const struct record_signer *signer);

// Computes record.operator_id from `word`, the name that an operator configures on all of their
// relays. Returns 0 for an empty word.
uint32_t record_operator(const char *word);
