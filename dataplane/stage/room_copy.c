// SPDX-License-Identifier: BSD-3-Clause
// See room_copy.h. The copies of one frame are a pass of their own, and leave by the usual exits.
#include "dataplane/stage/room_copy.h"

#include "dataplane/stage/deliver.h"
#include "dataplane/stage/handle_line.h"
#include "dataplane/table/fetch.h"
#include "dataplane/table/rooms.h"
#include "dataplane/table/tallies.h"
#include "lib/rate/token_bucket.h"

enum {
	BYTES_TO_ALL = 16000, // a second
	BYTES_TO_ONE = 64000, // a second, for all receivers together
	BYTES_LEAST = 160,    // that a datagram counts as
	DEPTH_S = 2,
	AHEAD = 16, // copies by which the prefetch of lines leads
};
static_assert((int)ROOM_MEMBERS <= (int)BURST_MAX, "the copies fit into a pass");

// What the copies of a frame have in common.
struct original {
	unsigned length;   // with the handle
	uint16_t checksum; // without addresses, ports and handle
};

static bool affords(const struct pass *pass, struct room_row *row, bool to_one, unsigned size)
{
	const uint64_t hz = pass->burst.worker->handles->hz;
	const uint64_t cost = (size > BYTES_LEAST ? size : BYTES_LEAST) *
			      (to_one ? hz / BYTES_TO_ONE : hz / BYTES_TO_ALL);
	struct token_bucket bucket = {row->full_at[to_one]};
	if (!token_bucket_take(&bucket, pass->burst.now, cost, DEPTH_S * hz))
		return false;
	atomic_store_explicit(&row->full_at[to_one], bucket.full_at, memory_order_relaxed);
	return true;
}

static uint32_t receivers_of(const struct room *room, unsigned seat, const uint8_t *payload)
{
	const uint32_t others = room->present & ~(1u << seat);
	uint32_t takers = 0;
	if (payload[ROOM_AT_TO] != 0)
		return others & 1u << (payload[ROOM_AT_TO] - 1);
	for (unsigned layer = 0; layer < ROOM_LAYERS; layer++)
		if (payload[ROOM_AT_LAYERS] >> layer & 1)
			takers |= room->takers[layer];
	return others & takers & room->listeners[seat];
}

// Returns the index of the line that leads to the client of a handle.
static inline uint32_t odd_index(uint64_t handle)
{
	return (uint32_t)__builtin_bswap64(handle) | 1;
}

// Returns true if that line leads to a member of this family, which is a constant.
static inline __attribute__((always_inline)) bool read_line(
	const struct handle *lines, uint64_t handle, unsigned family, struct handle_line *line)
{
	static const uint8_t no_client[4];
	handle_line_read(&lines[odd_index(handle)], no_client, NET_IPV4, family, line);
	return line->different == 0 &&
	       (line->flags & (HANDLE_ROOM | HANDLE_PEER_IPV6)) ==
		       (HANDLE_ROOM | (family == NET_IPV6 ? HANDLE_PEER_IPV6 : 0u));
}

// Sends a copy whose next hop is cached. False: nothing has changed.
static inline __attribute__((always_inline)) bool send_cached(struct pass *copies, unsigned at,
	const struct original *original, const struct handle_line *line, uint64_t handle,
	unsigned family)
{
	const struct worker *worker = copies->burst.worker;
	const unsigned server = (unsigned)(line->names >> 56);
	struct relay_usual u = {
		.source = deliver_source(worker, server),
		.destination = (const uint8_t *)line->peer,
		.source_port = own_server_port(worker->addresses, server),
		.destination_port = (uint16_t)(line->ports >> 16),
		.hop = (uint16_t)(line->way >> 32),
		.epoch = (uint32_t)line->way,
		.length = original->length,
	};
	u.comes = datagram_pseudo_sum(u.source, u.destination, family, 0) +
		  __builtin_bswap32(u.source_port << 16 | u.destination_port) + (handle >> 32) +
		  (uint32_t)handle;
	const struct relay_received begins = {
		.first = RELAY_IPV4_FIRST, .ttl = DATAGRAM_TTL + 1, .checksum = original->checksum};
	return relay_usual_write(copies, at, family, &u, &begins);
}

// Sends any other copy, and caches its next hop.
static __attribute__((noinline)) void send_other(
	struct pass *copies, unsigned at, const struct original *original, uint64_t handle)
{
	struct handles *handles = copies->burst.worker->handles;
	struct handle_fields line;
	uint32_t sequence;
	unsigned tries = 0;
	struct handle_line ipv6;
	if (read_line(handles->lines, handle, NET_IPV6, &ipv6) &&
		send_cached(copies, at, original, &ipv6, handle, NET_IPV6))
		return;
	while (!handle_read(&handles->lines[odd_index(handle)], &line, &sequence)) {
		if (++tries == HANDLES_TRIES) {
			pass_drop(copies, at, DROP_handle_busy);
			return;
		}
		rte_pause();
	}
	if (!(line.flags & HANDLE_ROOM)) {
		pass_drop(copies, at, DROP_handle_unknown);
		return;
	}
	struct deliver_to to = {
		.client = line.peer,
		.port = line.peer_port,
		.server = line.peer_server,
		.family = line.flags & HANDLE_PEER_IPV6 ? NET_IPV6 : NET_IPV4,
		.hop = line.to_peer,
		.epoch = line.hop_epoch,
	};
	copies->burst.headers[at] = (struct headers){.payload_length = (uint16_t)original->length};
	deliver(copies, at, &to);
	if (to.hop != line.to_peer || to.epoch != line.hop_epoch)
		handles_hop_set(handles, odd_index(handle), sequence, to.hop, to.epoch);
}

static struct original original_of(const uint8_t *payload, unsigned size)
{
	const unsigned length = NATIVE_BY_HANDLE_HEADER + size;
	const uint16_t checksum = (uint16_t)~checksum_fold(
		checksum_sum(payload, size) + 2ull * datagram_be16(HEADERS_UDP_LENGTH + length));
	return (struct original){length, checksum != 0 ? checksum : 0xFFFF};
}

// ---- clones ----

// A finished copy to an IPv4 client. A copy by the same next hop and own address differs from it
// only in destination, handle and checksums.
struct model {
	const uint8_t *frame; // NULL: there is none
	unsigned length, ip;  // of the frame; offset of its IP header
	uint32_t route, epoch;
	uint16_t port;
	uint64_t ip_sum, udp_sum; // of all that does not differ
};

// Offsets from the IP header.
enum { AT_IP_CHECKSUM = 10, AT_DESTINATION = 16, AT_PORT = 22, AT_CHECKSUM = 26, AT_HANDLE = 28 };

static inline uint32_t route_of(const struct handle_line *line)
{
	return (uint16_t)(line->way >> 32) | (uint32_t)(line->names >> 56) << 16;
}

static inline void store16(uint8_t *p, uint16_t value)
{
	memcpy(p, &value, sizeof(value));
}

static inline uint64_t destination_sum(const struct handle_line *line, uint64_t handle)
{
	return line->peer[0] + datagram_be16((uint16_t)(line->ports >> 16)) + (handle >> 32) +
	       (uint32_t)handle;
}

// Returns the sum behind a stored checksum, less a part of it (RFC 1624).
static inline uint64_t sum_without(const uint8_t *checksum, uint64_t part)
{
	uint16_t stored;
	memcpy(&stored, checksum, sizeof(stored));
	return (uint16_t)~stored + (0xFFFFull << 32) - part;
}

// Describes the copy that was finished last.
static inline struct model model_of(const struct pass *copies, const struct original *original,
	const struct handle_line *line, uint64_t handle)
{
	const struct rte_mbuf *mbuf = copies->out[copies->out_count - 1];
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const unsigned ip = mbuf->data_len - original->length - AT_HANDLE;
	return (struct model){
		.frame = frame,
		.length = mbuf->data_len,
		.ip = ip,
		.route = route_of(line),
		.epoch = (uint32_t)line->way,
		.port = copies->out_port[copies->out_count - 1],
		.ip_sum = sum_without(frame + ip + AT_IP_CHECKSUM, line->peer[0]),
		.udp_sum = sum_without(frame + ip + AT_CHECKSUM, destination_sum(line, handle)),
	};
}

static inline void send_clone(struct pass *copies, struct rte_mbuf *mbuf, const struct model *model,
	const struct handle_line *line, uint64_t handle)
{
	const uint16_t checksum =
		(uint16_t)~checksum_fold(model->udp_sum + destination_sum(line, handle));
	uint8_t *p = rte_pktmbuf_mtod(mbuf, uint8_t *), *ip = p + model->ip;
	mbuf->pkt_len = mbuf->data_len = (uint16_t)model->length;
	memcpy(p, model->frame, model->length);
	store16(ip + AT_IP_CHECKSUM, (uint16_t)~checksum_fold(model->ip_sum + line->peer[0]));
	relay_store32(ip + AT_DESTINATION, (uint32_t)line->peer[0]);
	store16(ip + AT_PORT, datagram_be16((uint16_t)(line->ports >> 16)));
	store16(ip + AT_CHECKSUM, checksum != 0 ? checksum : 0xFFFF);
	relay_store64(ip + AT_HANDLE, handle);
	pass_send(copies, mbuf, model->port);
}

// ---- the stage ----

// A frame that has receivers.
struct frame {
	const uint8_t *payload;
	unsigned size, count;
};

// handles: of the receivers, and AHEAD more.
static void fan_out(struct pass *copies, const struct frame *frame, const uint64_t *handles)
{
	struct worker *worker = copies->burst.worker;
	const struct handle *lines = worker->handles->lines;
	const unsigned count = frame->count;
	const struct original original = original_of(frame->payload, frame->size);
	struct model model = {0};
	if (rte_pktmbuf_alloc_bulk(worker->pool, copies->burst.mbufs, count) != 0) {
		worker->stats.drop[DROP_no_mbuf] += count;
		return;
	}
	for (unsigned i = 0; i < count; i++) {
		const uint64_t handle = handles[i];
		struct handle_line line;
		__builtin_prefetch(&lines[odd_index(handles[i + AHEAD])]);
		const bool ipv4 = read_line(lines, handle, NET_IPV4, &line);
		// A next hop that is as young as the model's is valid, too.
		if (__builtin_expect(ipv4 && model.frame != NULL &&
					     route_of(&line) == model.route &&
					     (int32_t)((uint32_t)line.way - model.epoch) >= 0,
			    1)) {
			send_clone(copies, copies->burst.mbufs[i], &model, &line, handle);
			continue;
		}
		relay_store64(pass_frame(copies, i), handle);
		memcpy(pass_frame(copies, i) + NATIVE_BY_HANDLE_HEADER, frame->payload,
			frame->size);
		if (ipv4 && send_cached(copies, i, &original, &line, handle, NET_IPV4)) {
			model = model_of(copies, &original, &line, handle);
		} else {
			model.frame = NULL; // it may leave now
			send_other(copies, i, &original, handle);
		}
	}
	stage_transmit(copies);
	copies->out_count = 0;
	worker->stats.event[EVENT_room_copies] += count;
	worker->stats.event[EVENT_room_bytes] += (uint64_t)count * frame->size;
}

static struct room *room_of(const struct pass *pass, unsigned at, unsigned *seat)
{
	struct room_place place;
	memcpy(&place, &pass->room_place[at], sizeof(place));
	*seat = place.seat;
	return &pass->burst.worker->handles->rooms->all[place.room];
}

// Checks and counts a packet, and writes the handles of its receivers.
static struct frame address(struct pass *pass, unsigned at, uint64_t *handles)
{
	const struct headers *h = &pass->burst.headers[at];
	struct stats *stats = &pass->burst.worker->stats;
	uint8_t *payload = pass_frame(pass, at) + h->payload_offset + NATIVE_BY_HANDLE_HEADER;
	struct frame frame = {payload, h->payload_length - (unsigned)NATIVE_BY_HANDLE_HEADER, 0};
	unsigned sender;
	struct room *room = room_of(pass, at, &sender);
	struct room_row *row = &room->rows[sender];
	tally_add(&row->came);
	if (!room_payload_valid(payload, frame.size)) {
		stats->drop[DROP_room_malformed]++;
		return frame;
	}
	if (!affords(pass, row, payload[ROOM_AT_TO] != 0, frame.size)) {
		stats->drop[DROP_room_budget]++;
		return frame;
	}
	stats->event[EVENT_room_frames]++;
	payload[ROOM_AT_FROM] = (uint8_t)sender;
	for (uint32_t rest = receivers_of(room, sender, payload); rest != 0; rest &= rest - 1) {
		const unsigned seat = (unsigned)__builtin_ctz(rest);
		handles[frame.count++] =
			atomic_load_explicit(&room->handle[seat], memory_order_relaxed);
		tally_add(&row->copies[seat]);
	}
	return frame;
}

// Lets the cache misses of all rooms overlap. The second loop fetches what only high seats need.
static void fetch_rooms(const struct pass *pass)
{
	unsigned seat;
	for (unsigned i = 0; i < pass->room.count; i++) {
		const struct room *room = room_of(pass, pass->room.at[i], &seat);
		fetch_start(room);
		fetch_start(room->handle);
		fetch_start(&room->rows[seat]);
	}
	for (unsigned i = 0; i < pass->room.count; i++) {
		const struct room *room = room_of(pass, pass->room.at[i], &seat);
		const uint32_t present = room->present;
		for (unsigned first = 8; first < ROOM_MEMBERS && present >> first != 0;
			first += 8) {
			fetch_start(&room->listeners[seat]);
			fetch_start(&room->handle[first]);
			fetch_start(&room->rows[seat].copies[first + 7]);
		}
	}
}

void stage_room_copy(struct pass *pass)
{
	const struct pass_list *list = &pass->room;
	const unsigned count = list->count;
	uint64_t handles[BURST_MAX * (ROOM_MEMBERS - 1) + AHEAD], *next = handles;
	struct rte_mbuf *mbufs[BURST_MAX];
	struct frame frames[BURST_MAX];
	struct pass copies;
	fetch_rooms(pass);
	for (unsigned i = 0; i < count; i++) {
		mbufs[i] = pass->burst.mbufs[list->at[i]];
		frames[i] = address(pass, list->at[i], next);
		next += frames[i].count;
	}
	memset(next, 0, AHEAD * sizeof(*next));
	pass_begin(&copies, pass->burst.worker, API_NO_PORT, pass->burst.now);
	next = handles;
	for (unsigned i = 0; i < count; i++) {
		if (frames[i].count > 0)
			fan_out(&copies, &frames[i], next);
		next += frames[i].count;
	}
	rte_pktmbuf_free_bulk(mbufs, count);
}
