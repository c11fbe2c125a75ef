// SPDX-License-Identifier: BSD-3-Clause
// The parts of group call messages that a relay reads (docs/protocol/native.md, "Rooms"). A room is
// a group call, and a seat is a member's number in it. A member sends its voice in several
// qualities (layers), and each receiver subscribes to one. An epoch is the period, an hour by
// default, after which keys and addresses change. The rules of native.h apply.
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
	ROOM_AT_LAYERS = 1, // a bit for each layer whose subscribers get a copy
	ROOM_AT_FROM,       // the sender's seat (member number), which the relay writes
	// 0 if the packet is for all members. Otherwise the receiver's seat + 1, and the byte at
	// ROOM_AT_LAYERS must be 0.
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

// An ENTER message asks to join a group call. The relay answers with an OPENED message. That
// message's field `sealed` is one byte: the member's number (its seat).
struct room_enter {
	const uint8_t *transaction, *cookie, *open_id;
	// The member's own 32-byte address, which must be registered at the relay that gets this
	// message.
	const uint8_t *address;
	const uint8_t *ephemeral;
	const uint8_t *key[ROOM_KEYS];
	// 1 if the member repeats ENTER to keep the seat that it got with the same open_id. Such an
	// ENTER never gets a new seat.
	uint8_t again;
	const uint8_t *signature[ROOM_KEYS]; // each signature covers all bytes before it
	// The id of the relay that hosts the room, or NULL if the room is at the member's own
	// relay. If `relay` is set, the signatures cover the form that room_enter_mask writes. If
	// `again` is set, too, `address` begins with the member's handle, the 8-byte id of its
	// connection at its own relay.
	const uint8_t *relay;
};
int room_enter_parse(const uint8_t *data, size_t size, struct room_enter *out);
size_t room_enter_build(uint8_t *out, size_t room, const struct room_enter *in);

// Writes the masked form of an ENTER, which the member's relay passes to the relay that hosts the
// room. This form hides the member's address from that relay. The fields `transaction` and `cookie`
// become zeros. `address` becomes `home` (the id of the member's relay), followed by a hash of the
// original transaction, cookie and address.
void room_enter_mask(uint8_t out[static ROOM_ENTER_FAR_SIZE], const struct room_enter *in,
	const uint8_t home[static NATIVE_RELAY_ID_SIZE]);

// Returns the offset at which signature number `which` ends, in an ENTER message of `size` bytes.
static inline size_t room_signature_end(size_t size, unsigned which)
{
	return size - (size_t)(ROOM_KEYS - 1 - which) * NATIVE_SIGNATURE_SIZE;
}

// The MEASURE message, which asks the relay for its packet counters. In a group call, additional
// fields select what the member receives. struct room_measured is the answer. A two-party call
// leaves the additional fields zero.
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
	uint8_t layers;   // a bit for each layer that another member receives
	// True if the message ends with `handle`, which it does only between two relays.
	bool has_handle;
	struct native_handle handle;
};
int room_measured_parse(const uint8_t *data, size_t size, struct room_measured *out);
size_t room_measured_build(uint8_t *out, size_t room, const struct room_measured *in);
