// SPDX-License-Identifier: BSD-3-Clause
// A seat in a room (docs/protocol/native.md, "Rooms"). It is a bare call of endpoint.h: data,
// events and the end are the same. ENDPOINT_OPENED has the seat's number as its one byte. The rules
// of endpoint.h apply.
#pragma once

#include "endpoint/endpoint.h"

// The room's fields of the last ENDPOINT_MEASURED (lib/wire/room.h).
struct room_seat_news {
	uint32_t present;
	uint8_t layers;
};

// Asks for a seat, as endpoint_open_at asks for a call. seed: of the room's delivery key.
// relay_key: of the room's relay; NULL or our own relay's key: the room is here. If the request
// cannot be passed on, ENDPOINT_END_REFUSED follows with ENDPOINT_RELAY_SILENT or
// ENDPOINT_RELAY_UNKNOWN. The latter also means that either relay is too old.
int room_seat_enter(struct endpoint *endpoint, const uint8_t seed[static ENDPOINT_KEY_SIZE],
	const uint8_t *relay_key, uint64_t *call, struct endpoint_time now);
// Requests the relay's packet counts, as endpoint_measure does. Also selects the senders (`want`)
// and the quality layer to receive, and keeps the room reachable in the next epoch.
void room_seat_measure(struct endpoint *endpoint, uint64_t call, uint32_t want, unsigned layer,
	struct endpoint_time now);
struct room_seat_news room_seat_news(struct endpoint *endpoint, uint64_t call);
