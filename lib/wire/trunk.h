// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the messages of a trunk, the encrypted UDP link between two relays.
// docs/protocol/native.md specifies them byte by byte. Each datagram begins with the byte 8.
//
// - HELLO and COOKIE start the handshake. They exchange cookies: values that the other relay must
//   echo, to prove that its IP address is not spoofed.
// - PART carries a fragment of a Noise handshake message.
// - FRAME carries encrypted data or a control message, after the handshake.
// - TRANSIT wraps one of these datagrams, so that a third relay can forward it.
// - PING, PONG and BYE are control messages. PING tests the trunk, PONG answers it, and BYE closes
//   the trunk.
//
// The pointers of a parsed message point into the datagram. A builder writes at most `room` bytes
// and returns the size. It returns 0 if the message does not fit or a field is invalid. Numbers in
// the structs are in host order. No state, any thread.
#pragma once

#include "lib/wire/native.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
	TRUNK_FIRST = 8,
	// A FRAME whose payload begins with this byte is cover traffic, and carries no data. If the
	// payload's second byte is 1, the receiver should answer with cover traffic.
	TRUNK_CHAFF = 0,
	TRUNK_VERSION_LOWEST = 1, // the range of protocol versions that this build speaks
	TRUNK_VERSION_HIGHEST = 1,
	TRUNK_ID_SIZE = 16, // a relay's id is the first 16 bytes of its X25519 key
	TRUNK_COOKIE_SIZE = NATIVE_COOKIE_SIZE,
	TRUNK_SESSION_SIZE = 8,
	TRUNK_KEY_SIZE = 32,
	TRUNK_TAG_SIZE = 16,
	TRUNK_NONCE_SIZE = 12,
	TRUNK_SPACES_MAX = 16,

	// Bytes of a FRAME's header, which is authenticated but not encrypted.
	TRUNK_FRAME_HEADER = 16,
	TRUNK_FRAME_OVERHEAD = TRUNK_FRAME_HEADER + TRUNK_TAG_SIZE,
	TRUNK_HELLO_SIZE = 40,
	TRUNK_COOKIE_MESSAGE_SIZE = 36,
	TRUNK_PART_HEADER = 36,
	// Byte offset of the echoed cookie in a PART message and in a COOKIE message.
	TRUNK_PART_COOKIE = 4,
	TRUNK_COOKIE_COOKIE = 4,

	// A trunk's largest UDP payload in bytes. A trunk falls back to TRUNK_DATAGRAM_SMALL if the
	// path's MTU is too low for this size.
	TRUNK_DATAGRAM_LARGE = 1264,
	TRUNK_DATAGRAM_SMALL = 1232,
	// The most payload bytes in a FRAME of TRUNK_DATAGRAM_LARGE or TRUNK_DATAGRAM_SMALL bytes.
	TRUNK_ROOM_LARGE = TRUNK_DATAGRAM_LARGE - TRUNK_FRAME_OVERHEAD,
	TRUNK_ROOM_SMALL = TRUNK_DATAGRAM_SMALL - TRUNK_FRAME_OVERHEAD,
	TRUNK_PART_BYTES_MAX = TRUNK_DATAGRAM_LARGE - TRUNK_PART_HEADER,
	TRUNK_PARTS_MAX = 15,

	// Bytes of a TRANSIT message's header, without the optional field `sender`.
	TRUNK_TRANSIT_HEADER = 20,
	TRUNK_TRANSIT_HOPS = 3, // the highest hop count of a TRANSIT message
	// The extra bytes of overhead in each datagram if a trunk is tunnelled through a third
	// relay.
	TRUNK_TRANSIT_OVERHEAD = TRUNK_TRANSIT_HEADER + TRUNK_FRAME_OVERHEAD,

	TRUNK_TERMS_SIZE = 28,
	TRUNK_PING_SIZE = 40, // bytes of a PING message without padding, and of a PONG message
	TRUNK_BYE_SIZE = 16,
	TRUNK_CLONE_SIZE = 16,
};

// The datagram's type, in its second byte.
enum trunk_type { TRUNK_FRAME, TRUNK_HELLO, TRUNK_COOKIE, TRUNK_PART, TRUNK_TRANSIT };

// Types of the control messages about a trunk itself. Such a message is allowed only inside a
// FRAME, and begins with a struct native_header.
enum trunk_control { TRUNK_PING = 128, TRUNK_PONG, TRUNK_BYE, TRUNK_CLONE = 151 };

enum trunk_bye_reason : uint8_t {
	TRUNK_BYE_NOT_ADMITTED = 1,
	TRUNK_BYE_FULL,
	TRUNK_BYE_DRAINING,
	TRUNK_BYE_IDLE,
	// The same two relays have a second trunk. This trunk closes, and the other one stays.
	TRUNK_BYE_OTHER_STAYS,
};

// ---- FRAME ----

struct trunk_frame {
	// The index of the sending thread, below TRUNK_SPACES_MAX. Each thread gives its frames
	// their own sequence numbers.
	uint8_t sequence_space;
	uint32_t index;
	uint64_t number;
};

// Parses a FRAME's header. Returns false if it is invalid, or size is below TRUNK_FRAME_OVERHEAD.
[[nodiscard]] static inline bool trunk_frame_parse(
	const uint8_t *data, size_t size, struct trunk_frame *out)
{
	if (size < TRUNK_FRAME_OVERHEAD || data[0] != TRUNK_FIRST || data[1] != TRUNK_FRAME ||
		data[2] >= TRUNK_SPACES_MAX || data[3] != 0)
		return false;
	uint32_t index;
	uint64_t number;
	memcpy(&index, data + 4, sizeof(index));
	memcpy(&number, data + 8, sizeof(number));
	*out = (struct trunk_frame){data[2], __builtin_bswap32(index), __builtin_bswap64(number)};
	return true;
}

// ---- the handshake's datagrams; their parsers return 0 or -EBADMSG ----

struct trunk_versions {
	uint8_t lowest, highest; // supported protocol versions; 1 <= lowest <= highest
};

struct trunk_hello {
	struct trunk_versions versions;
	const uint8_t *cookie;  // 12 bytes that the sender makes, and that the receiver must return
	const uint8_t *session; // 8 bytes that identify this handshake
	const uint8_t *relay;   // 16-byte id of the relay that the sender wants to reach
};
[[nodiscard]] int trunk_hello_parse(const uint8_t *data, size_t size, struct trunk_hello *out);
size_t trunk_hello_build(uint8_t *out, size_t room, const struct trunk_hello *in);

struct trunk_cookie {
	struct trunk_versions versions;
	const uint8_t *cookie;  // 12 bytes, copied from HELLO
	const uint8_t *session; // the handshake's 8-byte id, copied from HELLO
	// 12 bytes: a new cookie, which the sender of HELLO must return in PART.
	const uint8_t *fresh;
};
[[nodiscard]] int trunk_cookie_parse(const uint8_t *data, size_t size, struct trunk_cookie *out);
size_t trunk_cookie_build(uint8_t *out, size_t room, const struct trunk_cookie *in);

struct trunk_part {
	uint8_t message; // which handshake message this is a fragment of, 1 to 3
	// part: the fragment's index, from 0. parts: the number of fragments.
	uint8_t part, parts;
	const uint8_t *cookie;  // 12 bytes: the cookie that the receiver has issued earlier
	const uint8_t *session; // the handshake's 8-byte id, as in HELLO
	// 12 bytes: a cookie that the sender has issued. The receiver must echo it as `cookie` when
	// it replies.
	const uint8_t *answer;
	const uint8_t *bytes;
	size_t size; // length of `bytes`, 1 to TRUNK_PART_BYTES_MAX
};
[[nodiscard]] int trunk_part_parse(const uint8_t *data, size_t size, struct trunk_part *out);
size_t trunk_part_build(uint8_t *out, size_t room, const struct trunk_part *in);

// A TRANSIT message wraps a datagram for a relay that can only be reached through other relays.
// TRANSIT is allowed only inside a FRAME.
//
// Wrapped handshake messages need no protection against IP spoofing, because each answer returns
// through the trunk that brought the request. Their cookies are therefore zeros.
struct trunk_transit {
	uint8_t hops;         // remaining hops, 1 to TRUNK_TRANSIT_HOPS; each relay subtracts one
	const uint8_t *relay; // 16-byte id of the destination relay
	// The 16-byte id of the original sender, to which the answer goes. NULL if `datagram` is a
	// FRAME, whose own header identifies the trunk.
	const uint8_t *sender;
	const uint8_t *datagram;
	size_t size;
};
[[nodiscard]] int trunk_transit_parse(const uint8_t *data, size_t size, struct trunk_transit *out);
size_t trunk_transit_build(uint8_t *out, size_t room, const struct trunk_transit *in);

// The parameters that each relay sends to the other in the trunk's handshake.
struct trunk_terms {
	uint32_t capabilities; // reserved: the sender writes 0, and the receiver ignores it
	// The id that the sender has chosen for this trunk. The other relay must put it into the
	// header of each FRAME that it sends.
	uint32_t index;
	// How many threads the other relay may use to send FRAMEs, 1 to TRUNK_SPACES_MAX. Each
	// thread has its own sequence numbers.
	uint8_t sequence_spaces;
	// A random number that changes whenever the sender's packet-forwarding daemon (the
	// dataplane) restarts.
	uint64_t instance;
	uint64_t time; // the sender's time, in ms since 1970
};
[[nodiscard]] int trunk_terms_parse(const uint8_t *data, size_t size, struct trunk_terms *out);
size_t trunk_terms_build(uint8_t *out, size_t room, const struct trunk_terms *in);

// ---- control messages inside a trunk; their parsers return 0 or -EBADMSG ----

struct trunk_ping {
	const uint8_t *transaction; // 8-byte id of this PING; the answering PONG repeats it
	uint64_t time;              // any value of the sender's choice; PONG repeats it
};
[[nodiscard]] int trunk_ping_parse(const uint8_t *data, size_t size, struct trunk_ping *out);
size_t trunk_ping_build(uint8_t *out, size_t room, const struct trunk_ping *in);

struct trunk_pong {
	const uint8_t *transaction;
	uint64_t time;
	struct net_endpoint observed; // where the PING came from
};
[[nodiscard]] int trunk_pong_parse(const uint8_t *data, size_t size, struct trunk_pong *out);
size_t trunk_pong_build(uint8_t *out, size_t room, const struct trunk_pong *in);

struct trunk_bye {
	const uint8_t *transaction;
	enum trunk_bye_reason reason; // unknown values are allowed, but 0 is not
};
[[nodiscard]] int trunk_bye_parse(const uint8_t *data, size_t size, struct trunk_bye *out);
size_t trunk_bye_build(uint8_t *out, size_t room, const struct trunk_bye *in);

// Tells a relay that another one uses its key at another address.
struct trunk_clone {
	const uint8_t *transaction;
};
[[nodiscard]] int trunk_clone_parse(const uint8_t *data, size_t size, struct trunk_clone *out);
size_t trunk_clone_build(uint8_t *out, size_t room, const struct trunk_clone *in);
