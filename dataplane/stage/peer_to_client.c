// SPDX-License-Identifier: BSD-3-Clause
// What a peer sends to a relayed address (RFC 8656 11.3, 12.7): ChannelData when a live channel is
// bound to exactly that peer, else a Data indication; both only under a live permission. A bound
// peer costs one look-up: the session's key holds the relayed port, so whose port it is is asked
// only where there is no session. Owner worker.
#include "dataplane/stage/data_indication.h"
#include "dataplane/stage/header_fields.h"
#include "dataplane/stage/peer_side.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/table/own_addresses.h"
#include "lib/wire/channel_data.h"
#include "lib/wire/headers_plain.h"
#include "dataplane/stage/meter.h"

// From the received checksum to the outgoing one. goes, comes: sums of what differs.
static uint32_t outgoing_checksum(struct worker *worker, const uint8_t *frame,
	const struct headers *h, unsigned family, uint64_t goes, uint64_t comes)
{
	uint16_t received;
	uint32_t instead;
	if (!relay_checksum_whole(worker, frame, h, family, &received, &instead))
		return instead;
	return relay_checksum_update(received, goes, comes);
}

static void count_relayed(const struct pass *pass, uint32_t slot, unsigned bytes)
{
	struct worker *worker = pass->burst.worker;
	meter_charge_one(pass, slot, API_TO_CLIENT, bytes);
	worker->stats.event[EVENT_relayed_to_client_packets]++;
	worker->stats.event[EVENT_relayed_to_client_bytes] += bytes;
}

// The channel's header comes, and makes the datagram longer, which is there twice. length: of the
// application's bytes.
static inline void channel_checksum_parts(
	const struct session *s, unsigned length, uint64_t *goes, uint64_t *comes)
{
	*goes = s->delta;
	*comes = 2u * datagram_be16(CHANNEL_DATA_HEADER_LENGTH) + datagram_be16(length);
}

// offset: of the application's bytes in the frame, length: how many. The channel's header comes to
// lie over the end of the UDP header, of which nothing is needed once its checksum has been read.
static inline __attribute__((always_inline)) bool by_channel_usual(struct pass *pass, unsigned at,
	const struct session *s, unsigned offset, unsigned length, unsigned family,
	const struct relay_received *as)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	const uint32_t header = datagram_be16(s->channel) | (uint32_t)datagram_be16(length) << 16;
	uint8_t *frame = pass_frame(pass, at);
	struct relay_usual u;
	u.source = addresses->listen[s->server & SERVER_INDEX_MASK].bytes;
	u.destination = s->client;
	u.source_port = own_server_port(addresses, s->server);
	u.destination_port = s->client_port;
	u.hop = s->to_client;
	u.epoch = s->hop_epoch;
	u.offset = offset - (unsigned)CHANNEL_DATA_HEADER_LENGTH;
	u.length = length + CHANNEL_DATA_HEADER_LENGTH;
	channel_checksum_parts(s, length, &u.goes, &u.comes);
	if (!relay_usual_write(pass, at, family, &u, as))
		return false;
	relay_store32(frame + u.offset, header);
	return true;
}

// The usual of the usual: a plain IPv4 packet with a live session, whose client has IPv4, too.
// Returns the application's bytes, or -1: not usual.
static inline __attribute__((always_inline)) int forward_plain(
	struct pass *pass, unsigned at, const struct session *s)
{
	const uint8_t *frame = pass_frame(pass, at), *payload = frame + HEADERS_PLAIN_IPV4;
	const unsigned length = (unsigned)(payload[-4] << 8 | payload[-3]) - HEADERS_UDP_LENGTH;
	struct relay_received as;
	return !ticks_passed(s->deadline, pass->tick) &&
			       !ticks_passed(s->permission_deadline, pass->tick) &&
			       !(s->relay & SESSION_CLIENT_IPV6) &&
			       relay_received_plain(pass, frame, &as) &&
			       by_channel_usual(
				       pass, at, s, HEADERS_PLAIN_IPV4, length, NET_IPV4, &as)
		       ? (int)length
		       : -1;
}

// family: the client's, a constant.
static inline __attribute__((always_inline)) bool forward_usual(
	struct pass *pass, unsigned at, const struct session *s, unsigned family)
{
	const struct headers *h = &pass->burst.headers[at];
	const unsigned length = h->payload_length;
	struct relay_received as;
	return !header_fields_cut(family, h, length + CHANNEL_DATA_HEADER_LENGTH) &&
	       relay_received_other(pass, at, family, length + CHANNEL_DATA_HEADER_LENGTH, &as) &&
	       by_channel_usual(pass, at, s, h->payload_offset, length, family, &as);
}

static __attribute__((noinline)) void by_channel_unusual(
	struct pass *pass, unsigned at, struct session *s)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	unsigned length = h->payload_length;
	struct relay_path path = {
		.packet =
			{
				.source = worker->addresses->listen[s->server & SERVER_INDEX_MASK]
						  .bytes,
				.destination = s->client,
				.source_port = peer_side_server_port(worker->addresses, s->server),
				.destination_port = s->client_port,
				.family = s->relay & SESSION_CLIENT_IPV6 ? NET_IPV6 : NET_IPV4,
				.way = server_way(s->server),
			},
		.cache = {&s->to_client, &s->to_peer, &s->hop_epoch},
		.payload_offset = (uint16_t)(h->payload_offset - CHANNEL_DATA_HEADER_LENGTH),
		.payload_length = (uint16_t)(length + CHANNEL_DATA_HEADER_LENGTH),
	};
	header_fields_translate(&path.packet, h, path.payload_length);
	if (!relay_admit(pass, at, &path))
		return;
	uint64_t goes, comes;
	uint8_t *frame = pass_frame(pass, at);
	channel_checksum_parts(s, length, &goes, &comes);
	uint32_t checksum = outgoing_checksum(worker, frame, h, path.packet.family, goes, comes);
	count_relayed(pass, mappings_slot(s->handle), length);
	channel_data_write_header(frame + path.payload_offset, s->channel, (uint16_t)length);
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
}

// Sums of the addresses, ports and lengths of one side.
static uint64_t side_sum(const uint8_t *source, const uint8_t *destination, unsigned family,
	unsigned source_port, unsigned destination_port, unsigned udp_length)
{
	return datagram_pseudo_sum(source, destination, family, udp_length) +
	       datagram_be16(source_port) + datagram_be16(destination_port) +
	       datagram_be16(udp_length);
}

// The indication's head comes before the data, padding behind it. False: no room in the buffer.
static bool enclose(struct rte_mbuf *mbuf, struct relay_path *path, const uint8_t *prefix,
	unsigned prefix_length, unsigned length, unsigned padding)
{
	unsigned start = mbuf->data_off + (unsigned)path->payload_offset;
	if (start < prefix_length || start + length + padding > mbuf->buf_len)
		return false;
	uint8_t *data = (uint8_t *)mbuf->buf_addr + start;
	memset(data + length, 0, padding);
	memcpy(data - prefix_length, prefix, prefix_length);
	// The data of the mbuf may begin behind where the head does.
	if (path->payload_offset < prefix_length) {
		unsigned missing = prefix_length - path->payload_offset;
		mbuf->data_off = (uint16_t)(mbuf->data_off - missing);
		path->payload_offset = (uint16_t)(path->payload_offset + missing);
	}
	path->payload_offset = (uint16_t)(path->payload_offset - prefix_length);
	return true;
}

static void by_indication(struct pass *pass, unsigned at, struct allocation *a, uint32_t slot)
{
	struct worker *worker = pass->burst.worker;
	struct mappings *m = worker->mappings;
	const struct headers *h = &pass->burst.headers[at];
	unsigned length = h->payload_length, padding = -length & 3;
	struct net_endpoint peer = {.port = h->source_port};
	peer.address =
		h->family == NET_IPV4 ? net_address_v4(h->source) : net_address_v6(h->source);
	own_address_tell(worker->addresses, &peer.address);
	uint8_t transaction[12], prefix[DATA_INDICATION_PREFIX_MAX];
	relay_transaction(m, transaction);
	unsigned prefix_length = data_indication_prefix(prefix, transaction, &peer, length);
	struct relay_path path = {
		.cache = {&a->to_client, NULL, &a->hop_epoch},
		.payload_offset = h->payload_offset,
		.payload_length = (uint16_t)(prefix_length + length + padding),
	};
	peer_side_to_client(worker, a, &path.packet);
	header_fields_translate(&path.packet, h, path.payload_length);
	if (!relay_admit(pass, at, &path))
		return;
	const struct datagram *d = &path.packet;
	uint64_t goes = side_sum(h->source, h->destination, h->family, h->source_port,
		h->destination_port, h->l4_length);
	uint64_t comes = side_sum(d->source, d->destination, d->family, d->source_port,
				 d->destination_port, path.payload_length + HEADERS_UDP_LENGTH) +
			 checksum_sum(prefix, prefix_length);
	uint32_t checksum =
		outgoing_checksum(worker, pass_frame(pass, at), h, d->family, goes, comes);
	count_relayed(pass, slot, length);
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	if (enclose(mbuf, &path, prefix, prefix_length, length, padding))
		relay_send(pass, mbuf, &path, checksum);
	else
		worker_drop(worker, mbuf, DROP_no_mbuf);
}

// No live channel: whose port is it, and may this peer send to it?
static void without_channel(struct pass *pass, unsigned at, bool hand_off)
{
	const struct headers *h = &pass->burst.headers[at];
	uint32_t slot, handle;
	if (!peer_side_owner(
		    pass, at, pass->own[at], h->destination_port, hand_off, &slot, &handle))
		return;
	struct allocation *a = peer_side_allocation(pass, at, slot, handle);
	if (a == NULL)
		return;
	const struct worker *worker = pass->burst.worker;
	const struct permission *p =
		peer_side_permission(worker->mappings, handle, h->source, h->family, pass->tick);
	// Without PEER_HOST, a permission for our own address is for the relayed ports alone.
	if (p == NULL || (p->peer_ours == PEER_OURS && !relay_ports_contains(worker->relay_ports,
							       pass->own[at], h->source_port)))
		pass_drop(pass, at, DROP_no_permission);
	else if (meter_admit_one(pass, at, slot, API_TO_CLIENT))
		by_indication(pass, at, a, slot);
}

static __attribute__((noinline)) void forward(
	struct pass *pass, unsigned at, uint32_t index, bool hand_off, struct relay_tally *tally)
{
	struct mappings *m = pass->burst.worker->mappings;
	const struct headers *h = &pass->burst.headers[at];
	// RFC 8200 8.1: over IPv6 there is no UDP without a checksum.
	if (h->family == NET_IPV6 && datagram_udp_checksum(pass_frame(pass, at), h) == 0) {
		pass_drop(pass, at, DROP_bad_checksum);
		return;
	}
	struct session *s = &m->sessions[index];
	if (index == MAPPINGS_NONE || ticks_passed(s->deadline, pass->tick)) {
		without_channel(pass, at, hand_off);
		return;
	}
	if (ticks_passed(s->permission_deadline, pass->tick)) {
		pass_drop(pass, at, DROP_no_permission);
		return;
	}
	const unsigned length = h->payload_length;
	if (!meter_admit_one(pass, at, mappings_slot(s->handle), API_TO_CLIENT))
		return;
	bool usual = s->relay & SESSION_CLIENT_IPV6 ? forward_usual(pass, at, s, NET_IPV6)
						    : forward_usual(pass, at, s, NET_IPV4);
	if (__builtin_expect(usual, 1)) {
		meter_charge_one(pass, mappings_slot(s->handle), API_TO_CLIENT, length);
		tally->packets++;
		tally->bytes += length;
	} else {
		by_channel_unusual(pass, at, s);
	}
}

// metered: a constant, so that the loop without limits has no trace of them.
static inline __attribute__((always_inline)) void forward_all(
	struct pass *pass, bool hand_off, bool metered)
{
	struct worker *worker = pass->burst.worker;
	const struct session *sessions = worker->mappings->sessions;
	struct mappings_wanted *flow = &pass->flow[PASS_PEER];
	const unsigned count = flow->count, plain = pass->plain[PASS_PEER];
	struct relay_tally tally = {.packets = plain};
	mappings_compare(worker->mappings, flow, MAPPINGS_PEERS);
	const struct meters *meters = pass->meters;
	struct meter_charge charges[BURST_MAX], *charge = charges;
	for (unsigned i = 0; i < count; i++) {
		const uint32_t index = flow->session[i];
		const unsigned at = flow->at[i];
		if (__builtin_expect(i < plain, 1)) {
			int length = index == MAPPINGS_NONE ||
						     (metered && !meter_prepare(meters,
									 &sessions[index], charge))
					     ? -1
					     : forward_plain(pass, at, &sessions[index]);
			if (__builtin_expect(length >= 0, 1)) {
				tally.bytes += (unsigned)length;
				if (metered)
					(charge++)->bytes = (unsigned)length;
				continue;
			}
			tally.packets--;
			pass_describe(pass, PASS_PEER, i);
		}
		forward(pass, at, index, hand_off, &tally);
	}
	if (metered)
		meter_charge_all(pass, charges, (size_t)(charge - charges), API_TO_CLIENT);
	relay_count(worker, &tally, EVENT_relayed_to_client_packets, EVENT_relayed_to_client_bytes);
}

static __attribute__((noinline)) void forward_metered(struct pass *pass, bool hand_off)
{
	forward_all(pass, hand_off, true);
}

void stage_peer_to_client(struct pass *pass, bool hand_off)
{
	if (pass->meters)
		forward_metered(pass, hand_off);
	else
		forward_all(pass, hand_off, false);
}
