// SPDX-License-Identifier: BSD-3-Clause
// Frames to other relays: numbered in this worker's lane, encrypted in place, and put on their way
// as any relayed datagram. Owner worker.
//
// Over IPv4 a frame has no UDP checksum: its tag covers all that a checksum would. Over IPv6 there
// has to be one (RFC 8200 8.1).
#include "dataplane/stage/originate.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/stage/trunk.h"
#include "lib/wire/cell.h"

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

// offset, length: of the frame in the mbuf's data. Its IP header begins here: nothing of the
// datagram that brought the data goes on.
static inline bool send_usual(struct pass *pass, unsigned at, const struct trunk_line *line,
	unsigned offset, unsigned length)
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
	return line->family == NET_IPV4 && relay_usual_write(pass, at, NET_IPV4, &u, &begins);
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
	if (mbuf->data_off + offset + length + TRUNK_TAG_SIZE > mbuf->buf_len ||
		rte_pktmbuf_prepend(mbuf, CARRIED_BEFORE) == NULL) {
		pass_drop(pass, at, DROP_trunk_room);
		return;
	}
	// What is prepended is what comes before the frame, so the outer one begins at `offset`.
	length = (unsigned)carry(
		worker, line, carrier, pass_frame(pass, at) + offset + CARRIED_BEFORE, length);
	if (length == 0)
		pass_drop(pass, at, DROP_trunk_room);
	else if (!send_usual(pass, at, carrier, offset, length))
		send_unusual(pass, at, carrier, offset, length);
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
	if (relay_admit(pass, at, &path))
		relay_send(pass, pass->burst.mbufs[at], &path,
			line->family == NET_IPV4 ? 0 : DATAGRAM_COMPUTE);
}

// To a worker that has a lane in that trunk. False: this one has, or the packet was handed over
// before.
static bool seal_elsewhere(struct pass *pass, unsigned at, const struct trunk_line *line)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	struct packet_private *private = rte_mbuf_to_priv(pass->burst.mbufs[at]);
	if (line->generation == 0 || worker->id < line->lanes || pass->handed)
		return false;
	private->flow = pass->trunk_slot[at];
	private->offset = h->payload_offset;
	private->length = h->payload_length;
	private->generation = line->generation;
	worker_hand_off(worker, worker->id % line->lanes, pass->burst.mbufs[at], PACKET_INTO_TRUNK);
	return true;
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

void stage_trunk_seal(struct pass *pass)
{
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
		if (!may_seal(line, pass->tick)) {
			if (!seal_elsewhere(pass, at, line))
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
		if (!send_usual(pass, at, line, offset, length))
			send_unusual(pass, at, line, offset, length);
	}
}

int pipeline_trunk_send(struct worker *worker, const struct api_trunk_send *send,
	const uint8_t *message, uint64_t now)
{
	uint8_t buffer[CARRIED_BEFORE + TRUNK_DATAGRAM_LARGE + TRUNK_TAG_SIZE];
	uint8_t *frame = buffer + CARRIED_BEFORE;
	const struct trunks *trunks = trunks_of(worker);
	struct trunk_line *line = trunks ? trunks_line(trunks, worker->id, send->slot) : NULL;
	if (line == NULL || line->generation != send->generation)
		return -ENOENT;
	if (send->length == 0 || send->length > line->room ||
		send->length > TRUNK_DATAGRAM_LARGE - TRUNK_FRAME_OVERHEAD)
		return -EMSGSIZE;
	memcpy(frame + TRUNK_FRAME_HEADER, message, send->length);
	if (message[0] == NATIVE_FIRST_ADDRESS || message[0] == CELL_FIRST)
		line->used_tick = ticks_of(now);
	size_t size = trunk_seal_bytes(
		worker, line, frame + TRUNK_FRAME_HEADER, send->length, ticks_of(now));
	const bool elsewhere = send->remote.address.family != NET_UNSPECIFIED;
	if (size != 0 && !elsewhere && line->family == NET_TRUNK) {
		struct trunk_line *carrier = carrier_of(worker, line, ticks_of(now));
		size = carrier ? carry(worker, line, carrier, frame, size) : 0;
		line = carrier;
		frame = buffer;
	}
	if (size == 0)
		return -EAGAIN;
	struct datagram out = {
		.source = listen_address(worker, line),
		.destination = elsewhere ? send->remote.address.bytes : line->remote,
		.source_port = line->source_port,
		.destination_port = elsewhere ? send->remote.port : line->remote_port,
		.family = elsewhere ? send->remote.address.family : line->family,
	};
	return originate(worker, &out, frame, (unsigned)size, now);
}
