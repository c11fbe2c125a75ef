// SPDX-License-Identifier: BSD-3-Clause
// See room_copy.h. The copies of one frame are a pass of their own, and leave by the usual exits.
#include "dataplane/stage/room_copy.h"

#include "dataplane/stage/deliver.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/fetch.h"
#include "dataplane/table/rooms.h"
#include "dataplane/table/tallies.h"
#include "lib/rate/token_bucket.h"

enum {
	BYTES_TO_ALL = 16000, // a second
	BYTES_TO_ONE = 64000, // a second, for all receivers together
	BYTES_LEAST = 160,    // that a datagram counts as
	DEPTH_S = 2,
	AHEAD = 2, // frames by which the prefetch of exits leads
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

// Where a copy goes.
struct receiver {
	uint64_t handle;
	uint32_t address, route, epoch; // as in struct room_exit
	uint16_t port;
};

// Reads an exit. One that is being written has no route.
static inline struct receiver receiver_of(const struct room_exit *exit)
{
	const uint32_t before = atomic_load_explicit(&exit->sequence, memory_order_acquire);
	struct receiver to = {exit->handle, exit->address, exit->route, exit->epoch, exit->port};
	atomic_thread_fence(memory_order_acquire);
	if (((before ^ atomic_load_explicit(&exit->sequence, memory_order_relaxed)) |
		    (before & 1)) != 0)
		to.route = ROOM_NO_ROUTE;
	return to;
}

// Sends a copy whose next hop is cached. family: a constant. False: nothing has changed.
static inline __attribute__((always_inline)) bool send_cached(struct pass *copies, unsigned at,
	const struct original *original, const struct receiver *to, const void *address,
	unsigned family)
{
	const struct worker *worker = copies->burst.worker;
	const unsigned server = (uint8_t)(to->route >> 16);
	struct relay_usual u = {
		.source = deliver_source(worker, server),
		.destination = address,
		.source_port = own_server_port(worker->addresses, server),
		.destination_port = to->port,
		.hop = (uint16_t)to->route,
		.epoch = to->epoch,
		.length = original->length,
	};
	u.comes = datagram_pseudo_sum(u.source, u.destination, family, 0) +
		  __builtin_bswap32(u.source_port << 16 | u.destination_port) + (to->handle >> 32) +
		  (uint32_t)to->handle;
	const struct relay_received begins = {
		.first = RELAY_IPV4_FIRST, .ttl = DATAGRAM_TTL + 1, .checksum = original->checksum};
	return relay_usual_write(copies, at, family, &u, &begins);
}

// Queues a copy for a member at another relay. That member has not paid here, so its copies count
// against the trunk's rate limit.
static void send_far(
	struct pass *copies, unsigned at, unsigned length, const struct handle_fields *line)
{
	const struct worker *worker = copies->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	struct api_trunk_place to;
	memcpy(&to, line->peer, sizeof(to));
	struct trunk_line *trunk = trunks ? trunks_line(trunks, worker->id, to.slot) : NULL;
	if (trunk == NULL || trunk->generation != to.generation) {
		pass_drop(copies, at, DROP_trunk_down);
	} else if (to.far_handle[0] == 0) {
		pass_drop(copies, at, DROP_handle_not_joined);
	} else if (!trunk_try_charge(worker, trunk, length, copies->tick)) {
		pass_drop(copies, at, DROP_trunk_budget);
	} else {
		memcpy(pass_frame(copies, at), to.far_handle, sizeof(to.far_handle));
		(void)rte_pktmbuf_append(copies->burst.mbufs[at], (uint16_t)length);
		(void)rte_pktmbuf_prepend(copies->burst.mbufs[at], TRUNK_FRAME_HEADER);
		copies->burst.headers[at] = (struct headers){
			.payload_offset = TRUNK_FRAME_HEADER, .payload_length = (uint16_t)length};
		trunk_seal_later(copies, at, to.slot);
	}
}

// Sends any other copy, and caches its next hop.
static __attribute__((noinline)) void send_other(
	struct pass *copies, unsigned at, const struct original *original, uint64_t handle)
{
	struct handles *handles = copies->burst.worker->handles;
	struct handle_fields line;
	uint32_t sequence;
	unsigned tries = 0;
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
	if (line.flags & HANDLE_PEER_FAR) {
		send_far(copies, at, original->length, &line);
		return;
	}
	const struct receiver ipv6 = {.handle = handle,
		.route = room_route(line.to_peer, line.peer_server),
		.epoch = line.hop_epoch,
		.port = line.peer_port};
	if (line.flags & HANDLE_PEER_IPV6 &&
		send_cached(copies, at, original, &ipv6, line.peer, NET_IPV6))
		return;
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

enum { NO_MODEL = 1 }; // equals no route

// A finished copy to an IPv4 client. A copy by the same next hop and own address differs from it
// only in destination, handle and checksums.
struct model {
	const uint8_t *frame;
	unsigned length, ip;   // of the frame; offset of its IP header
	uint32_t route, epoch; // NO_MODEL: there is none
	uint16_t port;
	uint64_t ip_sum, udp_sum; // of all that does not differ
};

// Offsets from the IP header.
enum { AT_IP_CHECKSUM = 10, AT_DESTINATION = 16, AT_PORT = 22, AT_CHECKSUM = 26, AT_HANDLE = 28 };

static inline void store16(uint8_t *p, uint16_t value)
{
	memcpy(p, &value, sizeof(value));
}

static inline uint64_t destination_sum(const struct receiver *to)
{
	return (uint64_t)to->address + datagram_be16(to->port) + (to->handle >> 32) +
	       (uint32_t)to->handle;
}

// Returns the sum behind a stored checksum, less a part of it (RFC 1624).
static inline uint64_t sum_without(const uint8_t *checksum, uint64_t part)
{
	uint16_t stored;
	memcpy(&stored, checksum, sizeof(stored));
	return (uint16_t)~stored + (0xFFFFull << 32) - part;
}

// Describes the copy that was finished last.
static inline struct model model_of(
	const struct pass *copies, const struct original *original, const struct receiver *to)
{
	const struct rte_mbuf *mbuf = copies->out[copies->out_count - 1];
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const unsigned ip = mbuf->data_len - original->length - AT_HANDLE;
	return (struct model){
		.frame = frame,
		.length = mbuf->data_len,
		.ip = ip,
		.route = to->route,
		.epoch = to->epoch,
		.port = copies->out_port[copies->out_count - 1],
		.ip_sum = sum_without(frame + ip + AT_IP_CHECKSUM, to->address),
		.udp_sum = sum_without(frame + ip + AT_CHECKSUM, destination_sum(to)),
	};
}

// Tells if a receiver can get a clone. A next hop that is as young as the model's is valid, too,
// unless the route to this receiver has changed.
static inline bool fits_model(
	const struct pass *copies, const struct model *model, const struct receiver *to)
{
	const uint32_t address = to->address;
	return to->route == model->route && (int32_t)(to->epoch - model->epoch) >= 0 &&
	       (__builtin_expect((int32_t)(to->epoch - copies->routes_epoch) >= 0, 1) ||
		       !route_changes_since(&copies->burst.worker->next_hops->changes, NET_IPV4,
			       (const uint8_t *)&address, to->epoch));
}

// Copies at least 32 bytes. With a call of memcpy, a clone costs a seventh more.
static inline void copy_frame(uint8_t *to, const uint8_t *from, unsigned length)
{
	enum { STEP = 32 };
	for (unsigned at = 0; at + STEP < length; at += STEP)
		memcpy(to + at, from + at, STEP);
	memcpy(to + length - STEP, from + length - STEP, STEP);
}

static inline void send_clone(struct pass *copies, struct rte_mbuf *mbuf, const struct model *model,
	const struct receiver *to)
{
	const uint16_t checksum = (uint16_t)~checksum_fold(model->udp_sum + destination_sum(to));
	uint8_t *p = rte_pktmbuf_mtod(mbuf, uint8_t *), *ip = p + model->ip;
	mbuf->pkt_len = mbuf->data_len = (uint16_t)model->length;
	copy_frame(p, model->frame, model->length);
	store16(ip + AT_IP_CHECKSUM, (uint16_t)~checksum_fold(model->ip_sum + to->address));
	relay_store32(ip + AT_DESTINATION, to->address);
	store16(ip + AT_PORT, datagram_be16(to->port));
	store16(ip + AT_CHECKSUM, checksum != 0 ? checksum : 0xFFFF);
	relay_store64(ip + AT_HANDLE, to->handle);
	pass_send(copies, mbuf, model->port);
}

// ---- the stage ----

// Loads the lines of the receivers whose exits have no route, so that these cache misses overlap.
static __attribute__((noinline)) void fetch_lines(
	const struct handles *handles, const struct room *room, uint32_t receivers)
{
	const void *lines[ROOM_MEMBERS];
	unsigned count = 0;
	for (; receivers != 0; receivers &= receivers - 1) {
		const struct receiver to = receiver_of(&room->exits[__builtin_ctz(receivers)]);
		if (to.route == ROOM_NO_ROUTE)
			lines[count++] = &handles->lines[odd_index(to.handle)];
	}
	fetch_wait(lines, count);
}

static void fan_out(struct pass *copies, const struct room *room, uint32_t receivers,
	const uint8_t *payload, unsigned size)
{
	struct worker *worker = copies->burst.worker;
	const unsigned count = (unsigned)__builtin_popcount(receivers);
	const struct original original = original_of(payload, size);
	struct model model = {.route = NO_MODEL};
	bool fetched = false;
	if (rte_pktmbuf_alloc_bulk(worker->pool, copies->burst.mbufs, count) != 0) {
		worker->stats.drop[DROP_no_mbuf] += count;
		return;
	}
	// The copies pass or fail together, so no seat is always the last.
	if (meter_wants_flows(copies) &&
		!meter_judge_flow(copies, &(struct flow_name){FLOW_ROOM, 0, {(uintptr_t)room}},
			copies->burst.mbufs, count, original.length))
		return;
	for (unsigned i = 0; i < count; i++, receivers &= receivers - 1) {
		const struct receiver to = receiver_of(&room->exits[__builtin_ctz(receivers)]);
		if (__builtin_expect(fits_model(copies, &model, &to), 1)) {
			send_clone(copies, copies->burst.mbufs[i], &model, &to);
			continue;
		}
		const uint32_t address = to.address;
		relay_store64(pass_frame(copies, i), to.handle);
		memcpy(pass_frame(copies, i) + NATIVE_BY_HANDLE_HEADER, payload, size);
		if (to.route != ROOM_NO_ROUTE &&
			send_cached(copies, i, &original, &to, &address, NET_IPV4)) {
			model = model_of(copies, &original, &to);
		} else {
			model.route = NO_MODEL; // it may leave now
			if (!fetched)
				fetch_lines(worker->handles, room, receivers);
			fetched = true;
			send_other(copies, i, &original, to.handle);
		}
	}
	if (copies->seal.count > 0)
		stage_trunk_seal(copies);
	stage_transmit(copies);
	copies->out_count = copies->seal.count = 0;
	worker->stats.event[EVENT_room_copies] += count;
	worker->stats.event[EVENT_room_bytes] += (uint64_t)count * size;
}

static struct room *room_of(const struct pass *pass, unsigned at, unsigned *seat)
{
	struct room_place place;
	memcpy(&place, &pass->room_place[at], sizeof(place));
	*seat = place.seat;
	return &pass->burst.worker->handles->rooms->all[place.room];
}

// Checks, counts and copies a packet.
static void copy(struct pass *pass, unsigned at, struct pass *copies)
{
	const struct headers *h = &pass->burst.headers[at];
	struct stats *stats = &pass->burst.worker->stats;
	uint8_t *payload = pass_frame(pass, at) + h->payload_offset + NATIVE_BY_HANDLE_HEADER;
	const unsigned size = h->payload_length - (unsigned)NATIVE_BY_HANDLE_HEADER;
	unsigned sender;
	struct room *room = room_of(pass, at, &sender);
	struct room_row *row = &room->rows[sender];
	tally_add(&row->came);
	if (!room_payload_valid(payload, size)) {
		stats->drop[DROP_room_malformed]++;
		return;
	}
	if (!affords(pass, row, payload[ROOM_AT_TO] != 0, size)) {
		stats->drop[DROP_room_budget]++;
		return;
	}
	stats->event[EVENT_room_frames]++;
	payload[ROOM_AT_FROM] = (uint8_t)sender;
	const uint32_t receivers = receivers_of(room, sender, payload);
	for (uint32_t rest = receivers; rest != 0; rest &= rest - 1)
		tally_add(&row->copies[__builtin_ctz(rest)]);
	if (receivers != 0)
		fan_out(copies, room, receivers, payload, size);
}

// Prefetches the exits and counts of the seats that are taken, eight at a time.
static inline __attribute__((always_inline)) void fetch_room(const struct pass *pass, unsigned at)
{
	unsigned seat;
	const struct room *room = room_of(pass, at, &seat);
	const uint32_t present = room->present;
	__builtin_prefetch(&room->listeners[seat]);
	__builtin_prefetch(&room->rows[seat]);
	for (unsigned first = 0; first < ROOM_MEMBERS; first += 8) {
		if ((uint8_t)(present >> first) == 0)
			continue;
		__builtin_prefetch(&room->rows[seat].copies[first + 7]);
		for (unsigned i = 0; i < 8; i += 2)
			__builtin_prefetch(&room->exits[first + i]);
	}
}

void stage_room_copy(struct pass *pass)
{
	const struct pass_list *list = &pass->room;
	const unsigned count = list->count;
	struct rte_mbuf *mbufs[BURST_MAX];
	struct pass copies;
	unsigned seat;
	for (unsigned i = 0; i < count; i++) {
		mbufs[i] = pass->burst.mbufs[list->at[i]];
		const struct room *room = room_of(pass, list->at[i], &seat);
		fetch_start(room);
		fetch_start(&room->rows[seat]);
	}
	pass_begin(&copies, pass->burst.worker, API_NO_PORT, pass->burst.now);
	for (unsigned i = 0; i < count + AHEAD; i++) {
		if (i < count)
			fetch_room(pass, list->at[i]);
		if (i >= AHEAD)
			copy(pass, list->at[i - AHEAD], &copies);
	}
	rte_pktmbuf_free_bulk(mbufs, count);
}
