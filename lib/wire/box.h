// SPDX-License-Identifier: BSD-3-Clause
// Encrypts and decrypts boxes. A box is one datagram that a client sends to another client through
// several relays. It has a layer of encryption for each relay (onion encryption), so each relay
// learns only its neighbours on the path. A box needs no connection setup. A relay stores only a
// hash of each box, to detect replays.
//
// Each relay has a new HPKE key every day, and decrypts its layer with that key. The last relay
// finds the payload and the recipient's address (32 bytes, not an IP address). Any other relay
// finds the box for the next relay.
//
// A loop is a dummy box that a client sends to itself as cover traffic. The last relay can deliver
// a real box in place of a loop, so that an observer cannot tell when real boxes arrive.
//
// The format (docs/protocol/native.md):
//
//    offset  size
//         0     1   the constant 7
//         1     1   the constant 3 (BOX_CLASS)
//         2     1   how many more relays may follow
//         3     1   the day of the HPKE key (days since 1970, modulo 256)
//         4    12   anti-spoofing cookie from the first relay; zeros between relays
//        16    32   encapsulated key (HPKE)
//        48    16   authentication tag
//        64  1084   ciphertext
//
// The functions keep no state, and any thread may call them. Call sodium_init first.
#pragma once

#include "lib/crypto/hpke.h"
#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>

enum {
	BOX_CLASS = 3, // the value of byte 1, which identifies a datagram as a box
	BOX_HOPS_MAX = 5,
	// Bytes in every box. The large datagrams of onion circuits (cell.h) have the same size, so
	// the size does not tell the two apart.
	BOX_SIZE = 1148,
	BOX_COOKIE = 4, // byte offset of the cookie in a box
	BOX_KEY = 16,   // byte offset of the encapsulated key
	BOX_TAG = 48,   // byte offset of the authentication tag
	BOX_TEXT = 64,  // byte offset of the ciphertext
	BOX_TEXT_SIZE = BOX_SIZE - BOX_TEXT,
	// Bytes at the start of a decrypted layer that hold the next relay's id, the box's creation
	// time and the day of the next relay's key.
	BOX_HEADER = 24,
	BOX_LAYER = BOX_HEADER + BOX_TEXT - BOX_KEY, // bytes that each relay's layer adds
	BOX_PAYLOAD = BOX_HEADER + NATIVE_ADDRESS_SIZE + 2,
	BOX_PAYLOAD_MAX = 738,

	BOX_FILLING = BOX_TEXT_SIZE - BOX_PAYLOAD - BOX_PAYLOAD_MAX,
};
static_assert(BOX_FILLING == BOX_LAYER * (BOX_HOPS_MAX - 1), "room for what relays append");

// ---- a relay's side ----

struct box {
	uint8_t hops; // how many more relays may follow, below BOX_HOPS_MAX
	uint8_t day;
	// Both point into the datagram. cookie: NATIVE_COOKIE_SIZE bytes that prove the client's
	// source address. key: the encapsulated key, HPKE_KEY_SIZE bytes.
	const uint8_t *cookie, *key;
};
// Parses a box without decrypting it. Returns 0 or -EBADMSG.
[[nodiscard]] int box_parse(const uint8_t *data, size_t size, struct box *out);

struct box_opened {
	uint32_t made; // when the sender made the box, in minutes since 1970
	bool here;     // true if this relay is the last one, and delivers the payload
	// The day of the HPKE key that the next relay must use (days since 1970, modulo 256).
	uint8_t day;
	uint16_t size; // bytes of the payload
	bool loop;     // true for a loop: cover traffic that returns to its sender
	// Only in a loop: asks the last relay to queue the client's real boxes for this many
	// seconds. The relay delivers them one by one, in place of later loops. Both the loop and
	// the real box must have a payload of BOX_PAYLOAD_MAX bytes.
	uint8_t hold_s;
	uint8_t text[BOX_TEXT_SIZE];
};
// Decrypts one layer of a box that box_parse has accepted. Pass the relay's HPKE key pair for the
// day that the box names. Returns 0 or a negative errno:
// -EBADMSG: the box is for another key, altered or malformed.
// -EINVAL: its encapsulated key is invalid.
[[nodiscard]] int box_open(const uint8_t *data, const uint8_t secret[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE], struct box_opened *out);
// Returns the id of the relay to forward the box to (NATIVE_RELAY_ID_SIZE bytes). The last relay
// (opened->here is true) calls box_address and box_payload instead.
static inline const uint8_t *box_next(const struct box_opened *opened)
{
	return opened->text;
}
static inline const uint8_t *box_address(const struct box_opened *opened)
{
	return opened->text + BOX_HEADER;
}
static inline const uint8_t *box_payload(const struct box_opened *opened)
{
	return opened->text + BOX_PAYLOAD;
}
// Builds the box to forward to the next relay. Pass the received box's hop count (box.hops) as
// `hops`. It must not be 0.
void box_pass_on(const struct box_opened *opened, unsigned hops, uint8_t out[static BOX_SIZE]);

// ---- the client's side ----

struct box_relay {
	uint8_t id[NATIVE_RELAY_ID_SIZE];
	// The relay's public HPKE key. The field `day` says for which day it is valid.
	uint8_t key[HPKE_KEY_SIZE];
	uint8_t day;
};

struct box_letter {
	// The 32-byte address under which the last relay knows the recipient.
	const uint8_t *address;
	const uint8_t *payload; // may be NULL if size is 0
	size_t size;
	// The box's creation time, in minutes since 1970. Use the time that the relays report,
	// because a relay drops a box that seems too old or too new.
	uint32_t made;
	// If true, the box is a loop: cover traffic that returns to its sender. A loop's path must
	// have fewer than BOX_HOPS_MAX relays.
	bool loop;
	// Only in a loop: asks the last relay to queue the client's real boxes for this many
	// seconds. The relay delivers them one by one, in place of later loops. Both the loop and
	// the real box must have a payload of BOX_PAYLOAD_MAX bytes.
	uint8_t hold_s;
};

// Random bytes for one call of box_seal. They must never be used twice.
struct box_random {
	uint8_t ephemeral[BOX_HOPS_MAX][HPKE_KEY_SIZE];
	uint8_t filling[BOX_FILLING];
};

// Encrypts `letter` into a box that travels through the `count` relays in `relays`. The client
// sends the box to relays[0]. Before that, it must write the cookie that it got from this relay at
// offset BOX_COOKIE.
//
// `hops` is the hop limit that the first relay sees. It must be at least count - 1. A higher value
// hides the path's real length.
//
// Returns 0, or:
//   -EMSGSIZE  the payload exceeds BOX_PAYLOAD_MAX
//   -EINVAL    `count`, `hops` or a key is invalid
//   -ENOMEM    out of memory
[[nodiscard]] int box_seal(const struct box_relay *relays, unsigned count, unsigned hops,
	const struct box_letter *letter, const struct box_random *random,
	uint8_t out[static BOX_SIZE]);
