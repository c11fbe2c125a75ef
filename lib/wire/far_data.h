// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the datagrams that carry data from one client to a client of another relay
// (docs/protocol/native.md). They name the recipient by a 32-byte address, which is not an IP
// address.
//
// There are two formats. Both begin with the bytes 05 02, a hop count (1 byte) and a zero byte. The
// rest is, with sizes in bytes:
//  - from the sending client to its relay: cookie (12), address (32), relay id (16), payload
//  - from relay to relay ("inner" in the names below): address (32), payload
//
// A parsed message points into the datagram. The functions keep no state, and any thread may call
// them. The parsers are inline, so that the compiler can skip fields that the caller does not use.
#pragma once

#include "lib/wire/native.h"
#include "lib/wire/trunk.h"

#include <errno.h>
#include <string.h>

enum {
	FAR_DATA_VERSION = 2,
	FAR_DATA_HEADER = 64,
	FAR_DATA_COOKIE = 4, // byte offset of the anti-spoofing cookie in a datagram from a client
	FAR_DATA_ADDRESS = 16, // byte offset of the recipient's address in a datagram from a client
	FAR_DATA_RELAY = 48,   // byte offset of the relay id in a datagram from a client
	FAR_DATA_PAYLOAD_MAX = 1112,

	FAR_DATA_INNER_HEADER = 36,
	FAR_DATA_INNER_ADDRESS = 4,
	FAR_DATA_INNER_MAX = FAR_DATA_INNER_HEADER + FAR_DATA_PAYLOAD_MAX,
};
static_assert(FAR_DATA_INNER_MAX == 1148, "what the mesh makes itself fits each path");

struct far_data {
	uint8_t hops; // remaining hops, 1 to NATIVE_HOPS_MAX; each relay subtracts one
	// 12 bytes that prove the sender's IP address. Absent between relays.
	const uint8_t *cookie;
	const uint8_t *address; // the recipient's address, 32 bytes
	const uint8_t *relay;   // 16-byte id of the recipient's relay; absent between relays
	const uint8_t *payload;
	size_t payload_size;
};

static inline bool far_data_first_bytes(const uint8_t *data)
{
	return data[0] == NATIVE_FIRST_ADDRESS && data[1] == FAR_DATA_VERSION && data[3] == 0;
}

static inline bool far_data_hops_allowed(unsigned hops)
{
	return hops >= 1 && hops <= NATIVE_HOPS_MAX;
}

// Parses the form that a client sends. Returns 0 or -EBADMSG.
[[nodiscard]] static inline int far_data_parse(
	const uint8_t *data, size_t size, struct far_data *out)
{
	if (size < FAR_DATA_HEADER || size > FAR_DATA_HEADER + FAR_DATA_PAYLOAD_MAX ||
		!far_data_first_bytes(data) || !far_data_hops_allowed(data[2]))
		return -EBADMSG;
	*out = (struct far_data){
		.hops = data[2],
		.cookie = data + FAR_DATA_COOKIE,
		.address = data + FAR_DATA_ADDRESS,
		.relay = data + FAR_DATA_RELAY,
		.payload = data + FAR_DATA_HEADER,
		.payload_size = size - FAR_DATA_HEADER,
	};
	return 0;
}

// Builds the form that a client sends. Returns the size, or 0 if it does not fit into `room` or a
// field is invalid.
size_t far_data_build(uint8_t *out, size_t room, const struct far_data *in);

// Parses the relay-to-relay format. Relays encrypt the traffic between them, so decrypt the
// datagram first. Returns 0 or -EBADMSG.
[[nodiscard]] static inline int far_data_inner_parse(
	const uint8_t *data, size_t size, struct far_data *out)
{
	if (size < FAR_DATA_INNER_HEADER || size > FAR_DATA_INNER_MAX ||
		!far_data_first_bytes(data) || !far_data_hops_allowed(data[2]))
		return -EBADMSG;
	*out = (struct far_data){
		.hops = data[2],
		.address = data + FAR_DATA_INNER_ADDRESS,
		.payload = data + FAR_DATA_INNER_HEADER,
		.payload_size = size - FAR_DATA_INNER_HEADER,
	};
	return 0;
}

size_t far_data_inner_build(uint8_t *out, size_t room, const struct far_data *in);
