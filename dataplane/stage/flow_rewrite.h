// SPDX-License-Identifier: BSD-3-Clause
// Rewrites one packet as its entry in the flow cache says. The functions check what differs from
// packet to packet: next hop, MTU and hop limit. Only flow_relay.c includes this file, and has
// checked the rest. Owner worker.
#pragma once

#include "dataplane/stage/data_indication.h"
#include "dataplane/stage/relay_usual.h"
#include "lib/wire/channel_data.h"

#include <netinet/in.h>

static inline unsigned key_family(uint64_t rest)
{
	return rest >> FLOW_KEY_IPV6_SHIFT & 1 ? NET_IPV6 : NET_IPV4;
}

static inline unsigned out_family(const struct flow_entry *flow)
{
	return flow->owner & FLOW_IPV6 ? NET_IPV6 : NET_IPV4;
}

// family: the flow's, a constant.
static inline __attribute__((always_inline)) bool read_hop(
	struct pass *pass, const struct flow_entry *flow, unsigned family, struct relay_hop *hop)
{
	const uint8_t *destination = (const uint8_t *)&flow->out + (family == NET_IPV4 ? 4 : 0);
	return relay_usual_hop(pass, family, destination, flow->hop, flow->hop_epoch, hop);
}

static inline __attribute__((always_inline)) void write_ipv4(uint8_t *ip, struct mappings *m,
	const struct flow_entry *flow, uint64_t first, uint32_t ttl, size_t length)
{
	first |= (uint64_t)datagram_be16((uint32_t)length) << 16 | (uint64_t)relay_identification(m)
									   << 32;
	const uint32_t second = ttl | IPPROTO_UDP << 8;
	const uint32_t sum = checksum_fold(checksum_add(first, second + flow->out.ipv4.sum));
	relay_store64(ip, first);
	relay_store32(ip + 8, second | ~sum << 16);
	relay_store64(ip + 12, flow->out.ipv4.addresses);
}

static inline __attribute__((always_inline)) void write_ipv6(uint8_t *ip,
	const struct worker *worker, const struct flow_entry *flow, uint64_t first, uint32_t ttl,
	size_t length)
{
	const uint32_t ports = __builtin_bswap32(flow->ports);
	const struct relay_usual u = {
		.source = worker->addresses->listen[flow->owner >> FLOW_LISTEN_SHIFT & 15].bytes,
		.destination = (const uint8_t *)flow->out.ipv6,
		.source_port = ports >> 16,
		.destination_port = ports & 0xFFFF,
	};
	const struct relay_received received = {
		.traffic_class = __builtin_bswap32((uint32_t)(first & 0xFF00) << 12),
		.ttl = ttl + 1};
	relay_usual_ipv6(ip, worker->mappings, &u, &received, (unsigned)length);
}

// Writes the headers before a UDP payload of `size` bytes, and queues the frame. Returns false if
// the packet is unchanged.
// - first: as in struct flow_packet.
// - header: of ChannelData, or 0.
// - family: the flow's, a constant.
static inline __attribute__((always_inline)) bool wrap(struct pass *pass,
	const struct flow_packet *p, const struct flow_entry *flow, uint8_t *payload, size_t size,
	const uint64_t *first, uint32_t header, unsigned family)
{
	struct relay_hop hop;
	if (!read_hop(pass, flow, family, &hop))
		return false;
	struct rte_mbuf *mbuf = pass->burst.mbufs[p->at];
	const size_t ip_size = family == NET_IPV4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH;
	const size_t length = ip_size + HEADERS_UDP_LENGTH + size;
	uint8_t *udp = payload - HEADERS_UDP_LENGTH, *ip = udp - ip_size;
	uint8_t *frame = ip - hop.ethernet;
	const int ttl = p->ttl - 1 - (int)flow_is_pair(flow);
	if (__builtin_expect(length > hop.mtu || ttl <= 0 || frame < (uint8_t *)mbuf->buf_addr, 0))
		return false;
	// The order of these stores frees registers early.
	pass->out[pass->out_count++] = mbuf;
	mbuf->data_off = (uint16_t)(frame - (uint8_t *)mbuf->buf_addr);
	mbuf->data_len = (uint16_t)(hop.ethernet + length);
	mbuf->pkt_len = (uint32_t)(hop.ethernet + length);
	mbuf->ol_flags = 0;
	mbuf->packet_type = 0;
	// Only a tagged header needs all these bytes. The type and the IP header overwrite the
	// rest.
	memcpy(frame, &hop.header, sizeof(hop.header));
	relay_store16(ip - 2, family == NET_IPV4 ? 0x0008 : 0xDD86);
	// Without a channel, the UDP header overwrites it.
	relay_store32(p->data - CHANNEL_DATA_HEADER_LENGTH, header);
	// RFC 1624, as relay_checksum_update has it.
	relay_store16(udp + 6, checksum_fold(p->sum + flow->delta + ~header));
	relay_store32(udp, flow->ports);
	relay_store16(udp + 4, datagram_be16((uint32_t)(HEADERS_UDP_LENGTH + size)));
	if (family == NET_IPV4)
		write_ipv4(ip, pass->burst.worker->mappings, flow, *first, (uint32_t)ttl, length);
	else
		write_ipv6(ip, pass->burst.worker, flow, *first, (uint32_t)ttl, length);
	return true;
}

// Sends the application's bytes alone, or as ChannelData. Returns the UDP payload, or NULL if the
// packet is unchanged.
static inline __attribute__((always_inline)) uint8_t *rewrite_plain(struct pass *pass,
	const struct flow_packet *p, const struct flow_entry *flow, const uint64_t *first,
	unsigned family)
{
	static_assert(FLOW_BARE == 0 && FLOW_CHANNEL == 1, "a factor");
	const size_t channel = flow->owner >> FLOW_FRAMING_SHIFT;
	const uint32_t header =
		(flow->middle | (uint32_t)datagram_be16(p->length) << 16) & -(uint32_t)channel;
	const size_t before = CHANNEL_DATA_HEADER_LENGTH * channel;
	uint8_t *payload = p->data - before;
	return wrap(pass, p, flow, payload, before + p->length, first, header, family) ? payload
										       : NULL;
}

// Reads who a Data indication names as its peer. Returns the family.
static inline unsigned sender_of(const struct pass *pass, const struct flow_entry *flow,
	const struct flow_pair *pair, uint64_t address[static 2])
{
	const uint8_t *bytes = (const uint8_t *)flow->source;
	unsigned family = key_family(flow->rest);
	if (flow_is_pair(flow)) {
		const struct net_address *relayed = own_address_public(
			pass->burst.worker->addresses, pair->receiver >> FLOW_LISTEN_SHIFT);
		bytes = relayed->bytes;
		family = relayed->family;
	}
	mappings_copy_address((uint8_t *)address, bytes, family);
	return family;
}

// Does what rewrite_plain does, with a Data indication.
static inline __attribute__((always_inline)) uint8_t *rewrite_indication(struct pass *pass,
	const struct flow_packet *p, const struct flow_entry *flow, const struct flow_pair *pair,
	const uint64_t *first, unsigned family)
{
	const struct rte_mbuf *mbuf = pass->burst.mbufs[p->at];
	uint64_t sender[2], random[2];
	const unsigned sender_family = sender_of(pass, flow, pair, sender);
	const unsigned before = data_indication_size(sender_family);
	const unsigned added = before + (-p->length & 3);
	uint8_t *payload = p->data - before;
	if (p->data + p->length + 4 > (uint8_t *)mbuf->buf_addr + mbuf->buf_len ||
		!wrap(pass, p, flow, payload, added + p->length, first, 0, family))
		return NULL;
	// The indication comes last, because it lies over the received headers.
	relay_unguessable(pass->burst.worker->mappings, random);
	const uint64_t sum = data_indication_write(
		payload, random, sender, sender_family, flow->middle, p->length);
	relay_store16(payload - 2, (uint16_t)relay_checksum_update(headers_load16(payload - 2), 0,
					   sum + flow_length_sum(added)));
	relay_store32(p->data + p->length, 0);
	return payload;
}

// Applies the rules for a large packet that may change its family, to each of its two legs if it is
// a pair's. Returns false if it has to be fragmented.
static __attribute__((noinline)) bool translate(const struct pass *pass,
	const struct flow_packet *p, const struct flow_entry *flow, const struct flow_pair *pair,
	uint64_t *first)
{
	const uint8_t *payload = pass_frame(pass, p->at) + pass->plain_offset[p->at];
	struct headers h = {.family = (uint8_t)key_family(flow->rest),
		.dont_fragment = p->first >> RELAY_DF_BIT & 1,
		.l4_length = headers_number(payload - 4)};
	// A front's packet has no DF to go by (relay_admit). No other way's large packet comes
	// here.
	const bool by_front = pass->way != 0;
	struct datagram out;
	if (flow_is_pair(flow)) {
		const struct net_address *listen = pass->burst.worker->addresses->listen;
		out.family = listen[pair->receiver >> FLOW_LISTEN_SHIFT].family;
		header_fields_set(&out, &h, p->length);
		h = (struct headers){.family = out.family,
			.dont_fragment = out.dont_fragment && !by_front,
			.l4_length = (uint16_t)(HEADERS_UDP_LENGTH + p->length)};
	}
	const enum flow_framing framing = flow->owner >> FLOW_FRAMING_SHIFT;
	out.family = (uint8_t)out_family(flow);
	header_fields_translate(&out, &h,
		framing == FLOW_INDICATION
			? data_indication_size(h.family) + ((p->length + 3u) & ~3u)
			: CHANNEL_DATA_HEADER_LENGTH * framing + p->length);
	*first = (p->first & 0xFFFF) | (out.dont_fragment && !by_front ? 1ull << RELAY_DF_BIT : 0);
	if (!out.cut || (by_front && !flow_is_pair(flow)))
		return true;
	return flow->hop >= NEXT_HOP_WAYS && way_is_front(flow->hop - (unsigned)NEXT_HOP_WAYS);
}

// Gives a finished frame its UDP checksum, if that cannot come from the received one.
static __attribute__((noinline)) void complete(
	struct pass *pass, const struct flow_packet *p, uint8_t *udp, unsigned family)
{
	const unsigned length = headers_number(udp + 4);
	const uint8_t *destination = udp - datagram_address_length(family);
	relay_store16(udp + 6, 0);
	if (p->marks & FLOW_ABSENT && family == NET_IPV4)
		return;
	const uint16_t checksum = (uint16_t)~checksum_fold(
		datagram_pseudo_sum(destination - datagram_address_length(family), destination,
			family, length) +
		checksum_sum(udp, length));
	relay_store16(udp + 6, checksum ? checksum : 0xFFFF); // RFC 768
	pass->flows.completed += p->marks / FLOW_PARTIAL & 1;
}

// Rewrites any packet. noinline: the commonest kinds keep the loop's registers.
static __attribute__((noinline)) bool rewrite(struct pass *pass, const struct flow_packet *p,
	const struct flow_entry *flow, const struct flow_pair *pair)
{
	const bool ipv6 = flow->owner & FLOW_IPV6;
	uint64_t first = p->first;
	uint8_t *payload;
	if ((p->marks & FLOW_LARGE_IPV6 || (p->length > FLOW_ALWAYS_WHOLE && ipv6)) &&
		!translate(pass, p, flow, pair, &first))
		return false;
	if (flow->owner >> FLOW_FRAMING_SHIFT == FLOW_INDICATION)
		payload = ipv6 ? rewrite_indication(pass, p, flow, pair, &first, NET_IPV6)
			       : rewrite_indication(pass, p, flow, pair, &first, NET_IPV4);
	else
		payload = ipv6 ? rewrite_plain(pass, p, flow, &first, NET_IPV6)
			       : rewrite_plain(pass, p, flow, &first, NET_IPV4);
	if (payload != NULL && p->marks & (FLOW_PARTIAL | FLOW_ABSENT))
		complete(pass, p, payload - HEADERS_UDP_LENGTH, out_family(flow));
	return payload != NULL;
}

// Does the same by an entry of the cache, and inlines the commonest kinds.
static inline __attribute__((always_inline)) bool rewrite_fast(
	struct pass *pass, const struct flow_packet *p, const struct flow_entry *flow)
{
	const uint32_t indication = (uint32_t)FLOW_INDICATION << FLOW_FRAMING_SHIFT;
	const uint32_t unusual = (flow->owner & (indication | FLOW_IPV6)) | p->marks;
	if (__builtin_expect(unusual == 0, 1))
		return rewrite_plain(pass, p, flow, &p->first, NET_IPV4) != NULL;
	if (unusual == FLOW_IPV6 && p->length <= FLOW_ALWAYS_WHOLE)
		return rewrite_plain(pass, p, flow, &p->first, NET_IPV6) != NULL;
	return rewrite(pass, p, flow, flow_pair_of(&pass->burst.worker->mappings->flows, flow));
}
