// SPDX-License-Identifier: BSD-3-Clause
// A box is a single onion-encrypted message that passes several relays, each of which knows only
// its neighbours. It looks like a large cell, the datagram of an onion circuit (cell.h): it has the
// same size, and first byte 7. A box needs no circuit. A relay keeps only a hash of each box, to
// detect replays. docs/protocol/native.md specifies the bytes.
//
//    offset  size
//         0     4   7, 3, relays that may follow, day of the relay's key (its low bits)
//         4    12   cookie of the first relay; between relays zeros
//        16    32   encapsulated key (HPKE)
//        48    16   tag
//        64  1084   ciphertext
//
// Each relay has a new key for boxes every day, and decrypts its layer with the key of the stated
// day. At the last relay, the plaintext holds a client's address (32 bytes, not an IP address) and
// a payload for that client. At other relays, it holds the next relay's box from byte 16 on. That
// box's last BOX_LAYER bytes are zeros, and are left out.
//
// A loop is a box of cover traffic that returns to its sender. The last relay may queue real boxes
// for that client, and deliver one in place of each loop.
//
// Pure functions, any thread. Call sodium_init first.
#pragma once

#include "lib/crypto/hpke.h"
#include "lib/wire/native.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	BOX_CLASS = 3, // marks a box, in the byte where a cell has its size class
	BOX_HOPS_MAX = 5,
	BOX_SIZE = 1148,
	BOX_COOKIE = 4, // BOX_COOKIE to BOX_TEXT are byte offsets in a box
	BOX_KEY = 16,
	BOX_TAG = 48,
	BOX_TEXT = 64,
	BOX_TEXT_SIZE = BOX_SIZE - BOX_TEXT,
	BOX_HEADER = 24,                             // bytes of the plaintext's header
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
int box_parse(const uint8_t *data, size_t size, struct box *out);

struct box_opened {
	uint32_t made; // when the sender made the box, in minutes since 1970
	bool here;     // true if this relay is the last one, and delivers the payload
	uint8_t day;   // which daily key the next relay must use (low 8 bits of the day)
	uint16_t size; // bytes of the payload
	bool loop;     // true for a loop: cover traffic that returns to its sender
	// Only in a loop: for how many seconds the last relay queues real boxes for this client, to
	// deliver them in place of later loops.
	uint8_t hold_s;
	uint8_t text[BOX_TEXT_SIZE];
};
// Decrypts one layer of a box that box_parse has accepted, with the relay's key pair of that day.
// Returns 0 or a negative errno. -EBADMSG: the box is for another key, altered or malformed.
// -EINVAL: its encapsulated key is invalid.
int box_open(const uint8_t *data, const uint8_t secret[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE], struct box_opened *out);
// box_next returns the next relay's id (NATIVE_RELAY_ID_SIZE bytes). If opened->here is set,
// box_address and box_payload return the recipient and the payload instead.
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
// Builds the box for the next relay. `hops` is the field `hops` of the box that was decrypted, and
// must not be 0.
void box_pass_on(const struct box_opened *opened, unsigned hops, uint8_t out[static BOX_SIZE]);

// ---- the client's side ----

struct box_relay {
	uint8_t id[NATIVE_RELAY_ID_SIZE];
	uint8_t key[HPKE_KEY_SIZE]; // the relay's public key for boxes on `day`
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
	// Only in a loop: for how many seconds the last relay queues real boxes for this client, to
	// deliver them in place of later loops.
	uint8_t hold_s;
};

// Random bytes for one call of box_seal. They must never be used twice.
struct box_random {
	uint8_t ephemeral[BOX_HOPS_MAX][HPKE_KEY_SIZE];
	uint8_t filling[BOX_FILLING];
};

// Encrypts a box for the path `relays`, which begins with the client's own relay. `count` is the
// number of relays. `hops` tells the first relay how many relays may follow. It must be at least
// count - 1, and a higher value hides the path's length. Afterwards the caller writes the first
// relay's cookie (proof of the client's source address) at offset BOX_COOKIE. Returns 0 or a
// negative errno. -EMSGSIZE: the payload exceeds BOX_PAYLOAD_MAX. -EINVAL: count, hops or a key is
// invalid. -ENOMEM: memory ran out.
int box_seal(const struct box_relay *relays, unsigned count, unsigned hops,
	const struct box_letter *letter, const struct box_random *random,
	uint8_t out[static BOX_SIZE]);
