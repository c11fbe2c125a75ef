// SPDX-License-Identifier: BSD-3-Clause
// Parses, builds and signs records. A record is a relay's signed description of itself
// (docs/protocol/native.md, "Records"). Relays pass on each other's records, so trust in a record
// rests on its signature and not on its sender.
//
// A relay's identity is an X25519 key. The relay signs its record with Ed25519, using the same
// secret scalar. Two Ed25519 public keys match each X25519 public key. To make the choice unique, a
// record always holds the one whose sign bit is 0.
//
// A parsed record points into the input bytes. The functions keep no state, and any thread may call
// them. Call sodium_init first.
#pragma once

#include "lib/crypto/blinding.h"
#include "lib/net/address.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
	RECORD_MAX = 700, // largest size of an encoded record, in bytes
	RECORD_KEY_SIZE = 32,
	RECORD_ID_SIZE = 16,
	RECORD_BOXES_SIZE = 64,
	RECORD_ADDRESSES_MAX = 4,
	RECORD_ANCHORS_MAX = 3,
	RECORD_LIFE_MAX = 168, // longest lifetime of a record, in hours
};

// The services that a relay announces in its record. Unknown flags are allowed.
enum record_flags {
	RECORD_PUBLIC = 1, // other relays can reach it directly at its addresses
	RECORD_ANCHOR = 2,
	RECORD_CIRCUITS = 4,
	RECORD_BOXES = 8,
	// The relay accepts registrations: a client may announce itself there, so that other
	// clients can reach it through this relay.
	RECORD_REGISTERS = 16,
	// The relay connects only to the relays in its configuration. Only they get its record.
	RECORD_CLOSED = 32,
	// Clients can send HTTP requests to this relay indirectly, with another relay as a proxy.
	RECORD_FORWARDING = 64,
};

struct record {
	uint8_t flags;
	const uint8_t *key; // 32-byte Ed25519 public key; record_key converts it to X25519
	uint64_t made_ms; // creation time in ms since 1970; a later record replaces an earlier one
	uint16_t life;    // lifetime in hours, 1 to RECORD_LIFE_MAX
	// The record holds the relay's public encryption keys for two consecutive days (`boxes`).
	// This is the first of these days, in days since 1970.
	uint16_t box_day;
	// The relay's daily public keys for onion-encrypted messages (box.h): 32 bytes for box_day,
	// then 32 bytes for the next day. If this is NULL, record_build writes zeros.
	const uint8_t *boxes;
	// A hash of the operator's name, or 0 if none is configured. Clients use it to avoid a path
	// with two relays of the same operator.
	uint32_t operator_id;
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
[[nodiscard]] int record_parse(const uint8_t *data, size_t size, struct record *out);

// Converts the record's Ed25519 key to the relay's X25519 public key. Users know the relay by that
// key, for example from `relayctl status`. Returns false if the key is invalid.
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

// Hashes an operator's name (`word`) to the value for record.operator_id. An operator configures
// the same name on all of their relays. Returns 0 for an empty name.
uint32_t record_operator(const char *word);
