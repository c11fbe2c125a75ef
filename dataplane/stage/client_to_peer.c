// SPDX-License-Identifier: BSD-3-Clause
// ChannelData from a client to its peer (RFC 8656 12.6): the fast path. Sessions are
// stage_look_up's. Owner worker.
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/stage/transmit.h"
#include "lib/wire/channel_data.h"
#include "lib/wire/headers_plain.h"

// What goes and what comes under the checksum: the channel's constant part, its length, the padding
// that does not travel on, and by how much the datagram gets shorter, which is there twice.
// shorter: payload as received, less application bytes.
static inline __attribute__((always_inline)) void checksum_parts(const struct session *s,
	const uint8_t *payload, unsigned length, unsigned shorter, uint64_t *goes, uint64_t *comes)
{
	const unsigned padding = shorter - (unsigned)CHANNEL_DATA_HEADER_LENGTH;
	// Modulo 65535, a shift by 8 bits swaps the bytes (RFC 1071 2(B)).
	*goes = (2 * shorter + length) << 8;
	if (__builtin_expect(padding != 0, 0))
		*goes += checksum_sum4(payload + length + padding - 4) >> (32 - 8 * padding)
										  << length % 2 * 8;
	*comes = s->delta;
}

// offset: of the application's bytes in the frame, length: how many.
static inline __attribute__((always_inline)) void usual_parts(const struct pass *pass, unsigned at,
	const struct session *s, unsigned offset, unsigned length, unsigned shorter,
	struct relay_usual *u)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	u->source = addresses->listen[s->relay & SESSION_RELAY_MASK].bytes;
	u->destination = s->peer;
	u->source_port = s->relayed_port;
	relay_usual_widen(u);
	u->destination_port = relay_wide(s->peer_port);
	u->hop = s->to_peer;
	u->epoch = s->hop_epoch;
	u->offset = offset;
	u->length = length;
	checksum_parts(s, pass_frame(pass, at) + offset, length, shorter, &u->goes, &u->comes);
}

// Relays a plain frame to a peer of the same family. Its channel is the session's, so only the
// length in its header is left to check. family and hairpin are constants. Returns the
// application's bytes, or -1: not usual.
static inline __attribute__((always_inline)) int forward_plain(
	struct pass *pass, unsigned at, const struct session *s, unsigned family, bool hairpin)
{
	struct relay_hop hop;
	if (ticks_passed(s->deadline, pass->tick) ||
		!(hairpin ||
			relay_usual_hop(pass, family, s->peer, s->to_peer, s->hop_epoch, &hop)))
		return -1;
	struct headers h;
	const uint8_t *payload = pass_plain(pass, at, family, &h);
	const unsigned received = h.l4_length - (unsigned)HEADERS_UDP_LENGTH,
		       length = relay_wide(headers_number(payload + 2));
	struct relay_usual u;
	struct relay_received as;
	if (__builtin_expect(received - (unsigned)CHANNEL_DATA_HEADER_LENGTH - length > 3 ||
				     !relay_received_plain(pass, payload, family, &as),
		    0))
		return -1;
	usual_parts(pass, at, s, h.payload_offset + (unsigned)CHANNEL_DATA_HEADER_LENGTH, length,
		received - length, &u);
	const bool written = hairpin ? relay_usual_hairpin(pass, at, family, &u, &as,
					       s->relay / SESSION_PEER_OURS)
				     : relay_usual_send(pass, at, family, &hop, &u, &as, NULL);
	return written ? (int)length : -1;
}

// Does the same for a peer that is another client of this relay. Returns -1 if the families differ.
static __attribute__((noinline)) int hairpin_plain(
	struct pass *pass, unsigned at, const struct session *s)
{
	const unsigned ipv6 = SESSION_CLIENT_IPV6 | SESSION_PEER_IPV6;
	if ((s->relay & ipv6) == 0)
		return forward_plain(pass, at, s, NET_IPV4, true);
	return (s->relay & ipv6) == ipv6 ? forward_plain(pass, at, s, NET_IPV6, true) : -1;
}

// The frame has the client's family, because the session's key holds the listen address.
static inline __attribute__((always_inline)) int forward_fast(
	struct pass *pass, unsigned at, const struct session *s)
{
	const unsigned flags = s->relay & ~(unsigned)SESSION_RELAY_MASK;
	if (__builtin_expect(flags == 0, 1))
		return forward_plain(pass, at, s, NET_IPV4, false);
	if (flags == (SESSION_CLIENT_IPV6 | SESSION_PEER_IPV6))
		return forward_plain(pass, at, s, NET_IPV6, false);
	return hairpin_plain(pass, at, s);
}

// family: the peer's, a constant.
static inline __attribute__((always_inline)) bool forward_usual(struct pass *pass, unsigned at,
	const struct session *s, const struct channel_data *data, unsigned family)
{
	const struct headers *h = &pass->burst.headers[at];
	struct relay_usual u;
	usual_parts(pass, at, s, h->payload_offset + (unsigned)CHANNEL_DATA_HEADER_LENGTH,
		data->length, (unsigned)h->payload_length - data->length, &u);
	const unsigned ours = s->relay / SESSION_PEER_OURS;
	struct relay_received as;
	return relay_received_turn(pass, at, false, family, u.length, &as) &&
	       (ours ? relay_usual_hairpin(pass, at, family, &u, &as, ours)
		     : relay_usual_write(pass, at, family, &u, &as));
}

static __attribute__((noinline)) void forward_unusual(
	struct pass *pass, unsigned at, struct session *s, const struct channel_data *data)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	struct relay_path path = {
		.packet =
			{
				.source = worker->addresses->listen[s->relay & SESSION_RELAY_MASK]
						  .bytes,
				.destination = s->peer,
				.source_port = s->relayed_port,
				.destination_port = s->peer_port,
				.family = s->relay & SESSION_PEER_IPV6 ? NET_IPV6 : NET_IPV4,
			},
		.cache = {&s->to_peer, s, &s->hop_epoch},
		.ours = s->relay / SESSION_PEER_OURS, // the two highest bits
		.payload_offset = (uint16_t)(h->payload_offset + CHANNEL_DATA_HEADER_LENGTH),
		.payload_length = data->length,
	};
	header_fields_translate(&path.packet, h, data->length);
	if (!relay_admit(pass, at, &path))
		return;
	uint64_t goes, comes;
	checksum_parts(s, data->payload, data->length, (unsigned)h->payload_length - data->length,
		&goes, &comes);
	uint32_t checksum = relay_checksum(pass, at, path.packet.family, goes, comes);
	worker->stats.event[EVENT_relayed_to_peer_packets]++;
	worker->stats.event[EVENT_relayed_to_peer_bytes] += data->length;
	meter_charge_one(pass, mappings_slot(s->handle), API_TO_PEER, data->length);
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
}

static __attribute__((noinline)) void forward(
	struct pass *pass, unsigned at, struct session *s, struct relay_tally *tally)
{
	const struct headers *h = &pass->burst.headers[at];
	struct channel_data data;
	if (channel_data_parse(pass_frame(pass, at) + h->payload_offset, h->payload_length,
		    pass->burst.worker->addresses->channel_last, &data) < 0) {
		pass_drop(pass, at, DROP_channel_malformed);
		return;
	}
	if (ticks_passed(s->deadline, pass->tick)) {
		pass_drop(pass, at, DROP_allocation_expired);
		return;
	}
	if (!meter_admit_one(pass, at, mappings_slot(s->handle), API_TO_PEER))
		return;
	bool usual = s->relay & SESSION_PEER_IPV6 ? forward_usual(pass, at, s, &data, NET_IPV6)
						  : forward_usual(pass, at, s, &data, NET_IPV4);
	if (__builtin_expect(usual, 1)) {
		meter_charge_one(pass, mappings_slot(s->handle), API_TO_PEER, data.length);
		tally->packets++;
		tally->bytes += data.length;
	} else {
		forward_unusual(pass, at, s, &data);
	}
}

// metered: a constant, so that the loop without limits has no trace of them.
static inline __attribute__((always_inline)) void forward_all(struct pass *pass, bool metered)
{
	struct worker *worker = pass->burst.worker;
	struct session *sessions = worker->mappings->sessions;
	struct mappings_wanted *flow = &pass->flow[PASS_CHANNEL_DATA];
	const unsigned count = flow->count, plain = pass->plain[PASS_CHANNEL_DATA];
	struct relay_tally tally = {.packets = plain};
	mappings_compare(worker->mappings, flow, MAPPINGS_CHANNELS);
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
					     : forward_fast(pass, at, &sessions[index]);
			if (__builtin_expect(length >= 0, 1)) {
				tally.bytes += (unsigned)length;
				if (metered)
					(charge++)->bytes = (unsigned)length;
				continue;
			}
			tally.packets--;
			pass_describe(pass, flow, i);
		}
		if (index != MAPPINGS_NONE)
			forward(pass, at, &sessions[index], &tally);
		else
			relay_no_channel(pass, at);
	}
	if (metered)
		meter_charge_all(pass, charges, (size_t)(charge - charges), API_TO_PEER);
	relay_count(worker, &tally, EVENT_relayed_to_peer_packets, EVENT_relayed_to_peer_bytes);
}

static __attribute__((noinline)) void forward_metered(struct pass *pass)
{
	forward_all(pass, true);
}

void stage_client_to_peer(struct pass *pass)
{
	if (pass->meters)
		forward_metered(pass);
	else
		forward_all(pass, false);
}
