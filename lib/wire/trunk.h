// SPDX-License-Identifier: BSD-3-Clause
// Datagrams between relays (first byte 8), what a trunk's handshake carries, and the control
// messages that only go through trunks, as docs/protocol/native.md specifies them byte by byte: one
// parser and one builder each.
//
// A parsed message borrows the datagram; each pointer leads into it, to as many bytes as its
// comment says. A builder writes at most `room` bytes and returns the size, or 0 if it does not fit
// or a field is not allowed. Numbers are in host order here. No state, any thread.
#pragma once

#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
	TRUNK_FIRST = 8,
	TRUNK_CHAFF = 0, // first byte of a dummy FRAME's content; a following 1 asks for more
	TRUNK_VERSION_LOWEST = 1, // that this build speaks
	TRUNK_VERSION_HIGHEST = 1,
	TRUNK_ID_SIZE = 16, // of a relay: its X25519 key's first bytes
	TRUNK_COOKIE_SIZE = NATIVE_COOKIE_SIZE,
	TRUNK_SESSION_SIZE = 8,
	TRUNK_KEY_SIZE = 32,
	TRUNK_TAG_SIZE = 16,
	TRUNK_NONCE_SIZE = 12,
	TRUNK_LANES_MAX = 16,

	TRUNK_FRAME_HEADER = 16, // authenticated, not encrypted
	TRUNK_FRAME_OVERHEAD = TRUNK_FRAME_HEADER + TRUNK_TAG_SIZE,
	TRUNK_HELLO_SIZE = 40,
	TRUNK_COOKIE_MESSAGE_SIZE = 36,
	TRUNK_PART_HEADER = 36,
	// The offsets, in PART and in COOKIE, of the cookie that the receiver has made.
	TRUNK_PART_COOKIE = 4,
	TRUNK_COOKIE_COOKIE = 4,

	// The two datagram sizes that a handshake tries, and a frame's payload at each size.
	TRUNK_DATAGRAM_LARGE = 1264,
	TRUNK_DATAGRAM_SMALL = 1232,
	TRUNK_ROOM_LARGE = TRUNK_DATAGRAM_LARGE - TRUNK_FRAME_OVERHEAD,
	TRUNK_ROOM_SMALL = TRUNK_DATAGRAM_SMALL - TRUNK_FRAME_OVERHEAD,
	TRUNK_PART_BYTES_MAX = TRUNK_DATAGRAM_LARGE - TRUNK_PART_HEADER,
	TRUNK_PARTS_MAX = 15,

	TRUNK_TRANSIT_HEADER = 20, // before a FRAME; before others there is the sender's id, too
	TRUNK_TRANSIT_HOPS = 3,    // at most
	// The payload that a frame loses if it passes through a third relay.
	TRUNK_TRANSIT_OVERHEAD = TRUNK_TRANSIT_HEADER + TRUNK_FRAME_OVERHEAD,

	TRUNK_TERMS_SIZE = 28,
	TRUNK_PING_SIZE = 40, // PONG's, too
	TRUNK_BYE_SIZE = 16,
};

// Second byte.
enum trunk_type { TRUNK_FRAME, TRUNK_HELLO, TRUNK_COOKIE, TRUNK_PART, TRUNK_TRANSIT };

// Types of native control messages (first byte 4) that are allowed only inside a FRAME.
enum trunk_control { TRUNK_PING = 128, TRUNK_PONG, TRUNK_BYE };

enum trunk_bye_reason {
	TRUNK_BYE_NOT_ADMITTED = 1,
	TRUNK_BYE_FULL,
	TRUNK_BYE_DRAINING,
	TRUNK_BYE_IDLE,
	TRUNK_BYE_OTHER_STAYS, // of two trunks between the same relays
};

// Capabilities in terms.
enum {
	TRUNK_CAN_TRANSIT = 1,
	TRUNK_CAN_CIRCUITS = 2,
	TRUNK_CAN_BOXES = 4,
	TRUNK_CAN_CALLS = 8,
};

// ---- FRAME ----

struct trunk_frame {
	uint8_t lane; // below TRUNK_LANES_MAX
	uint32_t index;
	uint64_t number;
};

// Parses a FRAME's header. Returns false if it is invalid, or size is below TRUNK_FRAME_OVERHEAD.
static inline bool trunk_frame_parse(const uint8_t *data, size_t size, struct trunk_frame *out)
{
	if (size < TRUNK_FRAME_OVERHEAD || data[0] != TRUNK_FIRST || data[1] != TRUNK_FRAME ||
		data[2] >= TRUNK_LANES_MAX || data[3] != 0)
		return false;
	uint32_t index;
	uint64_t number;
	memcpy(&index, data + 4, sizeof(index));
	memcpy(&number, data + 8, sizeof(number));
	*out = (struct trunk_frame){data[2], __builtin_bswap32(index), __builtin_bswap64(number)};
	return true;
}

// ---- the handshake's datagrams. Parsers: 0 or -EBADMSG ----

struct trunk_versions {
	uint8_t lowest, highest; // lowest: not 0 and not above highest
};

struct trunk_hello {
	struct trunk_versions versions;
	const uint8_t *cookie;  // 12, made by the sender for the receiver
	const uint8_t *session; // 8
	const uint8_t *relay;   // 16, id of the relay meant
};
int trunk_hello_parse(const uint8_t *data, size_t size, struct trunk_hello *out);
size_t trunk_hello_build(uint8_t *out, size_t room, const struct trunk_hello *in);

struct trunk_cookie {
	struct trunk_versions versions;
	const uint8_t *cookie;  // 12, HELLO's
	const uint8_t *session; // 8, HELLO's
	const uint8_t *fresh;   // 12, a new cookie for the sender of HELLO
};
int trunk_cookie_parse(const uint8_t *data, size_t size, struct trunk_cookie *out);
size_t trunk_cookie_build(uint8_t *out, size_t room, const struct trunk_cookie *in);

struct trunk_part {
	uint8_t message;        // 1 to 3
	uint8_t part, parts;    // index from 0, and count
	const uint8_t *cookie;  // 12, the receiver's
	const uint8_t *session; // 8
	const uint8_t *answer;  // 12, the sender's, for the answer
	const uint8_t *bytes;
	size_t size; // 1 to TRUNK_PART_BYTES_MAX
};
int trunk_part_parse(const uint8_t *data, size_t size, struct trunk_part *out);
size_t trunk_part_build(uint8_t *out, size_t room, const struct trunk_part *in);

// Wraps one of the datagrams above for a relay that can only be reached by way of others. Only
// inside a FRAME. The cookies in it are zeros, because the trunk that it comes by shows the way
// back.
struct trunk_transit {
	uint8_t hops; // remaining, 1 to TRUNK_TRANSIT_HOPS; each forwarding relay subtracts one
	const uint8_t *relay;  // 16, id of the relay meant
	const uint8_t *sender; // 16, for the answer; NULL: a FRAME, whose index names its trunk
	const uint8_t *datagram;
	size_t size;
};
int trunk_transit_parse(const uint8_t *data, size_t size, struct trunk_transit *out);
size_t trunk_transit_build(uint8_t *out, size_t room, const struct trunk_transit *in);

// What each relay tells the other in the handshake.
struct trunk_terms {
	uint32_t capabilities; // TRUNK_CAN_*; unknown ones are allowed
	uint32_t index;        // the receiver puts it into its frames to the sender
	uint8_t lanes;         // 1 to TRUNK_LANES_MAX
	uint64_t instance;     // random per start of the sender's dataplane
	uint64_t time;         // ms since 1970
};
int trunk_terms_parse(const uint8_t *data, size_t size, struct trunk_terms *out);
size_t trunk_terms_build(uint8_t *out, size_t room, const struct trunk_terms *in);

// ---- control inside a trunk. Parsers: 0 or -EBADMSG ----

struct trunk_ping {
	const uint8_t *transaction; // 8
	uint64_t time;              // the sender's; the answer repeats it
};
int trunk_ping_parse(const uint8_t *data, size_t size, struct trunk_ping *out);
size_t trunk_ping_build(uint8_t *out, size_t room, const struct trunk_ping *in);

struct trunk_pong {
	const uint8_t *transaction;
	uint64_t time;
	struct net_endpoint observed; // where the PING came from
};
int trunk_pong_parse(const uint8_t *data, size_t size, struct trunk_pong *out);
size_t trunk_pong_build(uint8_t *out, size_t room, const struct trunk_pong *in);

struct trunk_bye {
	const uint8_t *transaction;
	uint8_t reason; // enum trunk_bye_reason; unknown ones are allowed, 0 is not
};
int trunk_bye_parse(const uint8_t *data, size_t size, struct trunk_bye *out);
size_t trunk_bye_build(uint8_t *out, size_t room, const struct trunk_bye *in);
