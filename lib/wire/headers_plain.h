// SPDX-License-Identifier: BSD-3-Clause
// headers_parse for plain frames, which nearly all are: one 802.1Q tag at most, IPv4 without
// options or IPv6 without extension headers, and one whole UDP datagram. The offset of the payload
// tells where each header of such a frame is. Any thread.
#pragma once

#include "lib/wire/checksum.h"
#include "lib/wire/headers.h"

#include <string.h>

// Offsets of the payload without a tag.
enum {
	HEADERS_PLAIN_IPV4 = HEADERS_ETHERNET_LENGTH + HEADERS_IPV4_LENGTH + HEADERS_UDP_LENGTH,
	HEADERS_PLAIN_IPV6 = HEADERS_ETHERNET_LENGTH + HEADERS_IPV6_LENGTH + HEADERS_UDP_LENGTH,
};

static inline uint64_t headers_load64(const uint8_t *p)
{
	uint64_t value;
	memcpy(&value, p, 8);
	return value;
}

static inline uint16_t headers_load16(const uint8_t *p)
{
	uint16_t value;
	memcpy(&value, p, 2);
	return value;
}

// Reads 16 bits in network order.
static inline uint16_t headers_number(const uint8_t *p)
{
	return __builtin_bswap16(headers_load16(p));
}

// Reads a plain frame, whose payload is at `offset`. The compiler loads only what the caller uses.
static inline __attribute__((always_inline)) void headers_plain_fields(
	const uint8_t *frame, size_t offset, unsigned family, struct headers *out)
{
	const bool is_ipv4 = family == NET_IPV4;
	const uint8_t *udp = frame + offset - HEADERS_UDP_LENGTH;
	const uint8_t *ip = udp - (is_ipv4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	const uint32_t first = __builtin_bswap32((uint32_t)checksum_sum4(ip));
	out->family = (uint8_t)family;
	out->vlan_count = ip != frame + HEADERS_ETHERNET_LENGTH;
	out->vlan = out->vlan_count ? headers_number(frame + HEADERS_ETHERNET_LENGTH) & 0x0FFF : 0;
	out->l3_offset = (uint16_t)(ip - frame);
	out->l4_offset = (uint16_t)(udp - frame);
	out->payload_offset = (uint16_t)offset;
	out->l4_length = headers_number(udp + 4);
	out->payload_length = (uint16_t)(out->l4_length - HEADERS_UDP_LENGTH);
	out->source_port = headers_number(udp);
	out->destination_port = headers_number(udp + 2);
	out->ttl = ip[is_ipv4 ? 8 : 7];
	out->tos = is_ipv4 ? ip[1] : (uint8_t)(first >> 20);
	out->dont_fragment = is_ipv4 && ip[6] & 0x40;
	out->reserved = 0;
	out->flow_label = is_ipv4 ? 0 : first & 0xFFFFF;
	out->source = ip + (is_ipv4 ? 12 : 8);
	out->destination = ip + (is_ipv4 ? 16 : 24);
}

// Returns the size of the 802.1Q tag, or 0. The frame must have a whole Ethernet header.
static inline size_t headers_plain_tag(const uint8_t *frame)
{
	return headers_load16(frame + 12) == __builtin_bswap16(HEADERS_ETHERTYPE_VLAN)
		       ? HEADERS_VLAN_LENGTH
		       : 0;
}

// Tells if a frame is plain IPv4 with at least `least` bytes of payload. It must have
// HEADERS_PLAIN_IPV4 bytes beside its tag.
static inline __attribute__((always_inline)) bool headers_is_plain_ipv4(
	const uint8_t *frame, size_t length, size_t tag, unsigned least)
{
	const uint8_t *ip = frame + tag + HEADERS_ETHERNET_LENGTH;
	// Type, version and header length; fragment bits and protocol.
	if (__builtin_expect((checksum_sum4(ip - 2) & 0x00FFFFFF) != 0x00450008 ||
				     (checksum_sum4(ip + 6) & 0xFF00FF3F) != 0x11000000,
		    0))
		return false;
	const size_t datagram = headers_number(ip + HEADERS_IPV4_LENGTH + 4);
	// A header is never all zeros, so a sum that 0xFFFF divides is the right one.
	const uint64_t sum = checksum_add(
		checksum_add(headers_load64(ip), headers_load64(ip + 8)), checksum_sum4(ip + 16));
	return __builtin_expect(
		headers_number(ip + 2) == datagram + HEADERS_IPV4_LENGTH &&
			datagram >= HEADERS_UDP_LENGTH + least &&
			tag + HEADERS_ETHERNET_LENGTH + HEADERS_IPV4_LENGTH + datagram <= length &&
			sum % 0xFFFF == 0,
		1);
}

// Does the same for IPv6.
static inline __attribute__((always_inline)) bool headers_is_plain_ipv6(
	const uint8_t *frame, size_t length, size_t tag, unsigned least)
{
	const uint8_t *ip = frame + tag + HEADERS_ETHERNET_LENGTH;
	const size_t datagram = headers_number(ip + 4);
	return __builtin_expect(
		(checksum_sum4(ip - 2) & 0x00F0FFFF) == 0x0060DD86 && ip[6] == 17 &&
			datagram >= HEADERS_UDP_LENGTH + least &&
			tag + HEADERS_ETHERNET_LENGTH + HEADERS_IPV6_LENGTH + datagram <= length &&
			headers_load16(ip + HEADERS_IPV6_LENGTH + 4) == headers_load16(ip + 4),
		1);
}

// Returns true if the frame is plain. *out is then what headers_parse would have made of it.
static inline __attribute__((always_inline)) bool headers_parse_plain(
	const uint8_t *frame, size_t length, struct headers *out)
{
	if (length < HEADERS_PLAIN_IPV4)
		return false;
	const size_t tag = headers_plain_tag(frame);
	if (length < HEADERS_PLAIN_IPV4 + tag)
		return false;
	if (headers_is_plain_ipv4(frame, length, tag, 0))
		headers_plain_fields(frame, HEADERS_PLAIN_IPV4 + tag, NET_IPV4, out);
	else if (headers_is_plain_ipv6(frame, length, tag, 0))
		headers_plain_fields(frame, HEADERS_PLAIN_IPV6 + tag, NET_IPV6, out);
	else
		return false;
	return true;
}
