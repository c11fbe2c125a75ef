// SPDX-License-Identifier: BSD-3-Clause
// Data by handle across trunks, both ways: from our client into a frame, and out of a frame to our
// client. On the way the handle becomes that of the next one who has to look it up. See far.h.
// Owner worker.
#include "dataplane/stage/deliver.h"
#include "dataplane/stage/far.h"
#include "dataplane/stage/handle_line.h"
#include "dataplane/stage/icmp_reply.h"
#include "dataplane/stage/native_answer.h"
#include "dataplane/stage/room_copy.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/tallies.h"

// ---- into a frame ----

// Its client may send as much as fits, and hears of it as of any link that is too small.
static __attribute__((noinline)) void too_big(struct pass *pass, unsigned at, unsigned room)
{
	const struct headers *h = &pass->burst.headers[at];
	const unsigned headers = (unsigned)(h->l4_offset - h->l3_offset) + HEADERS_UDP_LENGTH;
	icmp_reply_send(pass, at, ICMP_REPLY_TOO_BIG, headers + room);
	pass_drop(pass, at, DROP_too_big);
}

// went: into a frame.
static inline void count(const struct worker *worker, uint32_t index, uint8_t flags, bool went)
{
	if (__builtin_expect(flags & HANDLE_COUNTED, 0)) {
		tally_came(worker->handles, index);
		if (went)
			tally_went(worker->handles, index);
	}
}

void far_send(struct pass *pass, unsigned at, uint32_t index, const struct handle_fields *line)
{
	struct worker *worker = pass->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	const struct headers *h = &pass->burst.headers[at];
	struct api_trunk_place to;
	memcpy(&to, line->peer, sizeof(to));
	const struct trunk_line *trunk = trunks ? trunks_line(trunks, worker->id, to.slot) : NULL;
	bool went = false;
	if (trunk == NULL || trunk->generation != to.generation) {
		pass_drop(pass, at, DROP_trunk_down);
	} else if (to.far_handle[0] == 0) {
		pass_drop(pass, at, DROP_handle_not_joined);
	} else if (h->payload_length > trunk->room) {
		too_big(pass, at, trunk->room);
	} else if (trunk->key != NULL) {
		memcpy(pass_frame(pass, at) + h->payload_offset, to.far_handle,
			sizeof(to.far_handle));
		worker->stats.event[EVENT_by_handle_packets]++;
		worker->stats.event[EVENT_by_handle_bytes] +=
			h->payload_length - NATIVE_BY_HANDLE_HEADER;
		trunk_seal_later(pass, at, to.slot);
		went = true;
	} else if (trunk_hand_off(pass, at, trunk)) {
		return; // counted by the worker that seals it
	} else {
		pass_drop(pass, at, DROP_trunk_down);
	}
	count(worker, index, line->flags, went);
}

// Whether it goes into a frame of that trunk.
static inline bool fits(
	const struct trunk_line *trunk, const struct handle_line *line, const struct headers *h)
{
	return (trunk->generation == (uint16_t)(line->peer[0] >> 32)) & (trunk->key != NULL) &
	       (line->peer[1] != 0) & (h->payload_length <= trunk->room);
}

unsigned far_send_usual(struct pass *pass, unsigned first)
{
	struct worker *worker = pass->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	const struct handles *handles = worker->handles;
	uint64_t bytes = 0;
	unsigned i = first;
	for (; trunks != NULL && i < pass->plain_handles; i++) {
		const unsigned at = pass->native[PASS_BY_HANDLE].at[i];
		struct headers *h = &pass->burst.headers[at];
		uint8_t *payload = pass_plain(pass, at, NET_IPV4, h);
		const uint64_t word = __builtin_bswap64(handle_load64(payload));
		struct handle_line line;
		if (!handle_well_formed(h, word) || (uint32_t)word >= handles->count)
			break;
		handle_line_read(
			&handles->lines[(uint32_t)word], h->source, NET_IPV4, NET_TRUNK, &line);
		line.different |= handle_line_other(&line, word, pass->server[at], h->source_port);
		line.different |=
			(line.flags & (HANDLE_PEER_FAR | HANDLE_COUNTED)) ^ HANDLE_PEER_FAR;
		if (line.different != 0 || ticks_passed((uint32_t)(line.ports >> 32), pass->tick))
			break;
		const uint32_t slot = (uint32_t)line.peer[0];
		if (!fits(trunks_line(trunks, worker->id, slot), &line, h))
			break;
		relay_store64(payload, line.peer[1]);
		bytes += h->payload_length - (unsigned)NATIVE_BY_HANDLE_HEADER;
		trunk_seal_later(pass, at, slot);
	}
	worker->stats.event[EVENT_by_handle_packets] += i - first;
	worker->stats.event[EVENT_by_handle_bytes] += bytes;
	return i - first;
}

// ---- out of a frame ----

static inline uint8_t *payload_of(const struct pass *pass, unsigned at)
{
	return pass_frame(pass, at) + pass->burst.headers[at].payload_offset;
}

static __attribute__((noinline)) void refuse(struct pass *pass, unsigned at, uint64_t trunk,
	struct native_handle handle, enum handle_verdict verdict)
{
	static const uint8_t nothing[NATIVE_TRANSACTION_SIZE];
	// As among clients, no answer is larger than what it answers.
	if (verdict == HANDLE_NONE && pass->burst.headers[at].payload_length >= NATIVE_CLOSED_SIZE)
		far_repeat_closed(pass, handle, trunk, nothing);
	pass_drop(pass, at,
		verdict == HANDLE_BUSY        ? DROP_handle_busy
		: verdict == HANDLE_ELSEWHERE ? DROP_handle_source
					      : DROP_handle_unknown);
}

// From where the packet stands in its frame to an IPv4 client whose next hop is known, and whose
// pair is not counted. False: nothing has changed.
static inline bool one_usual(struct pass *pass, unsigned at, uint64_t word, uint64_t trunk)
{
	const struct handles *handles = pass->burst.worker->handles;
	uint8_t *payload = payload_of(pass, at);
	struct handle_line line;
	if ((uint32_t)word >= handles->count)
		return false;
	handle_line_read(&handles->lines[(uint32_t)word], (const uint8_t *)&trunk, NET_TRUNK,
		NET_IPV4, &line);
	line.different |= handle_line_other(&line, word, HANDLE_SERVER_FAR, 0);
	line.different |= line.flags & (HANDLE_PEER_IPV6 | HANDLE_COUNTED);
	if (line.different != 0 || ticks_passed((uint32_t)(line.ports >> 32), pass->tick))
		return false;
	const struct deliver_to to = {
		.client = (const uint8_t *)line.peer,
		.port = (uint16_t)(line.ports >> 16),
		.server = (uint8_t)(line.names >> 56),
		.family = NET_IPV4,
		.hop = (uint16_t)(line.way >> 32),
		.epoch = (uint32_t)line.way,
		.comes = datagram_be16((uint16_t)(word ^ 1)) +
			 (uint16_t)~datagram_be16((uint16_t)word),
	};
	if (!deliver_usual(pass, at, &to))
		return false;
	payload[NATIVE_BY_HANDLE_HEADER - 1] ^= 1;
	return true;
}

// Everything else is asked once more, with patience.
static __attribute__((noinline)) bool one_unusual(
	struct pass *pass, unsigned at, uint64_t word, uint64_t trunk)
{
	struct handles *handles = pass->burst.worker->handles;
	const struct native_handle handle = {(uint16_t)(word >> 32), (uint32_t)word};
	struct handle_fields line;
	uint32_t sequence;
	const enum handle_verdict verdict =
		handles_far_read(handles, handle, trunk, pass->tick, &line, &sequence);
	if (verdict != HANDLE_HERE) {
		refuse(pass, at, trunk, handle, verdict);
		return false;
	}
	if (line.flags & HANDLE_ROOM) {
		pass_add_room(pass, at, &line);
		return true;
	}
	struct deliver_to to = {
		.client = line.peer,
		.port = line.peer_port,
		.server = line.peer_server,
		.family = line.flags & HANDLE_PEER_IPV6 ? NET_IPV6 : NET_IPV4,
		.hop = line.to_peer,
		.epoch = line.hop_epoch,
	};
	payload_of(pass, at)[NATIVE_BY_HANDLE_HEADER - 1] ^= 1;
	deliver(pass, at, &to);
	count(pass->burst.worker, handle.index, line.flags, true);
	if (to.hop != line.to_peer || to.epoch != line.hop_epoch)
		handles_hop_set(handles, handle.index, sequence, to.hop, to.epoch);
	return true;
}

// trunk_open has sent for the lines.
void stage_from_far(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	const struct pass_list *list = &pass->from_far;
	struct relay_tally tally = {0};
	pass->room.count = 0;
	for (unsigned i = 0; i < list->count; i++) {
		const unsigned at = list->at[i];
		const uint32_t slot = pass->trunk_slot[at];
		const uint64_t word = handle_word(pass, at);
		const uint64_t trunk =
			handles_far_word(slot, trunks_line(trunks, worker->id, slot)->generation);
		const unsigned bytes = pass->burst.headers[at].payload_length;
		if (one_usual(pass, at, word, trunk) || one_unusual(pass, at, word, trunk)) {
			tally.packets++;
			tally.bytes += bytes - (unsigned)NATIVE_BY_HANDLE_HEADER;
		}
	}
	worker->stats.event[EVENT_from_relay_packets] += tally.packets;
	worker->stats.event[EVENT_from_relay_bytes] += tally.bytes;
	if (pass->room.count > 0)
		stage_room_copy(pass);
}
