// SPDX-License-Identifier: BSD-3-Clause
// ChannelData from a client to its peer (RFC 8656 12.6): the general path. Sessions are
// stage_look_up's. Owner worker.
#include "dataplane/stage/flow_learn.h"
#include "dataplane/stage/header_fields.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay.h"
#include "dataplane/stage/watch_count.h"
#include "lib/wire/channel_data.h"

// What goes and what comes under the checksum: the channel's constant part, its length, the padding
// that does not travel on, and by how much the datagram gets shorter, which is there twice.
// shorter: payload as received, less application bytes.
static void checksum_parts(const struct session *s, const uint8_t *payload, unsigned length,
	unsigned shorter, uint64_t *goes, uint64_t *comes)
{
	const unsigned padding = shorter - (unsigned)CHANNEL_DATA_HEADER_LENGTH;
	// Modulo 65535, a shift by 8 bits swaps the bytes (RFC 1071 2(B)).
	*goes = (2 * shorter + length) << 8;
	if (__builtin_expect(padding != 0, 0))
		*goes += checksum_sum4(payload + length + padding - 4) >> (32 - 8 * padding)
										  << length % 2 * 8;
	*comes = s->delta;
}

static void rewrite(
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
	watch_count_relayed(worker, mappings_slot(s->handle), API_TO_PEER, data->length);
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
}

static void forward(struct pass *pass, unsigned at, struct session *s)
{
	const struct headers *h = &pass->burst.headers[at];
	struct channel_data data;
	if (channel_data_parse(pass_frame(pass, at) + h->payload_offset, h->payload_length,
		    pass->burst.worker->addresses->channel_last, &data) < 0)
		pass_drop(pass, at, DROP_channel_malformed);
	else if (ticks_passed(s->deadline, pass->tick))
		pass_drop(pass, at, DROP_allocation_expired);
	else if (!flow_learn_channel(pass, at, s) &&
		 meter_admit_one(pass, at, mappings_slot(s->handle), API_TO_PEER))
		rewrite(pass, at, s, &data);
}

void stage_client_to_peer(struct pass *pass)
{
	struct mappings *m = pass->burst.worker->mappings;
	struct mappings_wanted *flow = &pass->flow[PASS_CHANNEL_DATA];
	mappings_compare(m, flow, MAPPINGS_CHANNELS);
	for (unsigned i = 0; i < flow->count; i++) {
		if (flow->session[i] != MAPPINGS_NONE)
			forward(pass, flow->at[i], &m->sessions[flow->session[i]]);
		else
			relay_no_channel(pass, flow->at[i]);
	}
}
