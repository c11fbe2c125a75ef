// SPDX-License-Identifier: BSD-3-Clause
// The parts of group call messages that a relay reads (docs/protocol/native.md, "Rooms").
//
// - room: a group call.
// - seat: a member's number in the room.
// - layer: one of the qualities in which a member sends its voice. Each receiver picks one layer.
// - epoch: the period after which a room's keys change, an hour by default.
//
// native.h describes what parsers and builders return. No state, any thread.
#pragma once

#include "lib/wire/native.h"

enum {
	ROOM_MEMBERS = 32,
	ROOM_LAYERS = 3,
	ROOM_ALL_LAYERS = (1 << ROOM_LAYERS) - 1,
	ROOM_KEYS = 2, // an ENTER message has the room's keys for two consecutive epochs
	ROOMS_MAX = 4096,
	ROOM_FIRST = 11,
	ROOM_ENTER_FAR_SIZE = 316,
	ROOM_PAYLOAD_MAX = 512, // the most bytes in a member's data packet, including ROOM_HEADER
};

// Byte offsets of the header fields in the payload of a member's data packet.
enum {
	ROOM_AT_LAYERS = 1, // bit n is set if the packet is for the members that receive layer n
	ROOM_AT_FROM,       // the sender's seat (member number), which the relay writes
	// The receiver's seat + 1, or 0 for a packet to the whole room. In a packet to one member,
	// the byte at ROOM_AT_LAYERS must be 0.
	ROOM_AT_TO,
	ROOM_HEADER,
};

static inline bool room_payload_valid(const uint8_t *payload, size_t size)
{
	return size >= ROOM_HEADER && size <= ROOM_PAYLOAD_MAX && payload[0] == ROOM_FIRST &&
	       payload[ROOM_AT_LAYERS] <= ROOM_ALL_LAYERS && payload[ROOM_AT_FROM] < ROOM_MEMBERS &&
	       payload[ROOM_AT_TO] <= ROOM_MEMBERS &&
	       (payload[ROOM_AT_LAYERS] == 0) != (payload[ROOM_AT_TO] == 0);
}

// The ENTER message, by which a client asks to join a room. The relay answers with an OPENED
// message, which has the new member's seat as the only byte of its field `sealed`.
struct room_enter {
	const uint8_t *transaction, *cookie, *open_id;
	// The member's own 32-byte address, which must be registered at the relay that gets this
	// message.
	const uint8_t *address;
	const uint8_t *ephemeral;
	const uint8_t *key[ROOM_KEYS];
	// 0 to ask for a seat. 1 to keep the seat that an earlier ENTER has got; `open_id` must
	// then be the same as in that ENTER. With 1, the relay never assigns a new seat.
	uint8_t again;
	const uint8_t *signature[ROOM_KEYS]; // each signature covers all bytes before it
	// The id of the relay that hosts the room, or NULL if that is the member's own relay.
	// If the id is set, two other fields change:
	// - The signatures cover the output of room_enter_mask.
	// - With again == 1, `address` holds the member's 8-byte connection id (handle) at its own
	//   relay, padded with zeros.
	const uint8_t *relay;
};
int room_enter_parse(const uint8_t *data, size_t size, struct room_enter *out);
size_t room_enter_build(uint8_t *out, size_t room, const struct room_enter *in);

// Writes a copy of an ENTER message that hides the member's address. The member's own relay, whose
// id is `home`, sends this copy to the relay that hosts the room. In the copy:
// - `transaction` and `cookie` are zeros.
// - `address` is `home`, followed by a hash of the original transaction, cookie and address.
void room_enter_mask(uint8_t out[static ROOM_ENTER_FAR_SIZE], const struct room_enter *in,
	const uint8_t home[static NATIVE_RELAY_ID_SIZE]);

// Returns the offset at which signature number `which` ends, in an ENTER message of `size` bytes.
static inline size_t room_signature_end(size_t size, unsigned which)
{
	return size - (size_t)(ROOM_KEYS - 1 - which) * NATIVE_SIGNATURE_SIZE;
}

// The MEASURE message, by which a client asks the relay for its packet counters. The answer is a
// struct room_measured. In a room, `want` and `layer` also select what the member receives. In a
// two-party call, `want`, `layer` and `far` are zero.
struct room_measure {
	const uint8_t *transaction, *cookie;
	struct native_handle handle;
	uint32_t want; // bit n is set if the member wants the data of seat n
	uint8_t layer;
	// True if another relay hosts the room, and the member's own relay must forward the message
	// there.
	bool far;
};
int room_measure_parse(const uint8_t *data, size_t size, struct room_measure *out);
size_t room_measure_build(uint8_t *out, size_t room, const struct room_measure *in);

struct room_measured {
	const uint8_t *transaction;
	uint32_t time, in, out;
	uint32_t present; // bit n is set if seat n has a member
	uint8_t layers;   // bit n is set if at least one other member has picked layer n
	// True if the message includes `handle`, the receiving relay's id for this member's
	// connection. Only a message between two relays includes it.
	bool has_handle;
	struct native_handle handle;
};
int room_measured_parse(const uint8_t *data, size_t size, struct room_measured *out);
size_t room_measured_build(uint8_t *out, size_t room, const struct room_measured *in);
