// SPDX-License-Identifier: BSD-3-Clause
// The usual way of a relayed datagram, in one piece without questions left open: next hop cached
// and up, hop limit left, fits the link, checksum whole (or absent where it may be). All of that is
// asked first; whatever is not usual is left untouched for relay_admit and relay_send, which know
// everything. The caller names the outgoing family as a constant. Owner worker.
#pragma once

#include "dataplane/stage/fragment.h"
#include "dataplane/stage/header_fields.h"
#include "dataplane/stage/relay.h"
#include "lib/wire/headers_plain.h"

struct relay_usual {
	const uint8_t *source, *destination; // 4 or 16 bytes, outside of the packet
	// Not 16 bits: gcc spills those and reloads 32, and such a load waits for the store.
	unsigned source_port, destination_port;
	unsigned hop; // cached, found at `epoch`
	uint32_t epoch;
	unsigned offset;      // of the outgoing UDP payload in the frame as received
	unsigned length;      // of it
	uint64_t goes, comes; // sums of what differs under the UDP checksum
};

// Hides that a number has only 8 or 16 bits. Otherwise gcc keeps a narrow copy on the stack.
static inline __attribute__((always_inline)) unsigned relay_wide(unsigned number)
{
	__asm__("" : "+r"(number));
	return number;
}

// Hides how an address was computed. Otherwise gcc computes it again for several of its members.
static inline __attribute__((always_inline)) void *relay_base(void *address)
{
	__asm__("" : "+r"(address));
	return address;
}

// What a packet brings along, as it was received.
struct relay_received {
	uint64_t first; // version, TOS and DF, where an IPv4 header has them in its first 8 bytes
	uint32_t traffic_class; // where an IPv6 header has it in its first 4 bytes
	uint16_t checksum;      // whole; 0: there is none
	unsigned ttl;
};

enum { RELAY_DF_BIT = 6 * 8 + 6, RELAY_IPV4_FIRST = 0x45 };

static inline void relay_store16(uint8_t *p, uint16_t value)
{
	memcpy(p, &value, 2);
}

static inline void relay_store32(uint8_t *p, uint32_t value)
{
	memcpy(p, &value, 4);
}

static inline void relay_store64(uint8_t *p, uint64_t value)
{
	memcpy(p, &value, 8);
}

static inline uint32_t relay_load32(const uint8_t *p)
{
	uint32_t value;
	memcpy(&value, p, 4);
	return value;
}

// Tells if the UDP checksum of a plain frame equals the sum of its pseudo-header, modulo 65535.
static inline __attribute__((always_inline)) bool relay_is_partial(
	const uint8_t *udp, unsigned family)
{
	uint64_t sum =
		headers_load16(udp + 4) + (datagram_be16(17) + 0xFFFFu) - headers_load16(udp + 6);
	for (size_t back = 2 * datagram_address_length(family); back > 0; back -= 8)
		sum = checksum_add(headers_load64(udp - back), sum);
	return sum % 0xFFFF == 0;
}

// Tells what a plain frame brings along if it keeps its family, a constant. False: not usual,
// because its checksum covers only the pseudo-header.
static inline __attribute__((always_inline)) bool relay_received_plain(
	const struct pass *pass, const uint8_t *payload, unsigned family, struct relay_received *r)
{
	const uint8_t *udp = payload - HEADERS_UDP_LENGTH;
	if (family == NET_IPV4) {
		const uint8_t *ip = udp - HEADERS_IPV4_LENGTH;
		r->first = headers_load64(ip) & (0xFFFF | 1ull << RELAY_DF_BIT);
		r->ttl = relay_wide(ip[8]);
	} else {
		const uint8_t *ip = udp - HEADERS_IPV6_LENGTH;
		r->traffic_class = relay_load32(ip) & __builtin_bswap32(0xFF << 20);
		r->ttl = ip[7];
	}
	r->checksum = headers_load16(udp + 6);
	return __builtin_expect(pass->checksums_whole, 1) || !relay_is_partial(udp, family);
}

// What any other frame brings along. length: of the outgoing UDP payload, family: its, a constant.
static inline __attribute__((always_inline)) bool relay_received_other(const struct pass *pass,
	unsigned at, unsigned family, unsigned length, struct relay_received *r)
{
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *frame = pass_frame(pass, at);
	struct datagram fields;
	fields.family = (uint8_t)family;
	header_fields_set(&fields, h, length);
	r->first = RELAY_IPV4_FIRST | (uint64_t)fields.tos << 8 |
		   (uint64_t)fields.dont_fragment << RELAY_DF_BIT;
	r->traffic_class = __builtin_bswap32((uint32_t)h->tos << 20);
	r->ttl = h->ttl;
	r->checksum = datagram_udp_checksum(frame, h);
	return pass->checksums_whole ||
	       datagram_checksum_kind(frame, h, &r->checksum) != DATAGRAM_PARTIAL;
}

static inline __attribute__((always_inline)) void relay_usual_ipv4(uint8_t *p,
	uint16_t identification, const struct relay_usual *u, const struct relay_received *r,
	unsigned length)
{
	const uint32_t source = relay_load32(u->source), destination = relay_load32(u->destination);
	const uint64_t first =
		r->first | (uint64_t)datagram_be16(length) << 16 | (uint64_t)identification << 32;
	const uint32_t second = r->ttl + (17u << 8) - 1; // TTL and protocol
	const uint64_t sum = checksum_add(first, (uint64_t)second + source + destination);
	relay_store64(p, first);
	relay_store16(p + 8, (uint16_t)second);
	relay_store16(p + 10, (uint16_t)~checksum_fold(sum));
	relay_store32(p + 12, source);
	relay_store32(p + 16, destination);
}

static inline __attribute__((always_inline)) void relay_usual_ipv6(uint8_t *p,
	const struct mappings *m, const struct relay_usual *u, const struct relay_received *r,
	unsigned length)
{
	relay_store16(p + 4, datagram_be16(length - HEADERS_IPV6_LENGTH));
	p[6] = 17;
	p[7] = (uint8_t)(r->ttl - 1);
	uint8_t __attribute__((vector_size(16))) source, destination;
	memcpy(&source, u->source, 16);
	memcpy(&destination, u->destination, 16);
	const uint32_t flow =
		relay_flow(m, u->source, u->destination, u->source_port, u->destination_port);
	relay_store32(p, r->traffic_class | __builtin_bswap32(6u << 28 | (flow & 0xFFFFF)));
	memcpy(p + 8, &source, 16);
	memcpy(p + 24, &destination, 16);
}

// Cuts the mbuf to the outgoing frame, and writes its UDP header. ethernet, ip: sizes of these
// headers. Returns the place of the IP header.
static inline __attribute__((always_inline)) uint8_t *relay_usual_udp(struct rte_mbuf *mbuf,
	unsigned ethernet, unsigned ip, const struct relay_usual *u, const struct relay_received *r)
{
	const unsigned headers = ip + HEADERS_UDP_LENGTH;
	const uint32_t checksum =
		r->checksum ? relay_checksum_update(r->checksum, u->goes, u->comes) : 0;
	uint8_t *p = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, u->offset) - headers;
	mbuf->data_off = (uint16_t)(mbuf->data_off + u->offset - headers - ethernet);
	mbuf->data_len = (uint16_t)(ethernet + headers + u->length);
	mbuf->pkt_len = ethernet + headers + u->length;
	mbuf->ol_flags = 0;
	mbuf->packet_type = 0;
	relay_store32(p + ip, __builtin_bswap32(u->source_port << 16 | u->destination_port));
	relay_store16(p + ip + 4, datagram_be16(HEADERS_UDP_LENGTH + u->length));
	relay_store16(p + ip + 6, (uint16_t)checksum);
	return p;
}

// A consistent copy of what a packet needs of its next hop.
struct relay_hop {
	uint8_t __attribute__((vector_size(NEXT_HOP_HEADER_MAX))) header;
	unsigned ethernet; // size of the header with its type
	unsigned mtu;
};

// Reads a cached next hop, and notes its port for the next frame of the pass. False: it is not
// usable. A stage that calls this before it reads the packet needs fewer registers.
static inline __attribute__((always_inline)) bool relay_usual_hop(struct pass *pass,
	unsigned family, const uint8_t *destination, unsigned index, uint32_t epoch,
	struct relay_hop *out)
{
	if (index == NEXT_HOP_NONE ||
		((int32_t)(epoch - pass->routes_epoch) < 0 &&
			route_changes_since(&pass->burst.worker->next_hops->changes, family,
				destination, epoch)))
		return false;
	const struct next_hop *hop = &pass->hops[index];
	const uint32_t sequence = atomic_load_explicit(&hop->sequence, memory_order_acquire);
	// Questions that all packets answer alike, each cheaper as a branch than as a number.
	if (__builtin_expect(
		    sequence & 1 || (int32_t)(epoch - hop->created) < 0 || !(hop->live & hop->up),
		    0))
		return false;
	memcpy(&out->header, hop->header, sizeof(out->header));
	out->ethernet = relay_wide(hop->header_length + 2u);
	out->mtu = relay_wide(hop->mtu);
	pass->out_port[pass->out_count] = hop->port;
	atomic_thread_fence(memory_order_acquire);
	return __builtin_expect(
		atomic_load_explicit(&hop->sequence, memory_order_relaxed) == sequence, 1);
}

// Sends a packet to the hop that relay_usual_hop has just read. False: nothing has changed.
// identification: of IPv4, in host order; NULL: the worker's next one.
static inline __attribute__((always_inline)) bool relay_usual_send(struct pass *pass, unsigned at,
	unsigned family, const struct relay_hop *hop, const struct relay_usual *u,
	const struct relay_received *r, const uint16_t *identification)
{
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	const unsigned ip = family == NET_IPV4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH;
	const unsigned headers = ip + HEADERS_UDP_LENGTH;
	if (__builtin_expect(headers + u->length > hop->mtu || r->ttl <= 1 ||
				     (family == NET_IPV6 && r->checksum == 0) ||
				     mbuf->data_off + u->offset < NEXT_HOP_HEADER_MAX + 2 + headers,
		    0))
		return false;
	pass->out[pass->out_count++] = mbuf;
	uint8_t *p = relay_usual_udp(mbuf, hop->ethernet, ip, u, r);
	// Only a tagged header needs all these bytes. The type and the IP header overwrite the
	// rest.
	memcpy(p - hop->ethernet, &hop->header, sizeof(hop->header));
	relay_store16(p - 2, family == NET_IPV4 ? 0x0008 : 0xDD86);
	const struct worker *worker = pass->burst.worker;
	if (family == NET_IPV4)
		relay_usual_ipv4(p,
			identification ? datagram_be16(*identification)
				       : relay_identification(worker->mappings),
			u, r, headers + u->length);
	else
		relay_usual_ipv6(p, worker->mappings, u, r, headers + u->length);
	return true;
}

// Takes both steps.
static inline __attribute__((always_inline)) bool relay_usual_identified(struct pass *pass,
	unsigned at, unsigned family, const struct relay_usual *u, const struct relay_received *r,
	const uint16_t *identification)
{
	struct relay_hop hop;
	return relay_usual_hop(pass, family, u->destination, u->hop, u->epoch, &hop) &&
	       relay_usual_send(pass, at, family, &hop, u, r, identification);
}

static inline __attribute__((always_inline)) bool relay_usual_write(struct pass *pass, unsigned at,
	unsigned family, const struct relay_usual *u, const struct relay_received *r)
{
	return relay_usual_identified(pass, at, family, u, r, NULL);
}

// Does the same for a plain frame that comes and leaves as IPv4.
static inline __attribute__((always_inline)) bool relay_usual_plain(
	struct pass *pass, unsigned at, const uint8_t *payload, const struct relay_usual *u)
{
	struct relay_received received;
	return relay_received_plain(pass, payload, NET_IPV4, &received) &&
	       relay_usual_write(pass, at, NET_IPV4, u, &received);
}

// The same of a packet whose headers are known.
static inline __attribute__((always_inline)) bool relay_usual(
	struct pass *pass, unsigned at, unsigned family, const struct relay_usual *u)
{
	struct relay_received received;
	return relay_received_other(pass, at, family, u->length, &received) &&
	       relay_usual_write(pass, at, family, u, &received);
}
