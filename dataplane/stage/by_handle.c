// SPDX-License-Identifier: BSD-3-Clause
// Data by handle (docs/protocol/native.md, first byte 6): the voice fast path. The header names a
// line of table/handles.h, which has all that the packet needs; nothing is hashed and nothing
// written. A handle is bound to the transport address that it was opened from: from elsewhere the
// packet goes nowhere and is answered by a path check. On the way the handle becomes the peer's,
// index ^ 1. If the peer is at another relay, far_data.c takes the packet. Owner worker.
#include "dataplane/stage/far.h"
#include "dataplane/stage/handle_line.h"
#include "dataplane/stage/native_answer.h"
#include "dataplane/stage/relay_usual.h"
#include "dataplane/stage/room_copy.h"
#include "dataplane/table/fetch.h"
#include "dataplane/table/handles.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/tallies.h"

static const uint8_t *listen_address(const struct pass *pass, unsigned server)
{
	return pass->burst.worker->addresses->listen[server & SERVER_INDEX_MASK].bytes;
}

// word: as received. The index is the header's last number, and its last bit is whose it is.
static inline void peer_name(uint8_t *payload, uint64_t word)
{
	payload[NATIVE_BY_HANDLE_HEADER - 1] = (uint8_t)(word ^ 1);
}

static uint32_t outgoing_checksum(struct worker *worker, const uint8_t *frame,
	const struct headers *h, unsigned family, uint16_t delta)
{
	uint16_t received;
	uint32_t instead;
	if (!relay_checksum_whole(worker, frame, h, family, &received, &instead))
		return instead;
	return relay_checksum_update(received, 0, delta);
}

static __attribute__((noinline)) void forward_unusual(struct pass *pass, unsigned at,
	uint32_t index, uint32_t sequence, const struct handle_fields *line)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	uint8_t *payload = pass_frame(pass, at) + h->payload_offset;
	uint16_t hop = line->to_peer;
	uint32_t epoch = line->hop_epoch;
	struct relay_path path = {
		.packet =
			{
				.source = listen_address(pass, line->peer_server),
				.destination = line->peer,
				.source_port =
					own_server_port(worker->addresses, line->peer_server),
				.destination_port = line->peer_port,
				.family = line->flags & HANDLE_PEER_IPV6 ? NET_IPV6 : NET_IPV4,
				.way = server_way(line->peer_server),
			},
		.cache = {&hop, NULL, &epoch},
		.payload_offset = h->payload_offset,
		.payload_length = h->payload_length,
	};
	if (line->flags & HANDLE_COUNTED)
		tally_came(worker->handles, index);
	header_fields_set(&path.packet, h, path.payload_length);
	bool admitted = relay_admit(pass, at, &path);
	if (hop != line->to_peer || epoch != line->hop_epoch)
		handles_hop_set(worker->handles, index, sequence, hop, epoch);
	if (!admitted)
		return;
	uint32_t checksum =
		outgoing_checksum(worker, pass_frame(pass, at), h, path.packet.family, line->delta);
	peer_name(payload, index);
	if (line->flags & HANDLE_COUNTED)
		tally_went(worker->handles, index);
	worker->stats.event[EVENT_by_handle_packets]++;
	worker->stats.event[EVENT_by_handle_bytes] += h->payload_length - NATIVE_BY_HANDLE_HEADER;
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
}

// Nothing that is relayed.
static __attribute__((noinline)) void refuse(
	struct pass *pass, unsigned at, uint64_t word, enum handle_verdict verdict)
{
	const struct native_handle handle = {(uint16_t)(word >> 32), (uint32_t)word};
	switch (verdict) {
	case HANDLE_ELSEWHERE:
		if (pass->burst.headers[at].payload_length < NATIVE_PATH_CHALLENGE_SIZE)
			pass_drop(pass, at, DROP_handle_source);
		else
			native_answer_path_challenge(pass, at, &handle, NULL);
		return;
	case HANDLE_BUSY:
		pass_drop(pass, at, DROP_handle_busy);
		return;
	default:
		if (!native_answer_closed(pass, at, handle))
			pass_drop(pass, at, DROP_handle_unknown);
	}
}

// Whatever is not usual: everything is asked once more, with patience for a line that is being
// written.
static __attribute__((noinline)) void forward_patient(struct pass *pass, unsigned at, uint64_t word)
{
	const struct headers *h = &pass->burst.headers[at];
	const struct native_handle handle = {(uint16_t)(word >> 32), (uint32_t)word};
	struct handle_fields line;
	struct client_key source;
	uint32_t sequence;
	if (!handle_well_formed(h, word)) {
		pass_drop(pass, at, DROP_native_malformed);
		return;
	}
	native_source(&source, pass, at, h);
	enum handle_verdict verdict = handles_read(
		pass->burst.worker->handles, handle, &source, pass->tick, &line, &sequence);
	if (verdict == HANDLE_HERE && line.flags & HANDLE_PEER_FAR)
		far_send(pass, at, handle.index, &line);
	else if (verdict == HANDLE_HERE && line.flags & HANDLE_ROOM)
		pass_add_room(pass, at, &line);
	else if (verdict == HANDLE_HERE)
		forward_unusual(pass, at, handle.index, sequence, &line);
	else
		refuse(pass, at, word, verdict);
}

// Returns the line of an index, or the first line if the index is outside of the table.
static inline const struct handle *line_of(const struct handles *handles, uint32_t index)
{
	return &handles->lines[index < handles->count ? index : 0];
}

// handle: line_of the word. h: of the packet, and whether it is a plain one; from, to: families;
// all but h constants. True: relayed. False: nothing has changed. The plain way does not count, and
// so asks no more than it would without.
static inline __attribute__((always_inline)) bool forward_usual(struct pass *pass, unsigned at,
	uint64_t word, const struct handle *handle, const struct headers *h, bool plain,
	unsigned from, unsigned to)
{
	const unsigned other = HANDLE_PEER_IPV6 | HANDLE_PEER_FAR | (plain ? HANDLE_COUNTED : 0u);
	const struct worker *worker = pass->burst.worker;
	uint8_t *payload = pass_frame(pass, at) + h->payload_offset;
	struct handle_line line;
	if (__builtin_expect(
		    !handle_well_formed(h, word) || (uint32_t)word >= worker->handles->count, 0))
		return false;
	handle_line_read(handle, h->source, from, to, &line);
	// A line that is not live has zeros for a client, which no source is (source.h).
	if (__builtin_expect(
		    line.different != 0 ||
			    (line.flags & other) != (to == NET_IPV6 ? HANDLE_PEER_IPV6 : 0u),
		    0))
		return false;
	if (__builtin_expect(
		    handle_line_other(&line, word, pass->server[at], h->source_port) != 0 ||
			    ticks_passed((uint32_t)(line.ports >> 32), pass->tick),
		    0))
		return false;
	const unsigned peer_server = (unsigned)(line.names >> 56);
	const struct relay_usual u = {
		.source = listen_address(pass, peer_server),
		.destination = (const uint8_t *)line.peer,
		.source_port = own_server_port(worker->addresses, peer_server),
		.destination_port = (uint16_t)(line.ports >> 16),
		.hop = (uint16_t)(line.way >> 32),
		.epoch = (uint32_t)line.way,
		.offset = h->payload_offset,
		.length = h->payload_length,
		.comes = line.way >> 48,
	};
	if (!(plain ? relay_usual_plain(pass, at, payload, &u) : relay_usual(pass, at, to, &u)))
		return false;
	peer_name(payload, word);
	return true;
}

// Functions of their own, so that the usual of the usual has the loop for itself.
static __attribute__((noinline)) bool forward_4_to_6(struct pass *pass, unsigned at, uint64_t word)
{
	return forward_usual(pass, at, word, line_of(pass->burst.worker->handles, (uint32_t)word),
		&pass->burst.headers[at], false, NET_IPV4, NET_IPV6);
}

static __attribute__((noinline)) bool forward_6_to_6(struct pass *pass, unsigned at, uint64_t word)
{
	return forward_usual(pass, at, word, line_of(pass->burst.worker->handles, (uint32_t)word),
		&pass->burst.headers[at], false, NET_IPV6, NET_IPV6);
}

static __attribute__((noinline)) bool forward_6_to_4(struct pass *pass, unsigned at, uint64_t word)
{
	return forward_usual(pass, at, word, line_of(pass->burst.worker->handles, (uint32_t)word),
		&pass->burst.headers[at], false, NET_IPV6, NET_IPV4);
}

static __attribute__((noinline)) bool forward_4_to_4(struct pass *pass, unsigned at, uint64_t word)
{
	return forward_usual(pass, at, word, line_of(pass->burst.worker->handles, (uint32_t)word),
		&pass->burst.headers[at], false, NET_IPV4, NET_IPV4);
}

// Flags of a line, as a first look.
static inline uint8_t flags_of(const struct pass *pass, uint64_t word)
{
	const struct handles *handles = pass->burst.worker->handles;
	return (uint32_t)word < handles->count ? handles->lines[(uint32_t)word].fields.flags : 0;
}

// Packets of pairs with a tally. Their lines are sent for, and written after the burst.
struct counted {
	unsigned count;
	uint32_t index[BURST_MAX];
};

static inline void count_later(const struct pass *pass, uint32_t index, struct counted *counted)
{
	__builtin_prefetch(&pass->burst.worker->handles->tallies[index], 1);
	counted->index[counted->count++] = index;
}

static __attribute__((noinline)) void count_now(
	const struct handles *handles, const struct counted *counted)
{
	for (unsigned i = 0; i < counted->count; i++) {
		tally_came(handles, counted->index[i]);
		tally_went(handles, counted->index[i]);
	}
}

static __attribute__((noinline)) void forward(struct pass *pass, unsigned at, uint64_t word,
	struct relay_tally *tally, struct counted *counted)
{
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t flags = flags_of(pass, word);
	if (flags & (HANDLE_PEER_FAR | HANDLE_ROOM)) {
		forward_patient(pass, at, word);
		return;
	}
	const unsigned bytes = h->payload_length - (unsigned)NATIVE_BY_HANDLE_HEADER;
	bool usual = h->family == NET_IPV4
			     ? forward_4_to_4(pass, at, word) || forward_4_to_6(pass, at, word)
			     : forward_6_to_6(pass, at, word) || forward_6_to_4(pass, at, word);
	if (usual) {
		tally->packets++;
		tally->bytes += bytes;
		if (flags & HANDLE_COUNTED)
			count_later(pass, (uint32_t)word, counted);
	} else {
		forward_patient(pass, at, word);
	}
}

// A plain packet between two ends with IPv4. Returns the application's bytes, or -1: not usual.
static inline __attribute__((always_inline)) int forward_plain(
	struct pass *pass, unsigned at, const struct handle *handle)
{
	struct headers h;
	const uint8_t *payload = pass_plain(pass, at, NET_IPV4, &h);
	const uint64_t word = __builtin_bswap64(headers_load64(payload));
	const int bytes = h.payload_length - NATIVE_BY_HANDLE_HEADER;
	return forward_usual(pass, at, word, handle, &h, true, NET_IPV4, NET_IPV4) ? bytes : -1;
}

// Brings the lines of all handles into the cache. No work could overlap with them, and fetch_start
// measures slower than the loads alone.
static void lines_fetch(
	const struct pass *pass, const struct pass_list *list, const void **restrict lines)
{
	const struct handles *handles = pass->burst.worker->handles;
	const unsigned count = list->count, plain = pass->plain_handles;
	for (unsigned i = 0; i < count; i++) {
		const unsigned at = list->at[i];
		const unsigned offset =
			i < plain ? pass->plain_offset[at] : pass->burst.headers[at].payload_offset;
		const uint32_t index = __builtin_bswap32(
			relay_load32(pass_frame(pass, at) + offset + NATIVE_BY_HANDLE_HEADER - 4));
		lines[i] = line_of(handles, index);
	}
	fetch_wait(lines, count);
}

void stage_by_handle(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	const struct pass_list *list = &pass->native[PASS_BY_HANDLE];
	const unsigned count = list->count, plain = pass->plain_handles;
	struct relay_tally tally = {.packets = plain};
	struct counted counted;
	counted.count = pass->room.count = 0;
	const void *lines[BURST_MAX];
	lines_fetch(pass, list, lines);
	for (unsigned i = 0; i < count; i++) {
		const unsigned at = list->at[i];
		if (__builtin_expect(i < plain, 1)) {
			int bytes = forward_plain(pass, at, lines[i]);
			if (__builtin_expect(bytes >= 0, 1)) {
				tally.bytes += (unsigned)bytes;
				continue;
			}
			const unsigned far = far_send_usual(pass, i);
			if (far != 0) {
				tally.packets -= far;
				i += far - 1;
				continue;
			}
			tally.packets--;
			pass_plain(pass, at, NET_IPV4, &pass->burst.headers[at]);
		}
		forward(pass, at, handle_word(pass, at), &tally, &counted);
	}
	if (counted.count > 0)
		count_now(worker->handles, &counted);
	relay_count(worker, &tally, EVENT_by_handle_packets, EVENT_by_handle_bytes);
	if (pass->room.count > 0)
		stage_room_copy(pass);
}
