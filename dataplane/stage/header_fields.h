// SPDX-License-Identifier: BSD-3-Clause
// TTL, DSCP, ECN, DF and flow label of a relayed datagram: the preferred behaviours of RFC 8656
// sections 13 (translation) and 14 (UDP to UDP), which for translation are those of RFC 7915.
#pragma once

#include "dataplane/stage/datagram.h"

enum {
	// RFC 7915 5.1: a packet up to this long may be cut behind the translator, whatever the
	// IPv6 sender thinks of its path.
	HEADER_FIELDS_IPV4_CUTTABLE = 1260,
	HEADER_FIELDS_IPV6_LEAST_MTU = 1280,
};

// Fills ttl, tos and dont_fragment of a packet whose family is set. received: the datagram that
// carried the data; payload_length: UDP payload that goes out.
// - TTL, hop limit: one less (the caller has made sure that something is left).
// - DSCP and ECN: as they came. The relay does not mark congestion; it drops at a full ring.
// - DF: IPv4 to IPv4 as it came. From IPv6, which is never cut on the way, set, except for what
//   fits IPv6's minimum MTU as it came or as it goes: its sender would not make it smaller. To IPv6
//   there is no such bit.
static inline void header_fields_set(
	struct datagram *out, const struct headers *received, unsigned payload_length)
{
	out->ttl = (uint8_t)(received->ttl - 1);
	out->tos = received->tos;
	if (received->family == NET_IPV4)
		out->dont_fragment = received->dont_fragment;
	else
		out->dont_fragment =
			payload_length + HEADERS_UDP_LENGTH + HEADERS_IPV4_LENGTH >
				HEADER_FIELDS_IPV4_CUTTABLE &&
			received->l4_length + HEADERS_IPV6_LENGTH > HEADER_FIELDS_IPV6_LEAST_MTU;
}

// Tells if a packet of TURN is to leave in fragments that fit each IPv6 path, because its IPv4
// sender has no DF and so heeds no "too big" (RFC 7915 section 4). Native endpoints find out by
// themselves what fits, so their packets stay whole.
static inline bool header_fields_cut(
	unsigned family, const struct headers *received, unsigned payload_length)
{
	return family == NET_IPV6 && received->family == NET_IPV4 && !received->dont_fragment &&
	       payload_length + HEADERS_UDP_LENGTH + HEADERS_IPV6_LENGTH >
		       HEADER_FIELDS_IPV6_LEAST_MTU;
}

// Does what header_fields_set does, and fills cut, for a packet of TURN.
static inline void header_fields_translate(
	struct datagram *out, const struct headers *received, unsigned payload_length)
{
	header_fields_set(out, received, payload_length);
	out->cut = header_fields_cut(out->family, received, payload_length);
}
