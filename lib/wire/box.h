// SPDX-License-Identifier: BSD-3-Clause
// Boxes: single messages that pass several relays, each of which knows only its neighbours. A box
// is a datagram of first byte 7, as a cell is, and as long as a large one. It needs no circuit, and
// no relay keeps anything of it but a hash. docs/protocol/native.md specifies the bytes.
//
//    offset  size
//         0     4   7, 3, relays that may follow, day of the relay's key (its low bits)
//         4    12   cookie of the first relay; between relays zeros
//        16    32   encapsulated key (HPKE)
//        48    16   tag
//        64  1084   ciphertext
//
// Each relay opens its layer with its key of the day. Inside is the next relay's box from byte 16
// on, without its last BOX_LAYER bytes, which are zeros; or an address with a payload for it.
//
// Pure functions, any thread. Call sodium_init first.
#pragma once

#include "lib/crypto/hpke.h"
#include "lib/wire/native.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	BOX_CLASS = 3, // in the byte that holds a cell's class
	BOX_HOPS_MAX = 5,
	BOX_SIZE = 1148,
	BOX_COOKIE = 4, // offsets
	BOX_KEY = 16,
	BOX_TAG = 48,
	BOX_TEXT = 64,
	BOX_TEXT_SIZE = BOX_SIZE - BOX_TEXT,
	BOX_HEADER = 24,                             // of the plaintext
	BOX_LAYER = BOX_HEADER + BOX_TEXT - BOX_KEY, // bytes that each relay's layer adds
	BOX_PAYLOAD = BOX_HEADER + NATIVE_ADDRESS_SIZE + 2,
	BOX_PAYLOAD_MAX = 738,

	BOX_FILLING = BOX_TEXT_SIZE - BOX_PAYLOAD - BOX_PAYLOAD_MAX,
};
static_assert(BOX_FILLING == BOX_LAYER * (BOX_HOPS_MAX - 1), "room for what relays append");

// ---- a relay's side ----

struct box {
	uint8_t hops; // relays that may follow, below BOX_HOPS_MAX
	uint8_t day;
	const uint8_t *cookie, *key; // borrowed: NATIVE_COOKIE_SIZE, HPKE_KEY_SIZE
};
// Parses a box without decrypting it. Returns 0 or -EBADMSG.
int box_parse(const uint8_t *data, size_t size, struct box *out);

struct box_opened {
	uint32_t made;  // minutes since 1970
	bool here;      // for an address at this relay
	uint8_t day;    // of the next relay's key
	uint16_t size;  // of the payload
	bool loop;      // cover traffic that returns to its sender
	uint8_t hold_s; // of a loop
	uint8_t text[BOX_TEXT_SIZE];
};
// Decrypts one layer of a box that box_parse has accepted, with the relay's key pair of that day.
// Returns 0; -EBADMSG: for another key, altered or malformed; -EINVAL: its encapsulated key is
// invalid.
int box_open(const uint8_t *data, const uint8_t secret[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE], struct box_opened *out);
// Return the destination: the next relay's id (NATIVE_RELAY_ID_SIZE), or an address and a payload.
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
// Builds the box for the next relay. hops: those of the box that was opened; not 0.
void box_pass_on(const struct box_opened *opened, unsigned hops, uint8_t out[static BOX_SIZE]);

// ---- the client's side ----

struct box_relay {
	uint8_t id[NATIVE_RELAY_ID_SIZE];
	uint8_t key[HPKE_KEY_SIZE]; // of that day
	uint8_t day;
};

struct box_letter {
	const uint8_t *address; // at the last relay
	const uint8_t *payload; // may be NULL if size is 0
	size_t size;
	uint32_t made;  // minutes since 1970, by the relays' clocks
	bool loop;      // needs fewer than BOX_HOPS_MAX relays
	uint8_t hold_s; // of a loop: how long other boxes wait for the next one
};

// All random; used once.
struct box_random {
	uint8_t ephemeral[BOX_HOPS_MAX][HPKE_KEY_SIZE];
	uint8_t filling[BOX_FILLING];
};

// Encrypts a box for `relays`, which begin with the client's own. hops: how many relays may follow
// the first, at least count - 1. The caller adds the cookie at BOX_COOKIE. Returns 0; -EMSGSIZE:
// more than BOX_PAYLOAD_MAX; -EINVAL: invalid count, hops or key; -ENOMEM.
int box_seal(const struct box_relay *relays, unsigned count, unsigned hops,
	const struct box_letter *letter, const struct box_random *random,
	uint8_t out[static BOX_SIZE]);
