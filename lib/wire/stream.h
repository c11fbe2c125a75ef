// SPDX-License-Identifier: BSD-3-Clause
// Frames datagrams in a TCP or TLS stream, in both directions. STUN messages and ChannelData
// contain their own length (RFC 8656 3.1, 12.5). A datagram of Blindrelay's own (native) protocol
// gets a 4-byte header: 09 00 and a 2-byte length. No I/O, no state.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum stream_kind : uint8_t { STREAM_TURN, STREAM_NATIVE };

enum {
	STREAM_FIRST_TURN_LAST = 3, // a TURN connection's first byte is between 0 and this value
	STREAM_FIRST_NATIVE = 9,
	STREAM_DATAGRAM_MAX = 9216,
	STREAM_NATIVE_HEADER = 4,
	// Bytes that the largest datagram occupies in the stream, with its header or padding.
	STREAM_PIECE_MAX = STREAM_DATAGRAM_MAX + STREAM_NATIVE_HEADER,
};

struct stream_piece {
	const uint8_t *datagram;
	uint32_t length; // bytes of the datagram
	uint32_t size;   // bytes of the datagram plus its header or padding in the stream
};

// Finds the first datagram in `count` bytes of a stream. Returns 1 and sets *piece, or returns 0 if
// the datagram is incomplete. Returns -EBADMSG if the stream is not of this kind, or -EMSGSIZE if
// the datagram exceeds STREAM_DATAGRAM_MAX.
int stream_next(
	enum stream_kind kind, const uint8_t *bytes, size_t count, struct stream_piece *piece);

// The framing to send around a datagram: `before` bytes of `header`, then the datagram, then
// `behind` zero bytes.
struct stream_frame {
	uint8_t header[STREAM_NATIVE_HEADER];
	uint8_t before, behind;
};
struct stream_frame stream_enclose(enum stream_kind kind, const uint8_t *datagram, uint16_t length);
