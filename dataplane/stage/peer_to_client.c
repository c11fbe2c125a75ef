// SPDX-License-Identifier: BSD-3-Clause
// What a peer sends to a relayed address (RFC 8656 11.3, 12.7): ChannelData when a live channel is
// bound to exactly that peer, else a Data indication (unbound_peer.c); both only under a live
// permission. A bound peer costs one look-up: the session's key holds the relayed port, so whose
// port it is is asked only where there is no session. Owner worker.
#include "dataplane/stage/flow_learn.h"
#include "dataplane/stage/header_fields.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/peer_side.h"
#include "dataplane/table/own_addresses.h"
#include "lib/wire/channel_data.h"

static void rewrite(struct pass *pass, unsigned at, struct session *s)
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
				.source_port = own_server_port(worker->addresses, s->server),
				.destination_port = s->client_port,
				.family = s->relay & SESSION_CLIENT_IPV6 ? NET_IPV6 : NET_IPV4,
				.way = server_way(s->server),
			},
		.cache = {&s->to_client, s, &s->hop_epoch},
		.payload_offset = (uint16_t)(h->payload_offset - CHANNEL_DATA_HEADER_LENGTH),
		.payload_length = (uint16_t)(length + CHANNEL_DATA_HEADER_LENGTH),
	};
	header_fields_translate(&path.packet, h, path.payload_length);
	if (!relay_admit(pass, at, &path))
		return;
	uint8_t *frame = pass_frame(pass, at);
	// The channel's header comes, and makes the datagram longer, which is there twice.
	const uint64_t comes =
		2u * datagram_be16(CHANNEL_DATA_HEADER_LENGTH) + datagram_be16(length);
	uint32_t checksum = relay_checksum(pass, at, path.packet.family, s->delta, comes);
	peer_side_count(pass, mappings_slot(s->handle), length);
	channel_data_write_header(frame + path.payload_offset, s->channel, (uint16_t)length);
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
}

static void forward(struct pass *pass, unsigned at, struct session *s)
{
	if (s == NULL || ticks_passed(s->deadline, pass->tick))
		pass_key_peer(&pass->unbound, at, &pass->burst.headers[at], pass->own[at]);
	else if (ticks_passed(s->permission_deadline, pass->tick))
		pass_drop(pass, at, DROP_no_permission);
	else if (!flow_learn_channel(pass, at, s) &&
		 meter_admit_one(pass, at, mappings_slot(s->handle), API_TO_CLIENT))
		rewrite(pass, at, s);
}

void stage_peer_to_client(struct pass *pass)
{
	struct mappings *m = pass->burst.worker->mappings;
	struct mappings_wanted *flow = &pass->flow[PASS_PEER];
	mappings_compare(m, flow, MAPPINGS_PEERS);
	for (unsigned i = 0; i < flow->count; i++) {
		const uint32_t index = flow->session[i];
		forward(pass, flow->at[i], index != MAPPINGS_NONE ? &m->sessions[index] : NULL);
	}
}
