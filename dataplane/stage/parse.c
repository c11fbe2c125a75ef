// SPDX-License-Identifier: BSD-3-Clause
// First stage: headers of every frame. What is whole and plain goes on; what is broken is dropped
// by reason; what is the kernel's goes there. Owner worker.
#include "dataplane/stage/kernel.h"
#include "dataplane/stage/pass.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/stage/source.h"
#include "dataplane/api/guard_table.h"
#include "dataplane/table/native_settings.h"
#include "lib/wire/channel_data.h"
#include "lib/wire/headers_plain.h"
#include "lib/wire/native.h"
#include "lib/wire/send_indication.h"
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

// What packets are told apart by, read once a burst.
struct known {
	uint16_t port, alternate_port; // for clients, in network order
	bool checksums_whole;
	uint64_t origin; // for struct flow_key
	const struct guard_table *blocked;
	unsigned native; // bit i: listen address i serves the native protocol
};

// Returns the block rules that apply, or NULL. A handed packet has passed them at the first worker.
static const struct guard_table *rules_of(const struct pass *pass)
{
	return pass->handed ? NULL : pass->burst.worker->blocked;
}

static inline struct known know(const struct pass *pass)
{
	const struct worker *worker = pass->burst.worker;
	const struct node_addresses *addresses = worker->addresses;
	return (struct known){
		.blocked = rules_of(pass),
		.native = worker->native != NULL && worker->native->served
				  ? ~(unsigned)addresses->turn_only
				  : 0,
		.port = datagram_be16(addresses->port),
		.alternate_port = datagram_be16(
			own_has_alternate(addresses) ? addresses->alternate_port : addresses->port),
		.checksums_whole = pass->checksums_whole,
		.origin = (uint64_t)server_way(pass->way) << FLOW_KEY_WAY_SHIFT |
			  (uint64_t)pass->from_host << FLOW_KEY_FROM_HOST_SHIFT |
			  (uint64_t)pass->handed << FLOW_KEY_HANDED_SHIFT |
			  1ull << FLOW_KEY_USED_SHIFT,
	};
}

// ---- the native protocol ----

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

// Sorts a plain frame of IPv4 to a client's port that is not TURN's data. Native data stays on the
// fast path, so its headers are not written down. False: left to classify.
static inline __attribute__((always_inline)) bool tell_native(struct pass *pass,
	const struct known *known, unsigned at, const uint8_t *frame, size_t offset)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	const uint8_t *payload = frame + offset;
	struct headers h;
	headers_plain_fields(frame, offset, NET_IPV4, &h);
	if (__builtin_expect(payload[0] < NATIVE_FIRST_CONTROL || pass->from_host ||
				     headers_load16(payload - 6) != known->port ||
				     h.source_port == 0 ||
				     source_bad_address(addresses, NET_IPV4, h.source),
		    0) ||
		(__builtin_expect(known->blocked != NULL, 0) &&
			guard_table_blocks(known->blocked, h.source, NET_IPV4)))
		return false;
	const unsigned own = own_address_search(addresses, NET_IPV4, h.destination);
	if (own == OWN_ADDRESS_NONE)
		return false;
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

// ---- TURN's data ----

// Reads the headers for the next of pass->flows. rest, goes: what its payload adds to the key and
// to the sum. Returns false if the packet can have no entry. family: a constant.
static inline __attribute__((always_inline)) bool read_headers(const struct pass *pass,
	const struct known *known, const uint8_t *udp, unsigned family, uint64_t rest,
	uint64_t goes, struct flow_packet *restrict p)
{
	const uint16_t checksum = headers_load16(udp + 6);
	p->sum = checksum + goes;
	p->key.rest = rest | known->origin | relay_load32(udp);
	p->marks = 0;
	if (__builtin_expect(checksum == 0, 0))
		p->marks = FLOW_ABSENT;
	else if (__builtin_expect(!known->checksums_whole && relay_is_partial(udp, family), 0))
		p->marks = FLOW_PARTIAL;
	if (family == NET_IPV4) {
		const uint8_t *ip = udp - HEADERS_IPV4_LENGTH;
		const uint64_t __attribute__((vector_size(16))) ends = {headers_load64(ip + 12)};
		memcpy(p->key.source, &ends, sizeof(ends));
		p->first = headers_load64(ip) & (0xFFFF | 1ull << RELAY_DF_BIT);
		p->ttl = ip[8];
		return true;
	}
	const uint8_t *ip = udp - HEADERS_IPV6_LENGTH;
	const uint64_t own = own_address_search(pass->burst.worker->addresses, NET_IPV6, ip + 24);
	memcpy(p->key.source, ip + 8, sizeof(p->key.source));
	p->key.rest |= own << FLOW_KEY_LISTEN_SHIFT | 1ull << FLOW_KEY_IPV6_SHIFT;
	p->first = RELAY_IPV4_FIRST | (headers_number(ip) << 4 & 0xFF00);
	p->ttl = ip[7];
	if (__builtin_expect(headers_number(udp + 4) > HEADERS_UDP_LENGTH + FLOW_ALWAYS_WHOLE, 0))
		p->marks |= FLOW_LARGE_IPV6;
	// RFC 8200 8.1: over IPv6 there is no UDP without a checksum.
	return own != OWN_ADDRESS_NONE && checksum != 0;
}

// Adds a Send indication of the common form. False: left to classify.
static __attribute__((noinline)) bool tell_send(struct pass *pass, const struct known *known,
	unsigned at, uint8_t *message, unsigned family)
{
	struct flow_packets *flows = &pass->flows;
	const size_t n = flows->search.count;
	struct flow_packet *p = &flows->search.packet[n];
	const uint8_t *udp = message - HEADERS_UDP_LENGTH;
	const unsigned size = headers_number(udp + 4) - (unsigned)HEADERS_UDP_LENGTH;
	struct send_indication send;
	if (!send_indication_parse_usual(message, size, &send))
		return false;
	send.wrapping += flow_length_sum(size - send.length);
	const uint64_t rest = (uint64_t)send.peer_port << FLOW_KEY_MIDDLE_SHIFT |
			      (uint64_t)FLOW_INDICATION << FLOW_KEY_FRAMING_SHIFT |
			      (uint64_t)(send.peer_family == NET_IPV6) << FLOW_KEY_PEER_IPV6_SHIFT;
	if (!(family == NET_IPV4
			    ? read_headers(pass, known, udp, NET_IPV4, rest, send.wrapping, p)
			    : read_headers(pass, known, udp, NET_IPV6, rest, send.wrapping, p)))
		return false;
	p->key.peer = send.peer[0] + send.peer[1];
	memcpy(flows->peer[n], send.peer, sizeof(send.peer));
	p->data = message + send.offset;
	p->length = (uint16_t)send.length;
	// Without a UDP checksum, only the FINGERPRINT shows damage. The general path verifies it.
	p->marks |= send.unchecked && p->marks & FLOW_ABSENT ? FLOW_LEAVE : 0;
	p->at = (uint8_t)at;
	p->direction = API_TO_PEER;
	flows->sends |= 1ull << n;
	flows->search.count++;
	return true;
}

// Takes the padding off the last of pass->flows, which is ChannelData. False: left to classify.
static __attribute__((noinline)) bool unpad(struct pass *pass)
{
	struct flow_packet *p = &pass->flows.search.packet[pass->flows.search.count - 1];
	const unsigned length = headers_number(p->data - 2), padding = p->length - length;
	if (padding > 3) {
		pass->flows.search.count--;
		return false;
	}
	p->sum += checksum_sum4(p->data + p->length - 4) >> (32 - 8 * padding) << length % 2 * 8;
	p->sum += flow_length_sum(padding);
	p->length = (uint16_t)length;
	return true;
}

// Sorts a plain frame whose payload is at `offset`; a client's has 4 bytes or more. Nearly all go
// to a relayed port, or with a channel's number to a client's port. Both directions come mixed, so
// no branch tells them apart: it would be mispredicted for every other packet. Nothing is checked
// here that an entry of the flow cache implies. False: left to classify.
static inline __attribute__((always_inline)) bool tell_plain(struct pass *pass,
	const struct known *known, unsigned at, uint8_t *frame, size_t offset, unsigned family)
{
	static_assert(FLOW_CHANNEL == 1 && API_TO_PEER == 1, "what a client sends");
	uint8_t *payload = frame + offset;
	const uint8_t *udp = payload - HEADERS_UDP_LENGTH;
	const uint16_t port = headers_load16(udp + 2);
	const size_t client = (port == known->port) | (port == known->alternate_port);
	const uint32_t mask = -(uint32_t)client, header = relay_load32(payload) & mask;
	if (__builtin_expect((header ^ CHANNEL_NUMBER_FIRST >> 8) & 0xC0 & mask, 0)) {
		pass->plain_offset[at] = (uint8_t)offset;
		return (uint16_t)header == datagram_be16(STUN_SEND | 0x10)
			       ? tell_send(pass, known, at, payload, family)
			       : family == NET_IPV4 && tell_native(pass, known, at, frame, offset);
	}
	const size_t n = pass->flows.search.count;
	struct flow_packet *p = relay_base(&pass->flows.search.packet[n]);
	const uint32_t length = headers_number(udp + 4) - (unsigned)HEADERS_UDP_LENGTH -
				CHANNEL_DATA_HEADER_LENGTH * (uint32_t)client;
	const uint16_t padded = (uint16_t)((length & mask) ^ __builtin_bswap32(header));
	p->key.peer = 0;
	p->data = payload + CHANNEL_DATA_HEADER_LENGTH * client;
	p->length = (uint16_t)length;
	p->at = (uint8_t)at;
	p->direction = (uint8_t)client;
	pass->plain_offset[at] = (uint8_t)offset;
	if (!read_headers(pass, known, udp, family,
		    (uint64_t)(uint16_t)header << FLOW_KEY_MIDDLE_SHIFT |
			    client << FLOW_KEY_FRAMING_SHIFT,
		    header, p))
		return false;
	pass->flows.search.count = n + 1;
	return __builtin_expect(padded == 0, 1) || unpad(pass);
}

// tag: its size, a constant, so that each header has a fixed place.
static inline __attribute__((always_inline)) bool tell_family(struct pass *pass,
	const struct known *known, unsigned at, uint8_t *frame, unsigned length, size_t tag)
{
	if (__builtin_expect(headers_is_plain_ipv4(frame, length, tag, PAYLOAD_MIN), 1))
		return tell_plain(pass, known, at, frame, HEADERS_PLAIN_IPV4 + tag, NET_IPV4);
	return headers_is_plain_ipv6(frame, length, tag, PAYLOAD_MIN) &&
	       tell_plain(pass, known, at, frame, HEADERS_PLAIN_IPV6 + tag, NET_IPV6);
}

// The fast parser. It drops nothing. False: the frame is left to parse_one and classify.
static inline __attribute__((always_inline)) bool tell_apart(
	struct pass *pass, const struct known *known, unsigned at, uint8_t *frame, unsigned length)
{
	static_assert(
		PAYLOAD_MIN - HEADERS_VLAN_LENGTH >= 0, "one check of the length covers both");
	if (length < HEADERS_PLAIN_IPV4 + PAYLOAD_MIN || frame[0] & 1)
		return false;
	return __builtin_expect(headers_plain_tag(frame) == 0, 1)
		       ? tell_family(pass, known, at, frame, length, 0)
		       : tell_family(pass, known, at, frame, length, HEADERS_VLAN_LENGTH);
}

// Leaves a datagram or an ICMP error to classify. False: it is dropped.
static bool admit(struct pass *pass, unsigned at, enum headers_verdict verdict)
{
	struct burst *burst = &pass->burst;
	if (verdict == HEADERS_UDP && rules_of(pass) != NULL &&
		blocked_datagram(burst->worker, &burst->headers[at])) {
		pass_drop(pass, at, DROP_blocked);
		return false;
	}
	burst->verdict[at] = (uint8_t)verdict;
	pass_list_add(&pass->later, at);
	return true;
}

void parse_leave(struct pass *pass, unsigned at, unsigned family)
{
	if (family == NET_IPV4)
		pass_plain(pass, at, NET_IPV4, &pass->burst.headers[at]);
	else
		pass_plain(pass, at, NET_IPV6, &pass->burst.headers[at]);
	admit(pass, at, HEADERS_UDP);
}

// Sorts a peer's plain datagram that is too short for the fast parser. In classify, later ones of
// its flow would overtake it.
static __attribute__((noinline, cold)) bool tell_short(struct pass *pass, unsigned at)
{
	const struct headers *h = &pass->burst.headers[at];
	uint8_t *frame = pass_frame(pass, at);
	const struct known known = know(pass);
	return !own_port_listens(pass->burst.worker->addresses, h->destination_port) &&
	       !(frame[0] & 1) && tell_plain(pass, &known, at, frame, h->payload_offset, h->family);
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
	return admit(pass, at, verdict);
}

// by_socket: a constant. Such a packet may have come in fragments, which changes how it leaves.
static inline __attribute__((always_inline)) void parse_all(
	struct pass *pass, bool early, bool by_socket)
{
	struct burst *burst = &pass->burst;
	const struct known known = know(pass);
	unsigned kept = 0;
	const size_t count = burst->count;
	for (size_t i = 0; i < count && i < PREFETCH_AHEAD; i++)
		rte_prefetch0(rte_pktmbuf_mtod(burst->mbufs[i], void *));
	for (size_t i = 0; i < count; i++) {
		struct rte_mbuf *mbuf = burst->mbufs[i];
		if (__builtin_expect(i + PREFETCH_AHEAD < count, 1))
			rte_prefetch0(rte_pktmbuf_mtod(burst->mbufs[i + PREFETCH_AHEAD], void *));
		burst->mbufs[kept] = mbuf;
		const bool is_early =
			early && !(by_socket && fragment_came_cut(burst->worker, mbuf));
		const bool is_sorted = is_early && mbuf->nb_segs == 1 &&
				       tell_apart(pass, &known, kept,
					       rte_pktmbuf_mtod(mbuf, uint8_t *), mbuf->data_len);
		if (__builtin_expect(is_sorted, 1) || parse_one(pass, kept, is_early))
			kept++;
	}
	burst->count = (uint16_t)kept;
}

// Keeps the order of what stays; burst.count shrinks to it.
void stage_parse(struct pass *pass, bool early)
{
	if (early && (!pass->from_host || way_is_front(server_way(pass->way))))
		parse_all(pass, true, false);
	else
		parse_all(pass, early, true);
	pass->plain_handles = pass->native[PASS_BY_HANDLE].count;
	pass->plain_addresses = pass->native[PASS_BY_ADDRESS].count;
}
