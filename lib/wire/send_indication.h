// SPDX-License-Identifier: BSD-3-Clause
// Parses TURN Send indications (RFC 8656 11.2). Clients send XOR-PEER-ADDRESS and DATA in either
// order, and perhaps FINGERPRINT. Inline functions parse that common form, and stun_parse handles
// all other forms. Any thread.
#pragma once

#include "lib/wire/checksum.h"
#include "lib/wire/stun.h"

#include <arpa/inet.h>

enum { SEND_INDICATION_PEER_IPV4 = 12 }; // bytes of XOR-PEER-ADDRESS with an IPv4 address

struct send_indication {
	uint64_t peer[2]; // the peer's address in network order; IPv4 is padded with zeros
	// The ones' complement sum of the STUN bytes before and after the payload. The caller uses
	// it to update the UDP checksum incrementally when it strips those bytes.
	uint64_t wrapping;
	unsigned peer_port;
	unsigned offset, length; // position and size of the payload of DATA in the message
	uint8_t peer_family;
	bool dont_fragment;
	bool unchecked; // the message ends in a FINGERPRINT that the caller has to verify
};

// Parses a Send indication of any form. Returns false if the message must be dropped.
[[nodiscard]] bool send_indication_parse(
	const uint8_t *message, unsigned size, struct send_indication *out);

static inline uint32_t send_indication_word(const uint8_t *p)
{
	return (uint32_t)checksum_sum4(p);
}

// Parses the XOR-PEER-ADDRESS attribute at p. At least 12 bytes at p must be readable. Returns the
// attribute's size, or 0 if p holds no valid XOR-PEER-ADDRESS.
static inline __attribute__((always_inline)) unsigned send_indication_peer(
	const uint8_t *message, const uint8_t *p, unsigned left, struct send_indication *out)
{
	const uint32_t head = send_indication_word(p), port = send_indication_word(p + 4);
	out->peer_port = (ntohl(port) ^ STUN_MAGIC_COOKIE >> 16) & 0xFFFF;
	if (head == htonl(STUN_XOR_PEER_ADDRESS << 16 | 8) && p[5] == STUN_FAMILY_IPV4) {
		// Writes out->peer with one 16-byte store, so that the CPU can forward it to the
		// caller's 16-byte load.
		const uint32_t __attribute__((vector_size(16)))
		address = {send_indication_word(p + 8) ^ htonl(STUN_MAGIC_COOKIE)};
		memcpy(out->peer, &address, 16);
		out->peer_family = NET_IPV4;
		out->wrapping = checksum_sum4(p + 8) + head + port;
		return SEND_INDICATION_PEER_IPV4;
	}
	if (head != htonl(STUN_XOR_PEER_ADDRESS << 16 | 20) || p[5] != STUN_FAMILY_IPV6 ||
		left < 24)
		return 0;
	uint64_t mask[2], masked[2];
	memcpy(mask, message + 4, 16);
	memcpy(masked, p + 8, 16);
	out->peer[0] = masked[0] ^ mask[0];
	out->peer[1] = masked[1] ^ mask[1];
	out->peer_family = NET_IPV6;
	out->wrapping = checksum_sum16(p + 8) + head + port;
	return 24;
}

// Parses a Send indication from its DATA attribute to its end. `peer` is the size of the
// XOR-PEER-ADDRESS attribute before DATA, or 0 if DATA comes first. Returns false if the message
// is not of the common form.
static inline __attribute__((always_inline)) bool send_indication_data(
	const uint8_t *restrict message, unsigned size, unsigned peer,
	struct send_indication *restrict out)
{
	static const uint32_t paddings[4] = {0, 0xFFFFFF00, 0xFFFF0000, 0xFF000000};
	const uint32_t data = send_indication_word(message + STUN_HEADER_LENGTH + peer);
	const unsigned length = ntohl(data) ^ STUN_DATA_ATTRIBUTE << 16;
	const unsigned offset = STUN_HEADER_LENGTH + peer + 4;
	unsigned end = (offset + length + 3) & ~3u;
	if (length > UINT16_MAX || end > size)
		return false;
	uint64_t sum = checksum_sum4(message) + htonl(STUN_MAGIC_COOKIE) +
		       checksum_sum4(message + 8) + checksum_sum4(message + 12) +
		       checksum_sum4(message + 16) + data +
		       (checksum_sum4(message + end - 4) & paddings[length % 4]);
	if (__builtin_expect(peer == 0, 0)) {
		if (size - end < SEND_INDICATION_PEER_IPV4)
			return false;
		peer = send_indication_peer(message, message + end, size - end, out);
		if (peer == 0)
			return false;
		end += peer;
	}
	out->unchecked = end != size;
	if (end != size) {
		if (size - end != STUN_FINGERPRINT_LENGTH ||
			send_indication_word(message + end) !=
				htonl((uint32_t)STUN_FINGERPRINT << 16 | 4))
			return false;
		sum += checksum_sum4(message + end) + checksum_sum4(message + end + 4);
	}
	out->wrapping += sum;
	out->offset = offset;
	out->length = length;
	out->dont_fragment = false;
	return out->peer_port != 0;
}

// Parses the common form: XOR-PEER-ADDRESS, DATA and perhaps FINGERPRINT. Returns false for any
// other form, which may still be valid.
static inline __attribute__((always_inline)) bool send_indication_parse_usual(
	const uint8_t *restrict message, unsigned size, struct send_indication *restrict out)
{
	enum { TYPE = STUN_SEND | 0x0010 };
	const uint32_t first = htonl(TYPE << 16 | (size - STUN_HEADER_LENGTH));
	if (size < STUN_HEADER_LENGTH + SEND_INDICATION_PEER_IPV4 + 4 ||
		send_indication_word(message) != first ||
		send_indication_word(message + 4) != htonl(STUN_MAGIC_COOKIE))
		return false;
	unsigned peer = send_indication_peer(
		message, message + STUN_HEADER_LENGTH, size - STUN_HEADER_LENGTH - 4, out);
	if (__builtin_expect(peer == SEND_INDICATION_PEER_IPV4, 1))
		return send_indication_data(message, size, SEND_INDICATION_PEER_IPV4, out);
	return send_indication_data(message, size, peer, out);
}

// Returns the CRC-32 that is stored in the FINGERPRINT attribute at the message's end. If
// send_indication.unchecked is set, the caller must compare it with the CRC-32 of the bytes before
// that attribute.
static inline uint32_t send_indication_crc(const uint8_t *message, unsigned size)
{
	return ntohl(send_indication_word(message + size - 4)) ^ STUN_FINGERPRINT_XOR;
}
