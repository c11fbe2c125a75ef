// SPDX-License-Identifier: BSD-3-Clause
// Shared declarations for the code that sends and receives on trunks. A trunk is an encrypted link
// over UDP to another relay (docs/protocol/native.md). Two relays without a direct path tunnel
// their trunk through a third relay.
// - A frame is one encrypted datagram of a trunk. To "seal" is to encrypt, and to "open" is to
//   decrypt.
// - `slot` is a trunk's index in the table of trunks, and `generation` counts the slot's reuses.
// - `line` is the state that one worker (packet thread) keeps for a trunk. No other worker uses it.
// - `pass` holds the burst of packets that the worker is processing, and `at` is an index into it.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/trunks.h"

// Events of a trunk that a worker reports to the main lcore.
enum trunk_event_kind {
	TRUNK_EVENT_HEARD = 1, // the first frame under a new key has arrived
	// The other relay has sent a frame from a new IP address or port.
	TRUNK_EVENT_PLACE,
	TRUNK_EVENT_PING,
	TRUNK_EVENT_PONG,
	// Asks the main lcore to send trunk_event.message to the other relay. A worker asks this if
	// it cannot use the trunk itself, for example because it has no valid key.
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
			// The source IP address and port of the frame that caused this event.
			struct net_endpoint remote;
			// For the path probe PING and its answer PONG: a value that the PING's
			// sender chooses, and that the PONG echoes.
			uint64_t time;
			// True if the frame that caused this event came through a third relay.
			bool carried;
			uint8_t transaction[NATIVE_TRANSACTION_SIZE];
		};
		uint8_t message[48];
	};
};

// Reports an event of a trunk to the main lcore (implemented in worker/trunk_doors.c).
void worker_trunk_event(struct worker *worker, const struct trunk_event *event);
// Passes a message that arrived on a trunk to the control plane, and takes ownership of the mbuf.
// `punt` is the metadata that goes with the message. The caller need not set its members `remote`,
// `server`, `length` and `worker`.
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

// Decrypts frames that were tunnelled through a third relay. Each packet in `list` arrived as a
// frame inside another frame. The caller has decrypted the outer frame, and has set the packet's
// entry in pass->burst.headers[] to describe the inner frame.
void trunk_open_carried(struct pass *pass, const struct pass_list *list);
// Handles packet `at`, a message of the handshake that sets up a trunk: HELLO, COOKIE or PART.
void trunk_handshake(struct pass *pass, unsigned at);
// Handles the control message in packet `at`, which is a decrypted frame. `carried` is true if the
// frame was tunnelled through a third relay.
void trunk_control(
	struct pass *pass, unsigned at, uint32_t slot, uint16_t generation, bool carried);
// Passes the message in packet `at` to the control plane, with the metadata `punt`. Drops the
// packet instead if its source prefix, or all sources together, exceed the rate limit for such
// messages. Takes ownership of the packet.
void trunk_punt(struct pass *pass, unsigned at, struct api_trunk_punt *punt);

// A 16-byte vector for writing a frame's header or nonce with a single store. The cipher loads all
// 16 bytes right afterwards, so smaller stores would stall store forwarding.
typedef uint64_t trunk_pair __attribute__((vector_size(16), aligned(1), may_alias));
static inline void trunk_nonce(uint8_t out[static 16], const struct trunk_frame *frame)
{
	const uint64_t number = __builtin_bswap64(frame->number);
	*(trunk_pair *)out = (trunk_pair){frame->sequence_space | number << 32, number >> 32};
}
static inline void trunk_header(
	uint8_t out[static TRUNK_FRAME_HEADER], const struct trunk_frame *frame)
{
	const uint64_t first = TRUNK_FIRST | (uint64_t)TRUNK_FRAME << 8 |
			       (uint64_t)frame->sequence_space << 16 |
			       (uint64_t)__builtin_bswap32(frame->index) << 32;
	*(trunk_pair *)out = (trunk_pair){first, __builtin_bswap64(frame->number)};
}

// Applies the trunk's rate limit: takes `bytes` from this worker's token bucket for the trunk.
// Returns false, and takes nothing, if the bucket has too few. The rate is
// worker->native->trunk_bytes a second, and the bucket holds one second's worth. A trunk that the
// operator has configured (API_TRUNK_PEER) has no limit.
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

// Hands packet `at`, unchanged, to another worker if this one may not send on the trunk. Returns
// true if it has done so. A packet that came from another worker is not handed on again.
//
// The other relay accepts frames from only line->sequence_spaces senders. So only the workers with
// an id below that number may send.
static inline bool trunk_hand_off(struct pass *pass, unsigned at, const struct trunk_line *line)
{
	struct worker *worker = pass->burst.worker;
	struct packet_private *private = rte_mbuf_to_priv(pass->burst.mbufs[at]);
	if (worker->id < line->sequence_spaces || pass->handed)
		return false;
	private->flow = pass->burst.headers[at].source_port;
	worker_hand_off(worker, worker->id % line->sequence_spaces, pass->burst.mbufs[at],
		pass->burst.port);
	return true;
}

// Queues the payload of packet `at` for encryption into the trunk in `slot`. TRUNK_FRAME_HEADER
// bytes must be free between the packet's headers and its payload.
static inline void trunk_seal_later(struct pass *pass, unsigned at, uint32_t slot)
{
	pass->trunk_slot[at] = slot;
	pass_list_add(&pass->seal, at);
}

// Encrypts and sends the packets in `pass`, each on its trunk. Other workers have handed them over
// (marked PACKET_INTO_TRUNK), because only some workers may send on a given trunk.
void trunk_seal_handed(struct pass *pass);

// Encrypts `size` bytes at `inside` in place as one trunk frame. Writes the frame's header before
// them, and the authentication tag after them. Returns the frame's size, or 0 if this worker has no
// key for the trunk.
size_t trunk_seal_bytes(struct worker *worker, struct trunk_line *line, uint8_t *inside,
	size_t size, uint32_t tick);
