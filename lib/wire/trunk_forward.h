// SPDX-License-Identifier: BSD-3-Clause
// PARCEL is the control message by which a relay forwards a client's HTTP request to another relay
// (the target), and gets the answer. Both travel in pieces through a trunk, the encrypted link
// between the two relays (docs/protocol/services.md). Parser and builder behave as those of
// trunk.h.
#pragma once

#include "lib/wire/native.h"

enum {
	TRUNK_PARCEL = 150, // the value of the type byte in a PARCEL's header
	// Bytes in each piece but the last. One piece with its headers fits into one datagram, even
	// if the trunk is tunnelled through a third relay.
	PARCEL_PIECE = 1100,
	PARCEL_MAX = NATIVE_HEADER_SIZE + 8 + PARCEL_PIECE,
};

enum parcel_kind {
	// From the forwarding relay to the target:
	PARCEL_REQUEST, // carries a piece of the request
	PARCEL_END,     // tells the target that it can discard its state for this request
	// From the target to the forwarding relay:
	PARCEL_ACK,    // acknowledges piece `number`; `total` counts the pieces received
	PARCEL_ANSWER, // carries a piece of the answer
	// Refuses the request. `number` is an enum native_reason or enum services_reason.
	PARCEL_REFUSAL,
};

struct trunk_parcel {
	const uint8_t *transaction; // 8 bytes; the same in all messages of one request
	uint8_t kind;               // enum parcel_kind
	uint16_t number;            // index of the piece, from 0
	uint32_t total;             // bytes of the whole request or answer
	const uint8_t *bytes;       // the piece's data; parcel_piece_size gives its length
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

// The authenticated facts about the relay that has sent a PARCEL, from the trunk's handshake.
struct parcel_sender {
	uint8_t relay[16];
	// The sender's IP address and port. If the trunk passes through a third relay, they are
	// those of that relay. Zeros if they are not known.
	struct net_endpoint place;
	uint16_t is_direct; // 1 if `place` is the sender's own address
	// 1 if our operator has named the sending relay in the configuration ([federation] peer).
	uint16_t is_peer;
};
