// SPDX-License-Identifier: BSD-3-Clause
// Lets a client join a room: a group call at a relay (docs/protocol/native.md, "Rooms"). Each
// member has a numbered seat in the room.
//
// After joining, use the connection like a two-party call of endpoint.h, with the same functions,
// events and threading rules. The event ENDPOINT_OPENED carries the seat's number as one byte.
#pragma once

#include "endpoint/endpoint.h"

// The state of the room, from the relay's last answer to room_seat_measure.
struct room_seat_report {
	uint32_t present; // a bit for each occupied seat
	// Members can send their audio in several qualities, called layers. Bit n is set if another
	// member wants to receive layer n.
	uint8_t layers;
};

// Asks to join a room, and writes the connection's id to *call.
// seed: the secret from which all members derive the key pair that identifies the room.
// relay_key: the public key of the relay that hosts the room. May be NULL for our own relay.
//
// If our relay cannot forward the request, the connection ends with ENDPOINT_END_REFUSED and one of
// these reasons:
// - ENDPOINT_RELAY_SILENT: its link to the room's relay is down.
// - ENDPOINT_RELAY_UNKNOWN: it has no such link, or does not forward.
int room_seat_enter(struct endpoint *endpoint, const uint8_t seed[static ENDPOINT_KEY_SIZE],
	const uint8_t *relay_key, uint64_t *call, struct endpoint_time now);
// Tells the relay which audio to forward to us, and asks the relay for packet statistics. `want`
// has a bit for each seat to hear, and `layer` selects the audio quality.
//
// Call it regularly: it also renews our membership, which is needed once an hour by default.
void room_seat_measure(struct endpoint *endpoint, uint64_t call, uint32_t want, unsigned layer,
	struct endpoint_time now);
struct room_seat_report room_seat_report(struct endpoint *endpoint, uint64_t call);
