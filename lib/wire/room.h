// SPDX-License-Identifier: BSD-3-Clause
// The parts of group call messages that a relay reads (docs/protocol/native.md, "Rooms").
//
// - room: a group call. One relay hosts it. A member may also join through another relay.
// - seat: a member's number in the room.
// - layer: one of the qualities in which a member sends its voice. Each receiver picks one layer.
// - epoch: the period after which a room's keys change, an hour by default.
// - address: the 32-byte pseudonym under which a client is registered at its own relay.
// - handle: an 8-byte connection id, which a relay assigns.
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
	// Bit n is set if the packet is for the members that receive layer n. The byte must be 0 if
	// the packet is for a single member.
	ROOM_AT_LAYERS = 1,
	ROOM_AT_FROM, // the sender's seat (member number), which the relay writes
	ROOM_AT_TO,   // the receiver's seat + 1, or 0 if the packet is for the whole room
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
// message (struct native_opened), whose one-byte payload is the client's seat.
struct room_enter {
	const uint8_t *transaction, *cookie, *open_id;
	// The member's address. When a member renews its seat through a relay that is not the
	// room's host, this field holds the member's handle at that relay instead, padded with
	// zeros.
	const uint8_t *address;
	const uint8_t *ephemeral;
	const uint8_t *key[ROOM_KEYS];
	// 0 asks for a new seat. 1 only renews the member's present seat, and never gets a new one.
	// A renewal must repeat the `open_id` (the id of this join) of the first ENTER.
	uint8_t again;
	// signature[i] is made with the secret key of key[i], one of the room's public keys. It
	// covers all bytes of the message before it.
	const uint8_t *signature[ROOM_KEYS];
	// The id of the relay that hosts the room, or NULL if the member's own relay hosts it. If
	// set, the signatures cover the output of room_enter_mask: a copy of this message that
	// hides the member's address.
	const uint8_t *relay;
};
[[nodiscard]] int room_enter_parse(const uint8_t *data, size_t size, struct room_enter *out);
size_t room_enter_build(uint8_t *out, size_t room, const struct room_enter *in);

// Writes a copy of an ENTER message that hides the member's address from the room's host. The
// member's own relay, whose id is `home`, forwards this copy to the host. In the copy:
// - `transaction` and `cookie` are zeros.
// - `address` is `home`, followed by a hash of the original `transaction`, `cookie` and `address`.
void room_enter_mask(uint8_t out[static ROOM_ENTER_FAR_SIZE], const struct room_enter *in,
	const uint8_t home[static NATIVE_RELAY_ID_SIZE]);

// Returns the offset at which signature number `which` ends, in an ENTER message of `size` bytes.
static inline size_t room_signature_end(size_t size, unsigned which)
{
	return size - (size_t)(ROOM_KEYS - 1 - which) * NATIVE_SIGNATURE_SIZE;
}

// The MEASURE message, by which a client asks how many packets the relay has received from it and
// sent to it. The answer is a struct room_measured.
struct room_measure {
	const uint8_t *transaction, *cookie;
	struct native_handle handle;
	// The seats that the member wants to hear, as bit n for seat n. 0 in a two-party call.
	uint32_t want;
	uint8_t layer; // the layer that the member wants to receive; 0 in a two-party call
	// True if another relay hosts the room, and the member's own relay must forward the message
	// there. False in a two-party call.
	bool far;
};
[[nodiscard]] int room_measure_parse(const uint8_t *data, size_t size, struct room_measure *out);
size_t room_measure_build(uint8_t *out, size_t room, const struct room_measure *in);

struct room_measured {
	const uint8_t *transaction;
	uint32_t time, in, out;
	uint32_t present; // bit n is set if seat n has a member
	uint8_t layers;   // bit n is set if at least one other member has picked layer n
	// True if the message includes `handle`. This is so only between two relays: the room's
	// host answers a member's own relay, which uses `handle` to find that member.
	bool has_handle;
	struct native_handle handle;
};
[[nodiscard]] int room_measured_parse(const uint8_t *data, size_t size, struct room_measured *out);
size_t room_measured_build(uint8_t *out, size_t room, const struct room_measured *in);
