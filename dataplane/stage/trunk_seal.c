// SPDX-License-Identifier: BSD-3-Clause
// Frames to other relays: numbered in this worker's sequence space, encrypted in place, and put on
// their way as any relayed datagram. Owner worker.
//
// Over IPv4 a frame has no UDP checksum: its tag covers all that a checksum would. Over IPv6 there
// has to be one (RFC 8200 8.1).
//
// No header may tell chaff from a large cell. So every frame leaves by send_frame, and large cells
// use sequence space 0 as chaff does.
#include "dataplane/stage/meter.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/stage/trunk.h"
#include "lib/wire/cell.h"
#include "lib/wire/trunk_forward.h"

#include <errno.h>

static inline __attribute__((always_inline)) size_t seal(
	const struct worker *worker, struct trunk_line *line, uint8_t *inside, size_t size)
{
	const struct trunk_frame frame = {(uint8_t)worker->id, line->index, line->number++};
	uint8_t nonce[16], *header = inside - TRUNK_FRAME_HEADER;
	trunk_header(header, &frame);
	trunk_nonce(nonce, &frame);
	cipher_seal(cipher_of(worker->id), line->key, nonce, header, TRUNK_FRAME_HEADER, inside,
		size, inside + size);
	line->sent_packets++;
	line->sent_bytes += size;
	return size + TRUNK_FRAME_OVERHEAD;
}

static inline bool may_seal(const struct trunk_line *line, uint32_t tick)
{
	return line->key != NULL && !ticks_passed(line->deadline, tick);
}

size_t trunk_seal_bytes(
	struct worker *worker, struct trunk_line *line, uint8_t *inside, size_t size, uint32_t tick)
{
	return may_seal(line, tick) ? seal(worker, line, inside, size) : 0;
}

static const uint8_t *listen_address(const struct worker *worker, const struct trunk_line *line)
{
	return worker->addresses->listen[line->server].bytes;
}

// Computes the IPv4 identification of the frame that was sealed last, from its sequence space and
// number. The worker's counter would show whether a frame has caused packets on other wires, as
// cells do.
static inline uint16_t identification_of(const struct pass *pass, const struct trunk_line *line)
{
	return (uint16_t)(line->number + pass->burst.worker->id * (65536u / TRUNK_SPACES_MAX));
}

// offset, length: of the frame in the mbuf's data. Its IP header begins here: nothing of the
// datagram that brought the data goes on.
static inline __attribute__((always_inline)) bool send_usual(struct pass *pass, unsigned at,
	const struct trunk_line *line, unsigned offset, unsigned length)
{
	const struct relay_usual u = {
		.source = listen_address(pass->burst.worker, line),
		.destination = line->remote,
		.source_port = line->source_port,
		.destination_port = line->remote_port,
		.hop = line->hop,
		.epoch = line->hop_epoch,
		.offset = offset,
		.length = length,
	};
	const struct relay_received begins = {.first = RELAY_IPV4_FIRST, .ttl = DATAGRAM_TTL + 1};
	const uint16_t identification = identification_of(pass, line);
	return line->family == NET_IPV4 &&
	       relay_usual_identified(pass, at, NET_IPV4, &u, &begins, &identification);
}

// The trunk into whose frames those of `line` go. NULL: it has ended, or cannot take any.
static struct trunk_line *carrier_of(
	const struct worker *worker, const struct trunk_line *line, uint32_t tick)
{
	struct api_trunk_place place;
	memcpy(&place, line->remote, sizeof(place));
	struct trunk_line *carrier = trunks_line(trunks_of(worker), worker->id, place.slot);
	return carrier->generation == place.generation && carrier->family != NET_TRUNK &&
			       may_seal(carrier, tick)
		       ? carrier
		       : NULL;
}

enum { CARRIED_BEFORE = TRUNK_TRANSIT_HEADER + TRUNK_FRAME_HEADER };

// Seals a frame of `line` once more, in place, with CARRIED_BEFORE bytes before and a tag behind.
// The outer frame's size, or 0: it has no room.
static size_t carry(struct worker *worker, const struct trunk_line *line,
	struct trunk_line *carrier, uint8_t *frame, size_t size)
{
	uint8_t *transit = frame - TRUNK_TRANSIT_HEADER;
	if (size + TRUNK_TRANSIT_HEADER > carrier->room)
		return 0;
	const uint8_t first[4] = {TRUNK_FIRST, TRUNK_TRANSIT, TRUNK_TRANSIT_HOPS, 0};
	memcpy(transit, first, sizeof(first));
	memcpy(transit + sizeof(first), line->id, TRUNK_ID_SIZE);
	return seal(worker, carrier, transit, size + TRUNK_TRANSIT_HEADER);
}

static void send_unusual(
	struct pass *pass, unsigned at, struct trunk_line *line, unsigned offset, unsigned length);

static inline __attribute__((always_inline)) void send_frame(
	struct pass *pass, unsigned at, struct trunk_line *line, unsigned offset, unsigned length)
{
	if (!send_usual(pass, at, line, offset, length))
		send_unusual(pass, at, line, offset, length);
}

// Moves a frame back in its buffer if the outer frame's headers do not fit before it. That happens
// to a cell that begins at this relay. Returns false if the buffer is too short.
static bool make_carrier_room(struct rte_mbuf *mbuf, unsigned offset, unsigned length)
{
	const unsigned start = RTE_MAX((unsigned)mbuf->data_off, (unsigned)RTE_PKTMBUF_HEADROOM);
	if (start + offset + length + TRUNK_TAG_SIZE > mbuf->buf_len)
		return false;
	if (start != mbuf->data_off) {
		memmove((uint8_t *)mbuf->buf_addr + start, rte_pktmbuf_mtod(mbuf, void *),
			offset + length);
		mbuf->data_off = (uint16_t)start;
	}
	return rte_pktmbuf_prepend(mbuf, CARRIED_BEFORE) != NULL;
}

static void send_carried(struct pass *pass, unsigned at, const struct trunk_line *line,
	unsigned offset, unsigned length)
{
	struct worker *worker = pass->burst.worker;
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	struct trunk_line *carrier = carrier_of(worker, line, pass->tick);
	if (carrier == NULL) {
		pass_drop(pass, at, DROP_trunk_down);
		return;
	}
	if (!make_carrier_room(mbuf, offset, length)) {
		pass_drop(pass, at, DROP_trunk_room);
		return;
	}
	// What is prepended is what comes before the frame, so the outer one begins at `offset`.
	length = (unsigned)carry(
		worker, line, carrier, pass_frame(pass, at) + offset + CARRIED_BEFORE, length);
	if (length == 0)
		pass_drop(pass, at, DROP_trunk_room);
	else
		send_frame(pass, at, carrier, offset, length);
}

static __attribute__((noinline)) void send_unusual(
	struct pass *pass, unsigned at, struct trunk_line *line, unsigned offset, unsigned length)
{
	if (line->family == NET_TRUNK) {
		send_carried(pass, at, line, offset, length);
		return;
	}
	struct relay_path path = {
		.packet =
			{
				.source = listen_address(pass->burst.worker, line),
				.destination = line->remote,
				.source_port = line->source_port,
				.destination_port = line->remote_port,
				.family = line->family,
			},
		.cache = {&line->hop, NULL, &line->hop_epoch},
		.begins_here = true,
		.payload_offset = (uint16_t)offset,
		.payload_length = (uint16_t)length,
	};
	path.packet.ttl = DATAGRAM_TTL;
	if (!relay_admit(pass, at, &path))
		return;
	path.packet.identification = identification_of(pass, line);
	relay_send(pass, pass->burst.mbufs[at], &path,
		line->family == NET_IPV4 ? 0 : DATAGRAM_COMPUTE);
}

// Hands the packet to another worker, which seals it in its own sequence space.
static void seal_elsewhere(
	struct pass *pass, unsigned at, const struct trunk_line *line, uint16_t sequence_space)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	struct packet_private *private = rte_mbuf_to_priv(pass->burst.mbufs[at]);
	private->flow = pass->trunk_slot[at];
	private->offset = h->payload_offset;
	private->length = h->payload_length;
	private->generation = line->generation;
	worker_hand_off(worker, sequence_space, pass->burst.mbufs[at], PACKET_INTO_TRUNK);
}

void trunk_seal_handed(struct pass *pass)
{
	const struct worker *worker = pass->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	for (unsigned at = 0; at < pass->burst.count; at++) {
		const struct packet_private *private = rte_mbuf_to_priv(pass->burst.mbufs[at]);
		if (trunks == NULL || trunks_line(trunks, worker->id, private->flow)->generation !=
					      private->generation) {
			pass_drop(pass, at, DROP_trunk_down);
			continue;
		}
		pass->burst.headers[at] = (struct headers){
			.payload_offset = private->offset, .payload_length = private->length};
		trunk_seal_later(pass, at, private->flow);
	}
	stage_trunk_seal(pass);
}

// Applies the node's limit to each call, because the exit sees a trunk as one flow. The first bytes
// name a handle, circuit, address or relay. The exit judges large cells, as it does chaff.
static __attribute__((noinline)) void judge_flows(struct pass *pass)
{
	unsigned kept = 0;
	for (unsigned i = 0; i < pass->seal.count; i++) {
		const uint8_t at = pass->seal.at[i];
		const struct headers *h = &pass->burst.headers[at];
		const uint8_t *inside = pass_frame(pass, at) + h->payload_offset;
		struct flow_name flow = {.kind = FLOW_IN_TRUNK, .number = pass->trunk_slot[at]};

		memcpy(flow.words, inside, NATIVE_HANDLE_SIZE);
		(void)meter_take_mark(pass->burst.mbufs[at], pass->burst.now);
		if ((h->payload_length == CELL_LARGE_SIZE && inside[0] == CELL_FIRST) ||
			meter_judge_flow(pass, &flow, &pass->burst.mbufs[at], 1,
				h->payload_length + (unsigned)TRUNK_FRAME_OVERHEAD))
			pass->seal.at[kept++] = at;
	}
	pass->seal.count = kept;
}

void stage_trunk_seal(struct pass *pass)
{
	if (meter_wants_flows(pass))
		judge_flows(pass);
	struct worker *worker = pass->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	for (unsigned i = 0; i < pass->seal.count; i++) {
		const unsigned at = pass->seal.at[i];
		const struct headers *h = &pass->burst.headers[at];
		const struct rte_mbuf *mbuf = pass->burst.mbufs[at];
		struct trunk_line *line = trunks_line(trunks, worker->id, pass->trunk_slot[at]);
		uint8_t *frame = pass_frame(pass, at);
		const unsigned end =
			(unsigned)mbuf->data_off + h->payload_offset + h->payload_length;
		// This may be the packet's second handover. It is the last, because worker 0 always
		// has a sequence space.
		if (h->payload_length == CELL_LARGE_SIZE && worker->id != 0 &&
			frame[h->payload_offset] == CELL_FIRST) {
			seal_elsewhere(pass, at, line, 0);
			continue;
		}
		if (!may_seal(line, pass->tick)) {
			if (line->sequence_spaces != 0 && worker->id >= line->sequence_spaces &&
				!pass->handed)
				seal_elsewhere(pass, at, line, worker->id % line->sequence_spaces);
			else
				pass_drop(pass, at, DROP_trunk_down);
			continue;
		}
		if (end + TRUNK_TAG_SIZE > mbuf->buf_len || h->payload_length > line->room) {
			pass_drop(pass, at, DROP_trunk_room);
			continue;
		}
		line->used_tick = pass->tick;
		const unsigned length =
			(unsigned)seal(worker, line, frame + h->payload_offset, h->payload_length);
		const unsigned offset = h->payload_offset - (unsigned)TRUNK_FRAME_HEADER;
		send_frame(pass, at, line, offset, length);
	}
}

// Seals a message of this relay into a new buffer, and sends it. remote: NULL, or another place
// than where the trunk leads.
static int send_message(struct pass *pass, struct trunk_line *line,
	const struct net_endpoint *remote, const uint8_t *message, uint16_t size)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(pass->burst.worker->pool);
	uint8_t *frame =
		mbuf ? (uint8_t *)rte_pktmbuf_append(mbuf, (uint16_t)(size + TRUNK_FRAME_OVERHEAD))
		     : NULL;
	if (frame == NULL) {
		rte_pktmbuf_free(mbuf);
		return -ENOBUFS;
	}
	pass->burst.mbufs[0] = mbuf;
	pass->burst.headers[0] = (struct headers){0};
	pass->burst.count = 1;
	memcpy(frame + TRUNK_FRAME_HEADER, message, size);
	const size_t length = trunk_seal_bytes(
		pass->burst.worker, line, frame + TRUNK_FRAME_HEADER, size, pass->tick);
	struct trunk_line detour;
	if (remote != NULL) {
		detour = *line;
		memcpy(detour.remote, remote->address.bytes, sizeof(detour.remote));
		detour.remote_port = remote->port;
		detour.family = remote->address.family;
		detour.hop = NEXT_HOP_NONE;
	}
	send_frame(pass, 0, remote != NULL ? &detour : line, 0, (unsigned)length);
	stage_transmit(pass);
	return 0;
}

int pipeline_trunk_send(struct worker *worker, const struct api_trunk_send *send,
	const uint8_t *message, uint64_t now)
{
	const struct trunks *trunks = trunks_of(worker);
	struct trunk_line *line = trunks ? trunks_line(trunks, worker->id, send->slot) : NULL;
	if (line == NULL || line->generation != send->generation)
		return -ENOENT;
	if (send->length == 0 || send->length > line->room ||
		send->length > TRUNK_DATAGRAM_LARGE - TRUNK_FRAME_OVERHEAD)
		return -EMSGSIZE;
	struct pass pass;
	pass_begin(&pass, worker, API_NO_PORT, now);
	if (message[0] == NATIVE_FIRST_ADDRESS || message[0] == CELL_FIRST)
		line->used_tick = pass.tick;
	const bool elsewhere = send->remote.address.family != NET_UNSPECIFIED;
	if (!may_seal(line, pass.tick) ||
		(!elsewhere && line->family == NET_TRUNK && !carrier_of(worker, line, pass.tick)))
		return -EAGAIN;
	// Chaff has to be dropped as cells are, and FORWARD messages carry files.
	const bool before = worker->sends_control;
	struct native_header header;
	worker->sends_control = native_header_parse(message, send->length, &header) == 0 &&
				header.type != TRUNK_FORWARD;
	const int result =
		send_message(&pass, line, elsewhere ? &send->remote : NULL, message, send->length);
	worker->sends_control = before;
	return result;
}
