// SPDX-License-Identifier: BSD-3-Clause
// The plain frames of a burst that may be TURN's data, as the parser prepares them for the flow
// cache. Owner worker.
#pragma once

#include "dataplane/stage/header_fields.h"
#include "dataplane/table/flow_cache.h"
#include "lib/wire/headers_plain.h"

// In flow_packet.marks. Most packets have none.
enum {
	FLOW_JUDGE = 1,       // its receiver is near a bandwidth limit
	FLOW_LEAVE = 2,       // it must take the general path
	FLOW_PARTIAL = 4,     // its UDP checksum covers only the pseudo-header
	FLOW_ABSENT = 8,      // it has none
	FLOW_LARGE_IPV6 = 16, // it came by IPv6, with more than FLOW_ALWAYS_WHOLE bytes
};

// Up to so many application bytes, no rule of header_fields.h sets DF or fragments a packet. A Data
// indication adds up to 51 bytes.
enum {
	FLOW_ALWAYS_WHOLE =
		HEADER_FIELDS_IPV6_LEAST_MTU - HEADERS_IPV6_LENGTH - HEADERS_UDP_LENGTH - 51
};

// Returns what so many more bytes of payload add to a UDP checksum, in which the length stands
// twice. Modulo 65535, a shift by 8 bits swaps the bytes (RFC 1071 2(B)).
static inline uint64_t flow_length_sum(unsigned bytes)
{
	return 2 * (uint64_t)bytes << 8;
}

struct flow_packets {
	struct flow_search search;
	uint64_t sends;              // a bit for each Send indication
	uint64_t peer[BURST_MAX][2]; // of those
	uint64_t completed;          // checksums that were computed, and are not counted yet
	// The packets that were left to the general path: a bit and the place for each position in
	// the burst.
	uint64_t left;
	uint8_t place[BURST_MAX];
};
