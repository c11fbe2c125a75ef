// SPDX-License-Identifier: BSD-3-Clause
// See flow_relay.h. Both directions come mixed, and so do pairs and other flows. No branch of the
// main loop tells them apart, because it would be mispredicted for every other packet.
#include "dataplane/stage/flow_relay.h"

#include "dataplane/stage/data_indication.h"
#include "dataplane/stage/fingerprints.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/table/cached_channels.h"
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

// ---- the rewrite ----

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
	uint64_t first, uint32_t header, unsigned family)
{
	struct relay_hop hop;
	if (!read_hop(pass, flow, family, &hop))
		return false;
	struct rte_mbuf *mbuf = pass->burst.mbufs[p->at];
	const size_t ip_size = family == NET_IPV4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH;
	const size_t length = ip_size + HEADERS_UDP_LENGTH + size;
	uint8_t *udp = payload - HEADERS_UDP_LENGTH, *ip = udp - ip_size;
	const ptrdiff_t headroom = ip - (uint8_t *)mbuf->buf_addr - hop.ethernet;
	const int ttl = p->ttl - 1 - (int)flow_is_pair(flow);
	if (__builtin_expect(length > hop.mtu || ttl <= 0 || headroom < 0, 0))
		return false;
	// Without a channel, the UDP header overwrites it.
	relay_store32(p->data - CHANNEL_DATA_HEADER_LENGTH, header);
	// RFC 1624, as relay_checksum_update has it.
	relay_store16(udp + 6, checksum_fold(p->sum + flow->delta + ~header));
	pass->out[pass->out_count++] = mbuf;
	mbuf->data_off = (uint16_t)headroom;
	mbuf->data_len = (uint16_t)(hop.ethernet + length);
	mbuf->pkt_len = (uint32_t)(hop.ethernet + length);
	mbuf->ol_flags = 0;
	mbuf->packet_type = 0;
	// Only a tagged header needs all these bytes. The type and the IP header overwrite the
	// rest.
	memcpy(ip - hop.ethernet, &hop.header, sizeof(hop.header));
	relay_store16(ip - 2, family == NET_IPV4 ? 0x0008 : 0xDD86);
	if (family == NET_IPV4)
		write_ipv4(ip, pass->burst.worker->mappings, flow, first, (uint32_t)ttl, length);
	else
		write_ipv6(ip, pass->burst.worker, flow, first, (uint32_t)ttl, length);
	relay_store32(udp, flow->ports);
	relay_store16(udp + 4, datagram_be16((uint32_t)(HEADERS_UDP_LENGTH + size)));
	return true;
}

// Sends the application's bytes alone, or as ChannelData. Returns the UDP payload, or NULL if the
// packet is unchanged.
static inline __attribute__((always_inline)) uint8_t *rewrite_plain(struct pass *pass,
	const struct flow_packet *p, const struct flow_entry *flow, uint64_t first, unsigned family)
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
	uint64_t first, unsigned family)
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
	struct datagram out;
	if (flow_is_pair(flow)) {
		const struct net_address *listen = pass->burst.worker->addresses->listen;
		out.family = listen[pair->receiver >> FLOW_LISTEN_SHIFT].family;
		header_fields_set(&out, &h, p->length);
		h = (struct headers){.family = out.family,
			.dont_fragment = out.dont_fragment,
			.l4_length = (uint16_t)(HEADERS_UDP_LENGTH + p->length)};
	}
	const enum flow_framing framing = flow->owner >> FLOW_FRAMING_SHIFT;
	out.family = (uint8_t)out_family(flow);
	header_fields_translate(&out, &h,
		framing == FLOW_INDICATION
			? data_indication_size(h.family) + ((p->length + 3u) & ~3u)
			: CHANNEL_DATA_HEADER_LENGTH * framing + p->length);
	*first = (p->first & 0xFFFF) | (out.dont_fragment ? 1ull << RELAY_DF_BIT : 0);
	return !out.cut;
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
		payload = ipv6 ? rewrite_indication(pass, p, flow, pair, first, NET_IPV6)
			       : rewrite_indication(pass, p, flow, pair, first, NET_IPV4);
	else
		payload = ipv6 ? rewrite_plain(pass, p, flow, first, NET_IPV6)
			       : rewrite_plain(pass, p, flow, first, NET_IPV4);
	if (payload != NULL && p->marks & (FLOW_PARTIAL | FLOW_ABSENT))
		complete(pass, p, payload - HEADERS_UDP_LENGTH, out_family(flow));
	return payload != NULL;
}

// Does the same by an entry of the cache, and inlines the commonest kinds.
static inline __attribute__((always_inline)) bool rewrite_fast(
	struct pass *pass, const struct flow_packet *p, const struct flow_entry *flow)
{
	const uint32_t indication = (uint32_t)FLOW_INDICATION << FLOW_FRAMING_SHIFT;
	const uint32_t unusual =
		(flow->owner & (indication | FLOW_IPV6)) | (p->marks & ~(unsigned)FLOW_FINGERPRINT);
	if (__builtin_expect(unusual == 0, 1))
		return rewrite_plain(pass, p, flow, p->first, NET_IPV4) != NULL;
	if (unusual == FLOW_IPV6 && p->length <= FLOW_ALWAYS_WHOLE)
		return rewrite_plain(pass, p, flow, p->first, NET_IPV6) != NULL;
	return rewrite(pass, p, flow, flow_pair_of(&pass->burst.worker->mappings->flows, flow));
}

// ---- one packet ----

static inline bool is_in_time(
	const struct pass *pass, const struct flow_entry *flow, unsigned generation)
{
	return flow->generation == generation && !ticks_passed(flow->deadline, pass->tick);
}

bool flow_is_usable(struct pass *pass, const struct flow_entry *flow, const struct flow_pair *pair)
{
	struct relay_hop hop;
	return is_in_time(pass, flow, pass->burst.worker->mappings->flows.generation) &&
	       (pair == NULL || flow_pair_is_current(pair)) &&
	       read_hop(pass, flow, out_family(flow), &hop);
}

static void count(struct pass *pass, enum api_direction direction, uint64_t packets, uint64_t bytes)
{
	uint64_t *events = pass->burst.worker->stats.event;
	const bool to_peer = direction == API_TO_PEER;
	const uint64_t completed = RTE_MIN(packets, pass->flows.completed);
	events[to_peer ? EVENT_relayed_to_peer_packets : EVENT_relayed_to_client_packets] +=
		packets;
	events[to_peer ? EVENT_relayed_to_peer_bytes : EVENT_relayed_to_client_bytes] += bytes;
	events[EVENT_checksum_completed] += completed;
	events[EVENT_checksum_incremental] += packets - completed;
	pass->flows.completed -= completed;
}

static inline struct meter_charge receiver_charge(const struct flow_pair *pair, unsigned bytes)
{
	return (struct meter_charge){pair->meters, pair->receiver & FLOW_SLOT_MASK, bytes};
}

bool flow_relay_one(
	struct pass *pass, unsigned n, const struct flow_entry *flow, const struct flow_pair *pair)
{
	struct worker *worker = pass->burst.worker;
	const struct flow_packet *p = &pass->flows.search.packet[n];
	if (p->ttl <= 1 + flow_is_pair(flow))
		return false;
	if (!meter_admit_one(pass, p->at, flow_slot(flow), p->direction))
		return true;
	// If the receiver's limit drops a packet, its sender has still relayed it.
	const struct meter_charge second =
		pair != NULL ? receiver_charge(pair, p->length) : (struct meter_charge){0};
	const bool is_dropped =
		pair != NULL && pass->meters != NULL &&
		!meters_are_far_below_limits(second.meters, second.slot) &&
		!meter_judge(pass, p->at, second.meters, second.slot, API_TO_CLIENT);
	if (!is_dropped && !rewrite(pass, p, flow, pair))
		return false;
	meter_charge_one(pass, flow_slot(flow), p->direction, p->length);
	count(pass, p->direction, 1, p->length);
	worker->stats.event[EVENT_hairpin] += pair != NULL;
	if (pair != NULL && !is_dropped) {
		if (pass->meters != NULL)
			meter_charge_all(pass, &second, 1, API_TO_CLIENT);
		count(pass, API_TO_CLIENT, 1, p->length);
	}
	return true;
}

// ---- a burst ----

// Leaves a packet to the general path. Later ones of its flow follow it, so that none overtakes it.
static __attribute__((noinline)) void leave(struct pass *pass, unsigned n)
{
	struct flow_packets *flows = &pass->flows;
	const struct flow_entry *flow = flows->search.line[n];
	const unsigned at = flows->search.packet[n].at;
	for (unsigned later = n + 1; flow->rest != 0 && later < flows->search.count; later++)
		if (flows->search.line[later] == flow) {
			flows->search.packet[later].marks |= FLOW_LEAVE;
			break;
		}
	flows->search.pairs &= ~(1ull << n);
	flows->left |= 1ull << at;
	flows->place[at] = (uint8_t)n;
	parse_leave(pass, at, key_family(flows->search.packet[n].key.rest));
}

// Takes a packet that is near a bandwidth limit. Returns false if it is left to the general path.
static __attribute__((noinline)) bool relay_judged(struct pass *pass, unsigned n)
{
	const struct flow_entry *flow = pass->flows.search.line[n];
	const struct flow_pair *pair =
		flow_is_pair(flow) ? flow_pair_of(&pass->burst.worker->mappings->flows, flow)
				   : NULL;
	pass->flows.search.pairs &= ~(1ull << n);
	if (flow_is_usable(pass, flow, pair) && flow_relay_one(pass, n, flow, pair))
		return true;
	leave(pass, n);
	return false;
}

// Compares the peers of the Send indications. Only a client's FINGERPRINT is worth its CRC.
static void check_sends(struct pass *pass, struct fingerprints *fingerprints)
{
	const struct flow_cache *cache = &pass->burst.worker->mappings->flows;
	struct flow_packets *flows = &pass->flows;
	for (uint64_t left = flows->sends; left != 0; left &= left - 1) {
		const unsigned n = (unsigned)__builtin_ctzll(left);
		const struct flow_entry *flow = flows->search.line[n];
		struct flow_packet *p = &flows->search.packet[n];
		const uint8_t *message = pass_frame(pass, p->at) + pass->plain_offset[p->at];
		if (!flow_has_key(flow, &flows->search.packet[n].key) ||
			!flow_names_peer(cache, flow, flows->peer[n]))
			p->marks = (uint8_t)((p->marks & ~FLOW_FINGERPRINT) | FLOW_LEAVE);
		else if (p->marks & FLOW_FINGERPRINT)
			fingerprints_add(fingerprints, message,
				headers_number(message - 4) - (unsigned)HEADERS_UDP_LENGTH);
	}
}

// The receivers' cache lines are read in a short loop, so that their misses overlap.
static inline __attribute__((always_inline)) void check_pairs(struct pass *pass, bool metered)
{
	const struct flow_cache *cache = &pass->burst.worker->mappings->flows;
	struct flow_packets *flows = &pass->flows;
	for (uint64_t left = flows->search.pairs; left != 0; left &= left - 1) {
		const unsigned n = (unsigned)__builtin_ctzll(left);
		const struct flow_pair *pair = flow_pair_of(cache, flows->search.line[n]);
		if (__builtin_expect(!flow_pair_is_current(pair), 0))
			flows->search.packet[n].marks |= FLOW_LEAVE;
		else if (metered && __builtin_expect(!meters_are_far_below_limits(pair->meters,
							     pair->receiver & FLOW_SLOT_MASK),
					    0))
			flows->search.packet[n].marks |= FLOW_JUDGE;
	}
}

// What a burst has relayed in one direction.
struct relayed {
	uint64_t sum;    // packets << 32 | bytes
	uint64_t judged; // further packets, which relay_judged has counted and charged
	struct meter_charge charges[BURST_MAX];
};

static inline __attribute__((always_inline)) void note(
	struct relayed *relayed, struct meter_charge charge, bool metered)
{
	if (metered)
		relayed->charges[relayed->sum >> 32] = charge;
	relayed->sum += 1ull << 32 | charge.bytes;
}

// Counts and charges a burst. A pair's packet counts in both directions.
static inline __attribute__((always_inline)) void settle(
	struct pass *pass, struct relayed relayed[static API_DIRECTIONS], bool metered)
{
	struct worker *worker = pass->burst.worker;
	const struct flow_packets *flows = &pass->flows;
	worker->stats.event[EVENT_hairpin] += (unsigned)__builtin_popcountll(flows->search.pairs);
	for (uint64_t left = flows->search.pairs; left != 0; left &= left - 1) {
		const unsigned n = (unsigned)__builtin_ctzll(left);
		note(&relayed[API_TO_CLIENT],
			receiver_charge(
				flow_pair_of(&worker->mappings->flows, flows->search.line[n]),
				flows->search.packet[n].length),
			metered);
	}
	for (enum api_direction d = 0; d < API_DIRECTIONS; d++) {
		if (relayed[d].sum == 0)
			continue;
		count(pass, d, relayed[d].sum >> 32, (uint32_t)relayed[d].sum);
		if (metered)
			meter_charge_all(pass, relayed[d].charges, relayed[d].sum >> 32, d);
	}
}

// metered: a constant, so that the loop without limits has no trace of them.
static inline __attribute__((always_inline)) void relay_all(
	struct pass *pass, struct relayed relayed[static API_DIRECTIONS], bool metered)
{
	const struct worker *worker = pass->burst.worker;
	const struct flow_cache *cache = &worker->mappings->flows;
	struct flow_packets *flows = &pass->flows;
	struct fingerprints fingerprints;
	fingerprints.count = fingerprints.checked = 0;
	if (flows->sends != 0)
		check_sends(pass, &fingerprints);
	check_pairs(pass, metered);
	const size_t count = flows->search.count;
	for (size_t n = 0; n < count; n++) {
		const struct flow_packet *p = &flows->search.packet[n];
		const struct flow_entry *flow = flows->search.line[n];
		const unsigned slot = flow_slot(flow);
		if (__builtin_expect(p->marks & (FLOW_FINGERPRINT | FLOW_LEAVE), 0) &&
			((p->marks & FLOW_FINGERPRINT &&
				 !fingerprints_check_next(&fingerprints, cipher_of(worker->id))) ||
				p->marks & FLOW_LEAVE))
			goto general;
		if (__builtin_expect(!flow_has_key(flow, &p->key) ||
					     !is_in_time(pass, flow, cache->generation),
			    0))
			goto general;
		if (metered) {
			__builtin_prefetch(&pass->meters->allocations[slot]);
			if (__builtin_expect(p->marks & FLOW_JUDGE || !meters_are_far_below_limits(
									      pass->meters, slot),
				    0)) {
				relayed[p->direction].judged += relay_judged(pass, (unsigned)n);
				continue;
			}
		}
		if (rewrite_fast(pass, p, flow)) {
			note(&relayed[p->direction],
				(struct meter_charge){pass->meters, slot, p->length}, metered);
			continue;
		}
	general:
		leave(pass, (unsigned)n);
	}
}

static __attribute__((noinline)) void relay_metered(
	struct pass *pass, struct relayed relayed[static API_DIRECTIONS])
{
	relay_all(pass, relayed, true);
	settle(pass, relayed, true);
}

// Offers the channels that have just been served to the XDP programs' channel cache.
static __attribute__((noinline)) void offer(const struct pass *pass)
{
	const struct mappings *m = pass->burst.worker->mappings;
	for (unsigned n = 0; n < pass->flows.search.count; n++) {
		const struct flow_packet *p = &pass->flows.search.packet[n];
		const struct flow_entry *flow = pass->flows.search.line[n];
		if (!(pass->flows.left >> p->at & 1))
			cached_channels_offer(m->cached,
				p->direction == API_TO_PEER ? CACHE_TO_PEER : CACHE_TO_CLIENT,
				&m->flows.links[flow - m->flows.flows].session, 1);
	}
}

static void count_stage(
	struct worker *worker, enum stats_stage stage, uint64_t packets, uint64_t cycles)
{
	worker->stats.stage[stage].packets += packets;
	worker->stats.stage[stage].cycles += cycles;
}

uint64_t stage_flows(struct pass *pass, uint64_t start)
{
	struct worker *worker = pass->burst.worker;
	const unsigned all = (unsigned)pass->flows.search.count;

	struct relayed relayed[API_DIRECTIONS];
	for (enum api_direction d = 0; d < API_DIRECTIONS; d++)
		relayed[d].sum = relayed[d].judged = 0;
	flow_cache_fetch(&worker->mappings->flows, &pass->flows.search);
	start = pass_count(worker, STAGE_look_up, 0, start);
	if (pass->meters != NULL) {
		relay_metered(pass, relayed);
	} else {
		relay_all(pass, relayed, false);
		settle(pass, relayed, false);
	}
	if (pass_offers_channels(pass))
		offer(pass);
	// The packets share the cycles equally. Those that were left have only been looked up.
	const uint64_t now = tsc_now(), each = (uint32_t)(now - start) / all;
	const uint64_t served = all - (unsigned)__builtin_popcountll(pass->flows.left);
	const uint64_t to_peer = (relayed[API_TO_PEER].sum >> 32) + relayed[API_TO_PEER].judged;
	count_stage(worker, STAGE_client_to_peer, to_peer, each * to_peer);
	count_stage(worker, STAGE_peer_to_client, served - to_peer, each * (served - to_peer));
	count_stage(worker, STAGE_look_up, served, now - start - each * served);
	return now;
}
