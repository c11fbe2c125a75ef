// SPDX-License-Identifier: BSD-3-Clause
// The control messages by which relays behind NATs are reached (docs/protocol/native.md, "Relays
// behind NATs"). Such a relay is first reached through an anchor: a public relay that forwards its
// traffic. The messages are allowed only inside a trunk, the encrypted link between two relays.
// Parsers and builders follow the rules of trunk.h.
#pragma once

#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>

enum reach_type { REACH_RESERVE = 138, REACH_RESERVED, REACH_MEET };

enum {
	REACH_LIFETIME_MAX = 3600, // seconds
	REACH_WAIT_MAX = 2000,     // milliseconds
	REACH_PLACES_MAX = 4,
	REACH_MESSAGE_MAX = 100,
};

// A RESERVE message asks a public relay (an anchor) to forward traffic to the sender, which is
// behind a NAT.
struct reach_reserve {
	const uint8_t *transaction; // the transaction id, 8 bytes
	uint32_t lifetime;          // seconds, up to REACH_LIFETIME_MAX; 0 ends the reservation
};
int reach_reserve_parse(const uint8_t *data, size_t size, struct reach_reserve *out);
size_t reach_reserve_build(uint8_t *out, size_t room, const struct reach_reserve *in);

// The anchor's answer to RESERVE, with the same transaction id.
struct reach_reserved {
	const uint8_t *transaction;
	uint32_t lifetime;            // seconds granted; 0 if the reservation was ended or refused
	struct net_endpoint observed; // the source address of RESERVE, as the anchor saw it
};
int reach_reserved_parse(const uint8_t *data, size_t size, struct reach_reserved *out);
size_t reach_reserved_build(uint8_t *out, size_t room, const struct reach_reserved *in);

// A MEET message lists transport addresses at which the sender may be reached directly, without its
// anchor. The answer is a MEET with the same transaction id.
struct reach_meet {
	const uint8_t *transaction;
	// Delay until the sender begins to probe the receiver's addresses (NAT hole punching), up
	// to REACH_WAIT_MAX.
	uint32_t wait_ms;
	uint8_t count; // number of `places`, 1 to REACH_PLACES_MAX
	struct net_endpoint places[REACH_PLACES_MAX];
};
int reach_meet_parse(const uint8_t *data, size_t size, struct reach_meet *out);
size_t reach_meet_build(uint8_t *out, size_t room, const struct reach_meet *in);
