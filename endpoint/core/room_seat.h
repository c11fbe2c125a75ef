// SPDX-License-Identifier: BSD-3-Clause
// A seat is one member's connection to a room, a group call at a relay (docs/protocol/native.md,
// "Rooms"). To the endpoint (endpoint.h), a seat is an ordinary call: it carries data, emits events
// and ends in the same way. The data of ENDPOINT_OPENED is one byte, the seat's number. The rules
// of endpoint.h apply.
#pragma once

#include "endpoint/endpoint.h"

// The state of the room, as the relay has reported it with the last ENDPOINT_MEASURED.
struct room_seat_news {
	uint32_t present; // a bit for each occupied seat
	// A bit for each layer that another member receives. A layer is the voice in one quality.
	uint8_t layers;
};

// Asks the relay for a seat in a room, as endpoint_open_at asks for a call. seed: the secret seed
// of the room's delivery key, from which the room's addresses are derived. relay_key: the key of
// the room's relay; NULL or our own relay's key if the room is at our relay. If our relay cannot
// forward the request, ENDPOINT_END_REFUSED follows with ENDPOINT_RELAY_SILENT or
// ENDPOINT_RELAY_UNKNOWN. ENDPOINT_RELAY_UNKNOWN can also mean that one of the two relays is too
// old.
int room_seat_enter(struct endpoint *endpoint, const uint8_t seed[static ENDPOINT_KEY_SIZE],
	const uint8_t *relay_key, uint64_t *call, struct endpoint_time now);
// Requests the relay's packet counts, as endpoint_measure does. Also selects what to receive:
// `want` has a bit for each seat to hear, and `layer` is the voice quality. A room's address
// changes with each epoch (an hour by default). When that is due, the function also joins the room
// under its next address.
void room_seat_measure(struct endpoint *endpoint, uint64_t call, uint32_t want, unsigned layer,
	struct endpoint_time now);
struct room_seat_news room_seat_news(struct endpoint *endpoint, uint64_t call);
