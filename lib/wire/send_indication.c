// SPDX-License-Identifier: BSD-3-Clause
// See send_indication.h.
#include "lib/wire/send_indication.h"

bool send_indication_parse(const uint8_t *message, unsigned size, struct send_indication *out)
{
	struct stun_message m;
	struct stun_attribute attribute, data;
	struct net_endpoint peer;
	uint16_t unknown;
	// An unknown attribute that has to be understood drops the message (RFC 8489 6.3.2). A
	// known one that means nothing here is ignored (14).
	if (stun_parse(message, size, &m) < 0 ||
		stun_unknown_attributes(
			&m, stun_turn_attributes, stun_turn_attribute_count, &unknown, 1) > 0)
		return false;
	if (!stun_find(&m, STUN_XOR_PEER_ADDRESS, &attribute) ||
		stun_read_xor_address(&m, &attribute, &peer) < 0 || peer.port == 0 ||
		!stun_find(&m, STUN_DATA_ATTRIBUTE, &data))
		return false;
	const unsigned offset = (unsigned)(data.value - message), end = offset + data.length;
	const uint16_t after = checksum_fold(checksum_sum(message + end, size - end));
	*out = (struct send_indication){
		// An odd end swaps the bytes of what follows (RFC 1071 2(B)).
		.wrapping = checksum_fold(checksum_sum(message, offset) +
					  (end & 1 ? __builtin_bswap16(after) : after)),
		.peer_port = peer.port,
		.offset = offset,
		.length = data.length,
		.peer_family = peer.address.family,
		.dont_fragment = stun_find(&m, STUN_DONT_FRAGMENT, &attribute),
	};
	memcpy(out->peer, peer.address.bytes, sizeof(out->peer));
	return true;
}
