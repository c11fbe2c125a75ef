// SPDX-License-Identifier: BSD-3-Clause
// First stage: headers of every frame. What is whole and plain goes on; what is broken is dropped
// by reason; what is the kernel's goes there. Owner worker.
#include "dataplane/stage/kernel.h"
#include "dataplane/stage/pass.h"
#include "dataplane/stage/source.h"
#include "dataplane/api/guard_table.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/relay_ports.h"
#include "lib/wire/channel_data.h"
#include "lib/wire/headers_plain.h"
#include "lib/wire/native.h"
#include "lib/wire/stun.h"
#include "lib/wire/trunk.h"

enum { PREFETCH_AHEAD = 4, PAYLOAD_MIN = CHANNEL_DATA_HEADER_LENGTH };

static void not_forwarded(struct pass *pass, unsigned at, enum headers_verdict verdict)
{
	switch (verdict) {
	case HEADERS_NOT_IP:
	case HEADERS_NOT_UDP:
		kernel_or_drop(pass, at, DROP_not_ours);
		return;
	case HEADERS_FRAGMENT:
		kernel_or_drop(pass, at, DROP_fragment);
		return;
	case HEADERS_OPTIONS:
		kernel_or_drop(pass, at, DROP_ip_options);
		return;
	case HEADERS_TRUNCATED:
		pass_drop(pass, at, DROP_truncated);
		return;
	case HEADERS_BAD_CHECKSUM:
		pass_drop(pass, at, DROP_bad_checksum);
		return;
	default:
		pass_drop(pass, at, DROP_bad_length);
	}
}

// What packets are told apart by, read once a burst: the numbers that a key may have between a
// source port and an own address. Of a peer's packet that is the relayed port, of a client's the
// channel.
struct known {
	const struct node_addresses *addresses;
	const struct mappings *mappings;
	const struct guard_table *blocked;
	size_t port;
	unsigned first[PASS_FLOWS], span[PASS_FLOWS];
	unsigned native; // bit i: listen address i serves the native protocol
};

// Returns the block rules that apply, or NULL. A handed packet has passed them at the first worker.
static const struct guard_table *rules_of(const struct pass *pass)
{
	return pass->handed ? NULL : pass->burst.worker->blocked;
}

static void know(struct known *known, const struct pass *pass)
{
	const struct worker *worker = pass->burst.worker;
	struct relay_range now, earlier;
	known->addresses = worker->addresses;
	known->mappings = worker->mappings;
	known->blocked = rules_of(pass);
	known->port = worker->addresses->port;
	known->native = worker->native != NULL && worker->native->served
				? ~(unsigned)worker->addresses->turn_only
				: 0;
	relay_ports_ranges(worker->relay_ports, &now, &earlier);
	known->first[PASS_PEER] = now.first;
	known->span[PASS_PEER] = (unsigned)(now.last - now.first);
	known->first[PASS_CHANNEL_DATA] = CHANNEL_NUMBER_FIRST;
	known->span[PASS_CHANNEL_DATA] =
		(unsigned)(worker->addresses->channel_last - CHANNEL_NUMBER_FIRST);
}

// Sorts the native protocol's control messages and other relays' frames, sent to the listen port.
// False: left to classify.
static __attribute__((noinline)) bool tell_control(struct pass *pass, unsigned at, unsigned own)
{
	const struct worker *worker = pass->burst.worker;
	const uint8_t first = *pass_plain(pass, at, NET_IPV4, &pass->burst.headers[at]);
	const bool trunk = first == TRUNK_FIRST;
	// Cells come by classify.
	if (worker->native == NULL || worker->addresses->turn_only >> own & 1 ||
		(trunk ? worker->native->trunks == NULL
		       : first != NATIVE_FIRST_CONTROL || !worker->native->served))
		return false;
	pass->own[at] = pass->server[at] = (uint8_t)own;
	pass_list_add(trunk ? &pass->trunk : &pass->native[PASS_CONTROL], at);
	return true;
}

// Sorts what has come over IPv4 to the listen port and is not TURN's data. Native data stays on the
// fast path, so its headers are not written down. False: left to classify.
static inline __attribute__((always_inline)) bool tell_native(struct pass *pass,
	const struct known *known, unsigned at, const uint8_t *payload, unsigned own)
{
	const bool native = known->native >> own & 1;
	if (native && payload[0] == NATIVE_FIRST_HANDLE)
		pass_add_native(pass, at, PASS_BY_HANDLE, payload);
	else if (native && payload[0] == NATIVE_FIRST_ADDRESS)
		pass_add_native(pass, at, PASS_BY_ADDRESS, payload);
	else
		return tell_control(pass, at, own);
	pass->own[at] = pass->server[at] = (uint8_t)own;
	return true;
}

// Tells if the general parser has to judge the sender. A peer's packet that was handed over may be
// a hairpinned one, with an own address as its source.
static inline __attribute__((always_inline)) bool is_suspect(
	const struct pass *pass, const struct known *known, const struct headers *h)
{
	if (__builtin_expect(source_bad_address(known->addresses, h->family, h->source), 0))
		return !pass->handed || h->destination_port == known->port;
	return __builtin_expect(known->blocked != NULL, 0) &&
	       guard_table_blocks(known->blocked, h->source, h->family);
}

static inline const uint8_t *datagram_end(const uint8_t *payload)
{
	return payload - HEADERS_UDP_LENGTH + headers_number(payload - 4);
}

// Hides where a number comes from. Otherwise gcc computes it once for each width that is used.
static inline size_t widen(size_t number)
{
	__asm__("" : "+r"(number));
	return number;
}

// Tells if a peer sends to a port without a channel. With mappings_port_is_bound, gcc would branch
// on the flow.
static inline bool is_unbound(const struct known *known, size_t port, size_t flow)
{
	return !((known->mappings->bound_ports[port / 64] | -flow) >> port % 64 & 1);
}

// Sorts a plain frame whose payload is at `offset`; a client's has 4 bytes or more. Nearly all go
// to a relayed port, or with a channel's number to the listen port. Both directions come mixed, so
// no branch tells them apart: it would be mispredicted for every other packet. False: left to
// classify.
static inline __attribute__((always_inline)) bool tell_plain(struct pass *pass,
	const struct known *known, unsigned at, const uint8_t *frame, size_t offset,
	unsigned family)
{
	const uint8_t *payload = frame + offset;
	struct headers h;
	headers_plain_fields(frame, offset, family, &h);
	// RFC 8200 8.1: over IPv6 there is no UDP without a checksum.
	if (h.source_port == 0 || (family == NET_IPV6 && headers_load16(payload - 2) == 0) ||
		is_suspect(pass, known, &h))
		return false;
	const unsigned own = own_address_search(known->addresses, family, h.destination);
	if (own == OWN_ADDRESS_NONE)
		return false;
	pass->plain_offset[at] = (uint8_t)offset;
	// Reading the ports again is cheaper than keeping them during the searches.
	const uint8_t *udp = payload - HEADERS_UDP_LENGTH;
	static_assert(PASS_CHANNEL_DATA == 1 && PASS_PEER == 0, "an index");
	const size_t port = widen(headers_number(udp + 2)), flow = widen(port == known->port);
	unsigned middle = (unsigned)(port ^ ((port ^ headers_number(payload)) & -flow));
	struct mappings_wanted *wanted = &pass->flow[flow];
	if (__builtin_expect(middle - known->first[flow] > known->span[flow], 0)) {
		if (flow == PASS_PEER)
			return false;
		if (middle != (STUN_SEND | 0x10))
			return family == NET_IPV4 && tell_native(pass, known, at, payload, own);
		// The attributes before and behind DATA.
		__builtin_prefetch(payload + STUN_HEADER_LENGTH + 4);
		__builtin_prefetch(datagram_end(payload) - STUN_FINGERPRINT_LENGTH - 4);
		__builtin_prefetch(datagram_end(payload) - 1);
		wanted = &pass->send;
		middle = 0;
	} else if (__builtin_expect(is_unbound(known, port, flow), 0)) {
		// The longer headers and the padding of a Data indication.
		__builtin_prefetch(frame - 1);
		__builtin_prefetch(datagram_end(payload));
		wanted = &pass->unbound;
	}
	const unsigned n = wanted->count++;
	client_key_set(&wanted->key[n], h.source, family, headers_number(udp), middle, own);
	wanted->at[n] = (uint8_t)at;
	return true;
}

// tag: its size, a constant, so that each header has a fixed place.
static inline __attribute__((always_inline)) bool tell_family(struct pass *pass,
	const struct known *known, unsigned at, const uint8_t *frame, unsigned length, size_t tag)
{
	if (__builtin_expect(headers_is_plain_ipv4(frame, length, tag, PAYLOAD_MIN), 1))
		return tell_plain(pass, known, at, frame, HEADERS_PLAIN_IPV4 + tag, NET_IPV4);
	return headers_is_plain_ipv6(frame, length, tag, PAYLOAD_MIN) &&
	       tell_plain(pass, known, at, frame, HEADERS_PLAIN_IPV6 + tag, NET_IPV6);
}

// The fast parser. It drops nothing. False: the frame is left to parse_one and classify.
static inline __attribute__((always_inline)) bool tell_apart(struct pass *pass,
	const struct known *known, unsigned at, const uint8_t *frame, unsigned length)
{
	static_assert(
		PAYLOAD_MIN - HEADERS_VLAN_LENGTH >= 0, "one check of the length covers both");
	if (length < HEADERS_PLAIN_IPV4 + PAYLOAD_MIN || frame[0] & 1)
		return false;
	return __builtin_expect(headers_plain_tag(frame) == 0, 1)
		       ? tell_family(pass, known, at, frame, length, 0)
		       : tell_family(pass, known, at, frame, length, HEADERS_VLAN_LENGTH);
}

void pass_describe(struct pass *pass, const struct mappings_wanted *flow, unsigned n)
{
	unsigned at = flow->at[n];
	pass_plain(pass, at, pass_plain_family(pass, at), &pass->burst.headers[at]);
	pass->own[at] = pass->server[at] = (uint8_t)(flow->key[n].words[2] >> 32);
}

// Sorts a peer's plain datagram that is too short for the fast parser. In classify, later ones of
// its flow would overtake it.
static __attribute__((noinline, cold)) bool tell_short(struct pass *pass, unsigned at)
{
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *frame = pass_frame(pass, at);
	struct known known;
	know(&known, pass);
	return h->destination_port != known.port && !(frame[0] & 1) &&
	       tell_plain(pass, &known, at, frame, h->payload_offset, h->family);
}

// The general parser. False: the frame goes no further.
static __attribute__((noinline)) bool parse_one(struct pass *pass, unsigned at, bool early)
{
	struct burst *burst = &pass->burst;
	const uint8_t *frame = pass_frame(pass, at);
	const unsigned length = rte_pktmbuf_data_len(burst->mbufs[at]);
	enum headers_verdict verdict = HEADERS_UDP;
	// Frames longer than a buffer never fit a link of ours: MTUs are checked against the buffer
	// size at start.
	if (burst->mbufs[at]->nb_segs != 1)
		verdict = HEADERS_BAD_LENGTH;
	else if (!headers_parse_plain(frame, length, &burst->headers[at]))
		verdict = headers_parse(frame, length, &burst->headers[at]);
	else if (early && burst->headers[at].payload_length < PAYLOAD_MIN && tell_short(pass, at))
		return true;
	if (verdict != HEADERS_UDP && verdict != HEADERS_ICMP_ERROR) {
		not_forwarded(pass, at, verdict);
		return false;
	}
	if (verdict == HEADERS_UDP && rules_of(pass) != NULL &&
		blocked_datagram(burst->worker, &burst->headers[at])) {
		pass_drop(pass, at, DROP_blocked);
		return false;
	}
	burst->verdict[at] = (uint8_t)verdict;
	pass_list_add(&pass->later, at);
	return true;
}

static inline __attribute__((always_inline)) void parse_all(struct pass *pass, bool early)
{
	struct burst *burst = &pass->burst;
	struct known known;
	unsigned kept = 0;
	const size_t count = burst->count;
	know(&known, pass);
	for (size_t i = 0; i < count && i < PREFETCH_AHEAD; i++)
		rte_prefetch0(rte_pktmbuf_mtod(burst->mbufs[i], void *));
	for (size_t i = 0; i < count; i++) {
		struct rte_mbuf *mbuf = burst->mbufs[i];
		if (__builtin_expect(i + PREFETCH_AHEAD < count, 1))
			rte_prefetch0(rte_pktmbuf_mtod(burst->mbufs[i + PREFETCH_AHEAD], void *));
		burst->mbufs[kept] = mbuf;
		const bool is_sorted =
			early && mbuf->nb_segs == 1 &&
			tell_apart(pass, &known, kept, rte_pktmbuf_mtod(mbuf, const uint8_t *),
				mbuf->data_len);
		if (__builtin_expect(is_sorted, 1) || parse_one(pass, kept, early))
			kept++;
	}
	burst->count = (uint16_t)kept;
}

// Keeps the order of what stays; burst.count shrinks to it.
void stage_parse(struct pass *pass, bool early)
{
	if (early)
		parse_all(pass, true);
	else
		parse_all(pass, false);
	pass->plain[PASS_PEER] = pass->flow[PASS_PEER].count;
	pass->plain[PASS_CHANNEL_DATA] = pass->flow[PASS_CHANNEL_DATA].count;
	pass->plain_unbound = pass->unbound.count;
	pass->plain_sends = pass->send.count;
	pass->plain_handles = pass->native[PASS_BY_HANDLE].count;
	pass->plain_addresses = pass->native[PASS_BY_ADDRESS].count;
}
