// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the messages for NAT traversal between relays (docs/protocol/native.md, "Relays
// behind NATs"). A relay behind a NAT first asks a public relay, its anchor, to forward traffic to
// it (RESERVE). Two relays can then try to open a direct path by hole punching (MEET).
//
// The messages are allowed only on the encrypted link between two relays (trunk.h). A parsed
// message points into the datagram. A builder returns the message's size, or 0 if the message
// exceeds `room` or has an invalid field.
#pragma once

#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>

enum reach_type { REACH_RESERVE = 138, REACH_RESERVED, REACH_MEET };

enum {
	REACH_LIFETIME_MAX = 3600, // longest time that a RESERVE may ask for, in seconds
	REACH_WAIT_MAX = 2000,     // longest delay before hole punching, in milliseconds
	REACH_PLACES_MAX = 4,
	REACH_MESSAGE_MAX = 100,
};

// A RESERVE message asks a public relay (an anchor) to forward traffic to the sender, which is
// behind a NAT.
struct reach_reserve {
	const uint8_t *transaction; // the transaction id, 8 bytes
	uint32_t lifetime;          // seconds, up to REACH_LIFETIME_MAX; 0 ends the reservation
};
[[nodiscard]] int reach_reserve_parse(const uint8_t *data, size_t size, struct reach_reserve *out);
size_t reach_reserve_build(uint8_t *out, size_t room, const struct reach_reserve *in);

// The anchor's answer to RESERVE, with the same transaction id.
struct reach_reserved {
	const uint8_t *transaction;
	uint32_t lifetime;            // seconds granted; 0 if the reservation was ended or refused
	struct net_endpoint observed; // the source address of RESERVE, as the anchor saw it
};
[[nodiscard]] int reach_reserved_parse(
	const uint8_t *data, size_t size, struct reach_reserved *out);
size_t reach_reserved_build(uint8_t *out, size_t room, const struct reach_reserved *in);

// A MEET message lists transport addresses at which the sender may be reached directly, without its
// anchor. The answer is a MEET with the same transaction id.
struct reach_meet {
	const uint8_t *transaction;
	// Delay until the sender begins to probe the receiver's addresses (NAT hole punching), up
	// to REACH_WAIT_MAX.
	uint32_t wait_ms;
	uint8_t count; // number of addresses in `places`, 1 to REACH_PLACES_MAX
	struct net_endpoint places[REACH_PLACES_MAX];
};
[[nodiscard]] int reach_meet_parse(const uint8_t *data, size_t size, struct reach_meet *out);
size_t reach_meet_build(uint8_t *out, size_t room, const struct reach_meet *in);
