// SPDX-License-Identifier: BSD-3-Clause
// Data indications (RFC 8656 11.3, 11.5): the STUN header and attributes before a peer's bytes.
#pragma once

#include "lib/net/address.h"
#include "lib/wire/checksum.h"
#include "lib/wire/stun.h"

#include <stdint.h>

enum {
	DATA_INDICATION_ICMP_MAX = 20 + 24 + 12,
};

// Stores a word, and adds it to a sum.
static inline uint64_t data_indication_store(uint8_t *out, uint64_t sum, uint64_t word)
{
	memcpy(out, &word, sizeof(word));
	return checksum_add(sum, word);
}

// Returns the size of what comes before the application's bytes: header, XOR-PEER-ADDRESS and the
// head of DATA.
static inline unsigned data_indication_size(unsigned peer_family)
{
	return STUN_HEADER_LENGTH + (peer_family == NET_IPV4 ? 12 : 24) + 4;
}

// Writes that for `length` bytes, whose padding the caller adds. Returns their checksum_sum.
// random: 96 of its bits become the transaction id. peer: as mappings_copy_address leaves it.
static inline __attribute__((always_inline)) uint64_t data_indication_write(uint8_t *out,
	const uint64_t random[static 2], const uint64_t peer[static 2], unsigned family,
	unsigned port, unsigned length)
{
	const bool ipv4 = family == NET_IPV4;
	const unsigned body =
		data_indication_size(family) - STUN_HEADER_LENGTH + ((length + 3) & ~3u);
	const uint64_t cookie = __builtin_bswap32(STUN_MAGIC_COOKIE);
	const uint64_t head = __builtin_bswap32(STUN_XOR_PEER_ADDRESS << 16 | (ipv4 ? 8 : 20));
	const uint64_t data = __builtin_bswap32(STUN_DATA_ATTRIBUTE << 16 | length);
	const uint32_t kind = ipv4 ? STUN_FAMILY_IPV4 : STUN_FAMILY_IPV6;
	uint64_t sum = data_indication_store(
		out, 0, __builtin_bswap32((STUN_DATA | 0x10) << 16 | body) | cookie << 32);
	sum = data_indication_store(out + 8, sum, random[0]);
	sum = data_indication_store(out + 16, sum, (uint32_t)random[1] | head << 32);
	sum = data_indication_store(out + 24, sum,
		__builtin_bswap32(kind << 16 | (port ^ STUN_MAGIC_COOKIE >> 16)) |
			(peer[0] ^ cookie) << 32);
	if (ipv4) {
		memcpy(out + 32, &data, 4);
		sum = checksum_add(sum, data);
	} else {
		sum = data_indication_store(
			out + 32, sum, (peer[0] >> 32 | peer[1] << 32) ^ random[0]);
		sum = data_indication_store(
			out + 40, sum, (uint32_t)(peer[1] >> 32 ^ random[1]) | data << 32);
	}
	return (sum >> 32) + (uint32_t)sum;
}

// A whole Data indication with an ICMP attribute (18.13). Returns its length.
unsigned data_indication_icmp(uint8_t out[static DATA_INDICATION_ICMP_MAX],
	const uint8_t transaction[static 12], const struct net_endpoint *peer, uint8_t type,
	uint8_t code, uint32_t error_data);
