// SPDX-License-Identifier: BSD-3-Clause
// First stage: headers of every frame. What is whole and plain goes on; what is broken is dropped
// by reason; what is the kernel's goes there. Owner worker.
#include "dataplane/stage/kernel.h"
#include "dataplane/stage/pass.h"
#include "dataplane/stage/source.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/relay_ports.h"
#include "lib/wire/channel_data.h"
#include "lib/wire/headers_plain.h"
#include "lib/wire/native.h"
#include "lib/wire/stun.h"
#include "lib/wire/trunk.h"

enum { PREFETCH_AHEAD = 4 };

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
	const uint16_t *port_channels;
	unsigned port;
	unsigned first[PASS_FLOWS], span[PASS_FLOWS];
	unsigned native; // bit i: listen address i serves the native protocol
};

static void know(struct known *known, const struct worker *worker)
{
	struct relay_range now, earlier;
	known->addresses = worker->addresses;
	known->port_channels = worker->mappings->port_channels;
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
static __attribute__((noinline)) bool tell_control(
	struct pass *pass, unsigned at, const uint8_t *frame, unsigned own)
{
	const struct worker *worker = pass->burst.worker;
	const uint8_t first = frame[HEADERS_PLAIN_IPV4];
	const bool trunk = first == TRUNK_FIRST;
	// Cells come by classify.
	if (worker->native == NULL || worker->addresses->turn_only >> own & 1 ||
		(trunk ? worker->native->trunks == NULL
		       : first != NATIVE_FIRST_CONTROL || !worker->native->served))
		return false;
	headers_plain_fields(frame, &pass->burst.headers[at]);
	pass->own[at] = pass->server[at] = (uint8_t)own;
	pass_list_add(trunk ? &pass->trunk : &pass->native[PASS_CONTROL], at);
	return true;
}

// Sorts a Send indication, and fetches its attributes.
static __attribute__((noinline)) bool tell_send(
	struct pass *pass, unsigned at, const uint8_t *frame, unsigned own)
{
	struct headers h;
	headers_plain_fields(frame, &h);
	__builtin_prefetch(frame + RTE_CACHE_LINE_SIZE);
	__builtin_prefetch(frame + h.payload_offset + h.payload_length - 1);
	pass_add_send(pass, at, &h, own);
	return true;
}

// Sorts a datagram to a relayed port that has no channel. Fetches the lines for its longer headers
// and its padding.
static __attribute__((noinline)) bool tell_unbound(
	struct pass *pass, unsigned at, const uint8_t *frame, unsigned own)
{
	struct headers h;
	headers_plain_fields(frame, &h);
	__builtin_prefetch(frame - 1);
	__builtin_prefetch(frame + h.payload_offset + h.payload_length);
	pass_key_peer(&pass->unbound, at, &h, own);
	return true;
}

// Sorts what has come to the listen port and is no ChannelData. Native data stays on the fast path,
// so its headers are not written down. False: left to classify.
static inline __attribute__((always_inline)) bool tell_native(struct pass *pass,
	const struct known *known, unsigned at, const uint8_t *frame, unsigned own)
{
	const uint8_t *payload = frame + HEADERS_PLAIN_IPV4;
	const bool native = known->native >> own & 1;
	if (native && payload[0] == NATIVE_FIRST_HANDLE)
		pass_add_native(pass, at, PASS_BY_HANDLE, payload);
	else if (native && payload[0] == NATIVE_FIRST_ADDRESS)
		pass_add_native(pass, at, PASS_BY_ADDRESS, payload);
	else if (payload[0] == 0 && payload[1] == (STUN_SEND | 0x10))
		return tell_send(pass, at, frame, own);
	else
		return tell_control(pass, at, frame, own);
	pass->own[at] = pass->server[at] = (uint8_t)own;
	return true;
}

// What nearly all packets are, told apart while their headers are in registers: plain IPv4, to a
// relayed port, or with a channel's number to the listen port. Both directions come mixed, so which
// of the two it is is no branch: it would be guessed wrong for every other packet. False: left to
// classify.
static inline __attribute__((always_inline)) bool tell_apart(struct pass *pass,
	const struct known *known, unsigned at, const uint8_t *frame, unsigned length)
{
	// With four bytes of payload there is room for a channel's header.
	if (length < HEADERS_PLAIN_IPV4 + CHANNEL_DATA_HEADER_LENGTH ||
		!headers_is_plain_ipv4(frame, length))
		return false;
	struct headers h;
	headers_plain_fields(frame, &h);
	const uint8_t *payload = frame + HEADERS_PLAIN_IPV4;
	if (h.payload_length < CHANNEL_DATA_HEADER_LENGTH || h.source_port == 0 || (frame[0] & 1) ||
		source_bad_ipv4(known->addresses, h.source))
		return false;
	const unsigned own = own_address_find(known->addresses, NET_IPV4, h.destination);
	if (own == OWN_ADDRESS_NONE)
		return false;
	static_assert(PASS_CHANNEL_DATA == 1 && PASS_PEER == 0, "an index");
	const unsigned flow = h.destination_port == known->port;
	uint16_t number; // one load, or gcc keeps both bytes on the stack for tell_native
	memcpy(&number, payload, sizeof(number));
	const unsigned channel = __builtin_bswap16(number);
	const unsigned middle = h.destination_port ^ ((h.destination_port ^ channel) & -flow);
	if (__builtin_expect(middle - known->first[flow] > known->span[flow], 0))
		return flow == PASS_CHANNEL_DATA && tell_native(pass, known, at, frame, own);
	if (__builtin_expect((flow | known->port_channels[h.destination_port]) == 0, 0))
		return tell_unbound(pass, at, frame, own);
	struct mappings_wanted *wanted = &pass->flow[flow];
	struct client_key *key = &wanted->key[wanted->count];
	uint32_t source;
	memcpy(&source, h.source, 4);
	key->words[0] = source;
	key->words[1] = 0;
	key->words[2] = h.source_port | middle << 16 | (uint64_t)own << 32;
	wanted->at[wanted->count++] = (uint8_t)at;
	return true;
}

void pass_describe(struct pass *pass, const struct mappings_wanted *flow, unsigned n)
{
	unsigned at = flow->at[n];
	headers_plain_fields(pass_frame(pass, at), &pass->burst.headers[at]);
	pass->own[at] = pass->server[at] = (uint8_t)(flow->key[n].words[2] >> 32);
}

// Whatever else there is. False: it goes no further.
static __attribute__((noinline)) bool parse_one(
	struct pass *pass, unsigned from, unsigned to, const uint8_t *frame, unsigned length)
{
	struct burst *burst = &pass->burst;
	enum headers_verdict verdict = HEADERS_UDP;
	if (!headers_parse_plain(frame, length, &burst->headers[to]))
		verdict = headers_parse(frame, length, &burst->headers[to]);
	if (verdict != HEADERS_UDP && verdict != HEADERS_ICMP_ERROR) {
		not_forwarded(pass, from, verdict);
		return false;
	}
	burst->verdict[to] = (uint8_t)verdict;
	pass_list_add(&pass->later, to);
	return true;
}

// Keeps the order of what stays; burst.count shrinks to it.
void stage_parse(struct pass *pass, bool early)
{
	struct burst *burst = &pass->burst;
	struct known known;
	unsigned kept = 0, count = burst->count;
	know(&known, burst->worker);
	for (unsigned i = 0; i < count && i < PREFETCH_AHEAD; i++)
		rte_prefetch0(rte_pktmbuf_mtod(burst->mbufs[i], void *));
	for (unsigned i = 0; i < count; i++) {
		struct rte_mbuf *mbuf = burst->mbufs[i];
		if (i + PREFETCH_AHEAD < count)
			rte_prefetch0(rte_pktmbuf_mtod(burst->mbufs[i + PREFETCH_AHEAD], void *));
		// Frames longer than a buffer never fit a link of ours: MTUs are checked against
		// the buffer size at start.
		if (__builtin_expect(mbuf->nb_segs != 1, 0)) {
			pass_drop(pass, i, DROP_bad_length);
			continue;
		}
		const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
		unsigned length = rte_pktmbuf_data_len(mbuf);
		if (__builtin_expect(early && tell_apart(pass, &known, kept, frame, length), 1) ||
			parse_one(pass, i, kept, frame, length))
			burst->mbufs[kept++] = mbuf;
	}
	burst->count = (uint16_t)kept;
	pass->plain[PASS_PEER] = pass->flow[PASS_PEER].count;
	pass->plain[PASS_CHANNEL_DATA] = pass->flow[PASS_CHANNEL_DATA].count;
	pass->plain_unbound = pass->unbound.count;
	pass->plain_sends = pass->send.count;
	pass->plain_handles = pass->native[PASS_BY_HANDLE].count;
	pass->plain_addresses = pass->native[PASS_BY_ADDRESS].count;
}
