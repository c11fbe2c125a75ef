// SPDX-License-Identifier: BSD-3-Clause
// FORWARD is the control message by which a relay forwards a client's HTTP request to another relay
// (the target), and gets the answer. Both travel in pieces through a trunk, the encrypted link
// between the two relays (docs/protocol/services.md). Parser and builder behave as those of
// trunk.h.
#pragma once

#include "lib/wire/native.h"

enum {
	TRUNK_FORWARD = 150, // the value of the type byte in a FORWARD's header
	// Bytes in each piece but the last. One piece with its headers fits into one datagram, even
	// if the trunk is tunnelled through a third relay.
	FORWARD_PIECE = 1100,
	FORWARD_MAX = NATIVE_HEADER_SIZE + 8 + FORWARD_PIECE,
};

enum forward_kind : uint8_t {
	// From the forwarding relay to the target:
	FORWARD_REQUEST, // carries a piece of the request
	FORWARD_END,     // tells the target that it can discard its state for this request
	// From the target to the forwarding relay:
	FORWARD_ACK,    // acknowledges piece `number`; `total` counts the pieces received
	FORWARD_ANSWER, // carries a piece of the answer
	// Refuses the request. `number` is an enum native_reason or enum services_reason.
	FORWARD_REFUSAL,
};

struct trunk_forward {
	const uint8_t *transaction; // 8 bytes; the same in all messages of one request
	enum forward_kind kind;
	uint16_t number;      // index of the piece, from 0
	uint32_t total;       // bytes of the whole request or answer
	const uint8_t *bytes; // the piece's data; forward_piece_size gives its length
};
[[nodiscard]] int trunk_forward_parse(const uint8_t *data, size_t size, struct trunk_forward *out);
size_t trunk_forward_build(uint8_t *out, size_t room, const struct trunk_forward *in);

static inline size_t forward_piece_size(const struct trunk_forward *piece)
{
	const size_t left = piece->total - (size_t)piece->number * FORWARD_PIECE;
	return left < FORWARD_PIECE ? left : FORWARD_PIECE;
}

// Tells whether a message of at least NATIVE_HEADER_SIZE bytes is a FORWARD.
static inline bool trunk_is_forward(const uint8_t *message)
{
	return message[0] == NATIVE_FIRST_CONTROL && message[2] == TRUNK_FORWARD;
}

// The authenticated facts about the relay that has sent a FORWARD, from the trunk's handshake.
struct forward_sender {
	uint8_t relay[16];
	// The sender's IP address and port. If the trunk passes through a third relay, they are
	// those of that relay. Zeros if they are not known.
	struct net_endpoint place;
	uint16_t is_direct; // 1 if `place` is the sender's own address
	// 1 if our operator has named the sending relay in the configuration ([federation] peer).
	uint16_t is_peer;
};
