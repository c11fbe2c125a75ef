// SPDX-License-Identifier: BSD-3-Clause
// PARCEL, the control message that carries a forwarded request or its answer through a trunk, in
// pieces (docs/protocol/services.md). Parser and builder behave as those of trunk.h.
#pragma once

#include "lib/wire/native.h"

enum {
	TRUNK_PARCEL = 150,  // beside enum native_type
	PARCEL_PIECE = 1100, // bytes; the message fits into a frame in transit
	PARCEL_MAX = NATIVE_HEADER_SIZE + 8 + PARCEL_PIECE,
};

enum parcel_kind {
	// From the forwarding relay.
	PARCEL_REQUEST, // a piece
	PARCEL_END,     // the target can forget the transaction
	// From the target.
	PARCEL_ACK,     // of piece `number`; `total` counts the pieces that have come
	PARCEL_ANSWER,  // a piece
	PARCEL_REFUSAL, // `number` is the reason
};

struct trunk_parcel {
	const uint8_t *transaction; // 8
	uint8_t kind;               // enum parcel_kind
	uint16_t number;            // of the piece, from 0
	uint32_t total;             // bytes of all pieces
	const uint8_t *bytes;       // parcel_piece_size of them
};
int trunk_parcel_parse(const uint8_t *data, size_t size, struct trunk_parcel *out);
size_t trunk_parcel_build(uint8_t *out, size_t room, const struct trunk_parcel *in);

static inline size_t parcel_piece_size(const struct trunk_parcel *piece)
{
	const size_t left = piece->total - (size_t)piece->number * PARCEL_PIECE;
	return left < PARCEL_PIECE ? left : PARCEL_PIECE;
}

// Tells whether a message of at least NATIVE_HEADER_SIZE bytes is a PARCEL.
static inline bool trunk_is_parcel(const uint8_t *message)
{
	return message[0] == NATIVE_FIRST_CONTROL && message[2] == TRUNK_PARCEL;
}

// What the trunk's handshake has proven of the relay that sends a parcel.
struct parcel_sender {
	uint8_t relay[16];
	struct net_endpoint place; // its transport address or its carrier's; zeros: not known
	uint16_t is_direct;        // 1: `place` is the sender's own address
	uint16_t is_peer;          // 1: the configuration names it
};
