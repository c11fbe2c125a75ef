// SPDX-License-Identifier: BSD-3-Clause
// The parts of group call messages that a relay reads (docs/protocol/native.md, "Rooms"). The rules
// of native.h apply.
#pragma once

#include "lib/wire/native.h"

enum {
	ROOM_MEMBERS = 32,
	ROOM_LAYERS = 3,
	ROOM_ALL_LAYERS = (1 << ROOM_LAYERS) - 1,
	ROOM_KEYS = 2, // of two epochs in a row
	ROOMS_MAX = 4096,
	ROOM_FIRST = 11,
	ROOM_ENTER_FAR_SIZE = 316,
	ROOM_PAYLOAD_MAX = 512, // of data by handle, with the header below
};

// Offsets in the payload of a member's data.
enum {
	ROOM_AT_LAYERS = 1, // a bit for each layer whose subscribers get a copy
	ROOM_AT_FROM,       // the relay writes the sender's seat
	ROOM_AT_TO,         // 0: all; else one seat + 1, and no layers
	ROOM_HEADER,
};

static inline bool room_payload_valid(const uint8_t *payload, size_t size)
{
	return size >= ROOM_HEADER && size <= ROOM_PAYLOAD_MAX && payload[0] == ROOM_FIRST &&
	       payload[ROOM_AT_LAYERS] <= ROOM_ALL_LAYERS && payload[ROOM_AT_FROM] < ROOM_MEMBERS &&
	       payload[ROOM_AT_TO] <= ROOM_MEMBERS &&
	       (payload[ROOM_AT_LAYERS] == 0) != (payload[ROOM_AT_TO] == 0);
}

// ENTER asks for a seat. OPENED answers it, with the seat as its one sealed byte.
struct room_enter {
	const uint8_t *transaction, *cookie, *open_id;
	const uint8_t *address; // the member's own, leased at this relay
	const uint8_t *ephemeral;
	const uint8_t *key[ROOM_KEYS];
	uint8_t again;                       // 1: only for the seat that the open id has
	const uint8_t *signature[ROOM_KEYS]; // each covers all bytes before it
	// NULL, or the id of the relay that has the room. Then the signatures cover the masked
	// message, and with `again` the address begins with the member's handle.
	const uint8_t *relay;
};
int room_enter_parse(const uint8_t *data, size_t size, struct room_enter *out);
size_t room_enter_build(uint8_t *out, size_t room, const struct room_enter *in);

// Writes an ENTER for another relay as that relay gets it. A hash replaces transaction, cookie and
// address, and `address` begins with `home`, the id of the member's relay.
void room_enter_mask(uint8_t out[static ROOM_ENTER_FAR_SIZE], const struct room_enter *in,
	const uint8_t home[static NATIVE_RELAY_ID_SIZE]);

// Returns where a signature ends in an ENTER of this size.
static inline size_t room_signature_end(size_t size, unsigned which)
{
	return size - (size_t)(ROOM_KEYS - 1 - which) * NATIVE_SIGNATURE_SIZE;
}

// MEASURE and MEASURED for a room. A two-party call leaves the additional fields zero.
struct room_measure {
	const uint8_t *transaction, *cookie;
	struct native_handle handle;
	uint32_t want; // a bit for each seat
	uint8_t layer;
	bool far; // for the relay at the other end of the trunk
};
int room_measure_parse(const uint8_t *data, size_t size, struct room_measure *out);
size_t room_measure_build(uint8_t *out, size_t room, const struct room_measure *in);

struct room_measured {
	const uint8_t *transaction;
	uint32_t time, in, out;
	uint32_t present; // a bit for each seat
	uint8_t layers;   // a bit for each layer that another member takes
	bool has_handle;  // only inside a trunk
	struct native_handle handle;
};
int room_measured_parse(const uint8_t *data, size_t size, struct room_measured *out);
size_t room_measured_build(uint8_t *out, size_t room, const struct room_measured *in);
