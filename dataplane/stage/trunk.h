// SPDX-License-Identifier: BSD-3-Clause
// Declarations that the steps of the packet path share for trunks. A trunk is an encrypted link to
// another relay (docs/protocol/native.md, first byte 8). Its encrypted datagrams are called frames.
// A `slot` and a `generation` identify a trunk, and `at` is a packet's index in the burst.
//
//    from a relay   trunk_open -> from_relay (data by address) -> transmit
//                              -> from_far (data by handle) -> transmit
//                              -> transit (for another relay: -> trunk_seal; for us: decrypt)
//                              -> trunk_control (PING, PONG, messages about calls, or for the
//                              control plane)
//    from a client  by_address -> to_relay -> trunk_seal -> transmit
//                   by_handle -> trunk_seal -> transmit
//
// Each worker calls these functions on its own state only.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/trunks.h"

// Events of a trunk that a worker reports to the main lcore.
enum trunk_event_kind {
	TRUNK_EVENT_HEARD = 1, // the first frame under a new key has arrived
	TRUNK_EVENT_PLACE,     // a frame has come from an address other than the trunk's
	TRUNK_EVENT_PING,
	TRUNK_EVENT_PONG,
	// Asks the main lcore to send a message, because this worker cannot send in the trunk.
	TRUNK_EVENT_SAY,
	TRUNK_EVENT_CHAFF, // a dummy frame (cover traffic) has arrived and asks for an answer
};
struct trunk_event {
	uint32_t slot;
	uint16_t generation;
	uint8_t kind;
	uint8_t size; // bytes used in `message`
	union {
		struct {
			struct net_endpoint remote; // the frame's source address
			uint64_t time;              // the `time` field of a PING or PONG
			// a third relay forwarded the frame inside another trunk's frame
			bool carried;
			uint8_t transaction[NATIVE_TRANSACTION_SIZE];
		};
		uint8_t message[48];
	};
};

// Reports an event to the main lcore. worker/trunk_doors.c implements this function and the next.
void worker_trunk_event(struct worker *worker, const struct trunk_event *event);
// Passes a message from a trunk to the control plane, and takes ownership of the mbuf. This
// function fills in the members `remote`, `server`, `length` and `worker` of the description
// `punt`.
void worker_punt_trunk(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	const struct api_trunk_punt *punt);

static inline struct trunks *trunks_of(const struct worker *worker)
{
	return worker->native->trunks;
}

static inline struct net_endpoint trunk_source(const struct headers *h)
{
	struct net_endpoint source = {.port = h->source_port};
	source.address =
		h->family == NET_IPV4 ? net_address_v4(h->source) : net_address_v6(h->source);
	return source;
}

// Returns true if `address`, of the packet's family, equals the packet's source address. Each
// memcmp has a constant length, so that the compiler inlines it.
static inline bool same_source(const uint8_t *address, const struct headers *h)
{
	return h->family == NET_IPV4 ? memcmp(address, h->source, 4) == 0
				     : memcmp(address, h->source, 16) == 0;
}

// Decrypts the frames in `list`, which a third relay has forwarded inside the frames of its own
// trunk. pass->burst.headers[] must describe the inner frames.
void trunk_open_carried(struct pass *pass, const struct pass_list *list);
// Handles packet `at`, a message of the handshake that sets up a trunk: HELLO, COOKIE or PART.
void trunk_handshake(struct pass *pass, unsigned at);
// Handles the control message in packet `at`, which is a decrypted frame. `carried` is true if a
// third relay has forwarded the frame inside another trunk's frame.
void trunk_control(
	struct pass *pass, unsigned at, uint32_t slot, uint16_t generation, bool carried);
// Passes packet `at` to the control plane, if its source's rate limit and the total limit allow
// that. Takes ownership of the packet.
void trunk_punt(struct pass *pass, unsigned at, struct api_trunk_punt *punt);

// 16 bytes that are written by a single store: a frame's header, or its nonce. The cipher loads
// them as a whole right afterwards, and several smaller stores would stall store forwarding.
typedef uint64_t trunk_pair __attribute__((vector_size(16), aligned(1), may_alias));
static inline void trunk_nonce(uint8_t out[static 16], const struct trunk_frame *frame)
{
	const uint64_t number = __builtin_bswap64(frame->number);
	*(trunk_pair *)out = (trunk_pair){frame->lane | number << 32, number >> 32};
}
static inline void trunk_header(
	uint8_t out[static TRUNK_FRAME_HEADER], const struct trunk_frame *frame)
{
	const uint64_t first = TRUNK_FIRST | (uint64_t)TRUNK_FRAME << 8 |
			       (uint64_t)frame->lane << 16 |
			       (uint64_t)__builtin_bswap32(frame->index) << 32;
	*(trunk_pair *)out = (trunk_pair){first, __builtin_bswap64(frame->number)};
}

// Charges `bytes` to this worker's rate limit for the trunk whose state is `line`. The limit is a
// token bucket that holds one second at the rate native->trunk_bytes. Returns false, and charges
// nothing, if the limit is exceeded. A trunk that the operator has configured (API_TRUNK_PEER) has
// no limit.
static inline bool trunk_try_charge(
	const struct worker *worker, struct trunk_line *line, unsigned bytes, uint32_t tick)
{
	const struct native_settings *native = worker->native;
	const uint32_t elapsed = tick - line->spent_tick;
	line->used_tick = tick;
	if (line->flags & API_TRUNK_PEER)
		return true;
	if (elapsed != 0) {
		if (__builtin_expect(line->spent == UINT32_MAX, 0))
			line->spent = (uint32_t)(native->trunk_bytes -
						 native->trunk_bytes / TRUNK_FIRST_PART);
		const uint64_t regained = elapsed * native->trunk_bytes_tick;
		line->spent = line->spent > regained ? line->spent - (uint32_t)regained : 0;
		line->spent_tick = tick;
	}
	if ((uint64_t)line->spent + bytes > native->trunk_bytes)
		return false;
	line->spent += bytes;
	return true;
}

// Passes a client's packet, unchanged, to another worker if this worker cannot send in the trunk.
// Only workers with an id below line->lanes can. Returns true if it has passed the packet on.
// Returns false if this worker can send, or if the packet was handed over before.
static inline bool trunk_hand_off(struct pass *pass, unsigned at, const struct trunk_line *line)
{
	struct worker *worker = pass->burst.worker;
	struct packet_private *private = rte_mbuf_to_priv(pass->burst.mbufs[at]);
	if (worker->id < line->lanes || pass->handed)
		return false;
	private->flow = pass->burst.headers[at].source_port;
	worker_hand_off(worker, worker->id % line->lanes, pass->burst.mbufs[at], pass->burst.port);
	return true;
}

// Queues the payload of packet `at` for encryption into the trunk in `slot`. TRUNK_FRAME_HEADER
// bytes must be free between the packet's headers and its payload.
static inline void trunk_seal_later(struct pass *pass, unsigned at, uint32_t slot)
{
	pass->trunk_slot[at] = slot;
	pass_list_add(&pass->seal, at);
}

// Encrypts packets that other workers have handed to this worker, because they cannot send in the
// packets' trunks. Such packets are marked PACKET_INTO_TRUNK.
void trunk_seal_handed(struct pass *pass);

// Encrypts `size` bytes at `inside` in place as one trunk frame. Writes the frame's header before
// them, and the authentication tag after them. Returns the frame's size, or 0 if this worker has no
// key for the trunk.
size_t trunk_seal_bytes(struct worker *worker, struct trunk_line *line, uint8_t *inside,
	size_t size, uint32_t tick);
