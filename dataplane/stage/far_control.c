// SPDX-License-Identifier: BSD-3-Clause
// What the relays at both ends of a trunk tell each other about a call: that its client is there
// (KEEPALIVE), and that it is over (CLOSE, CLOSED). For a seat in a room, they also pass MEASURE
// and MEASURED on. See far.h. Owner worker.
#include "dataplane/stage/cell.h"
#include "dataplane/stage/control.h"
#include "dataplane/stage/deliver.h"
#include "dataplane/stage/far.h"
#include "dataplane/stage/originate.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/rooms.h"
#include "dataplane/table/tallies.h"

#include <sodium.h>

#include <errno.h>

void far_say(struct worker *worker, const struct api_trunk_place *to, const uint8_t *message,
	size_t size, uint64_t now)
{
	const struct api_trunk_send send = {
		.slot = to->slot, .generation = to->generation, .length = (uint16_t)size};
	if (size == 0 || trunks_of(worker) == NULL ||
		pipeline_trunk_send(worker, &send, message, now) != -EAGAIN)
		return;
	struct trunk_event event = {
		.slot = to->slot,
		.generation = to->generation,
		.kind = TRUNK_EVENT_SAY,
		.size = (uint8_t)size,
	};
	memcpy(event.message, message, size);
	worker_trunk_event(worker, &event);
}

bool far_repeat_closed(struct pass *pass, struct native_handle handle, uint64_t trunk,
	const uint8_t transaction[static NATIVE_TRANSACTION_SIZE])
{
	struct worker *worker = pass->burst.worker;
	struct api_trunk_place place;
	uint8_t message[FAR_MESSAGE_MAX], reason;
	if (!handles_far_closed(worker->handles, handle, trunk, pass->tick, &place, &reason))
		return false;
	const size_t size = far_closed_build(message, &place, transaction, reason);
	far_say(worker, &place, message, size, pass->burst.now);
	worker->stats.event[EVENT_closed_again]++;
	return true;
}

static bool are_zeros(const uint8_t *bytes, size_t size)
{
	static const uint8_t zeros[NATIVE_PROOF_SIZE];
	return memcmp(bytes, zeros, size) == 0;
}

// What a message was about, and whether that was found.
static void done(struct pass *pass, unsigned at, enum handle_verdict verdict)
{
	switch (verdict) {
	case HANDLE_HERE:
		rte_pktmbuf_free(pass->burst.mbufs[at]);
		return;
	case HANDLE_ELSEWHERE:
		pass_drop(pass, at, DROP_handle_source);
		return;
	case HANDLE_BUSY:
		pass_drop(pass, at, DROP_handle_busy);
		return;
	case HANDLE_NONE:
		pass_drop(pass, at, DROP_handle_unknown);
	}
}

static enum handle_verdict keepalive(
	struct pass *pass, const struct native_keepalive *message, uint64_t trunk)
{
	const enum handle_verdict verdict = handles_far_keepalive(
		pass->burst.worker->handles, message->handle, trunk, pass->tick);
	if (verdict == HANDLE_NONE)
		far_repeat_closed(pass, message->handle, trunk, message->transaction);
	return verdict;
}

// reason: of CLOSED; 0: CLOSE, which is answered.
static enum handle_verdict end(struct pass *pass, struct native_handle handle, uint64_t trunk,
	uint8_t reason, const uint8_t *transaction)
{
	struct worker *worker = pass->burst.worker;
	const unsigned side = handle.index & 1;
	struct handles_ended ended;
	if (handle.index & CELL_INDEX_BIT)
		return circuits_of(worker) != NULL && circuits_mark_closed(circuits_of(worker),
							      handle, trunk, reason)
			       ? HANDLE_HERE
			       : HANDLE_NONE;
	const enum handle_verdict verdict =
		handles_far_end_pair(worker->handles, handle, trunk, reason, pass->tick, &ended);
	if (verdict == HANDLE_HERE) {
		worker->stats.event[EVENT_handles_closed]++;
		control_tell_closed(worker, &ended, !side, pass->burst.now);
		if (reason == 0)
			control_tell_closed(worker, &ended, side, pass->burst.now);
		sodium_memzero(&ended, sizeof(ended));
	} else if (verdict == HANDLE_NONE && reason == 0) {
		far_repeat_closed(pass, handle, trunk, transaction);
	}
	return verdict;
}

// Answers the MEASURE of a member at another relay.
static enum handle_verdict measure(
	struct pass *pass, const struct room_measure *asked, uint64_t trunk)
{
	struct worker *worker = pass->burst.worker;
	struct room_measured answer = {.transaction = asked->transaction, .has_handle = true};
	struct api_trunk_place place;
	struct tally_reading unused;
	struct handle_fields line;
	uint8_t message[FAR_MESSAGE_MAX];
	uint32_t sequence;
	const enum handle_verdict verdict = handles_far_read(
		worker->handles, asked->handle, trunk, pass->tick, &line, &sequence);
	if (verdict != HANDLE_HERE)
		return verdict;
	if (!(line.flags & HANDLE_ROOM))
		return HANDLE_NONE;
	if (tallies_read(worker->handles, asked->handle, &line, pass->burst.now, &unused) !=
		HANDLE_HERE) {
		worker->stats.drop[DROP_measure_budget]++;
		return HANDLE_HERE;
	}
	rooms_measure(worker->handles, &line, asked, pass->burst.now, &answer);
	memcpy(&place, line.client, sizeof(place));
	answer.handle = handles_far_decode(place.far_handle);
	if (place.far_handle[0] != 0) {
		far_say(worker, &place, message,
			room_measured_build(message, sizeof(message), &answer), pass->burst.now);
		worker->stats.event[EVENT_measured]++;
	}
	return HANDLE_HERE;
}

// Passes the answer of a room's relay on to our client.
static enum handle_verdict measured(struct pass *pass, struct room_measured answer, uint64_t trunk)
{
	struct worker *worker = pass->burst.worker;
	struct handle_fields line;
	uint8_t message[FAR_MESSAGE_MAX];
	uint32_t sequence;
	const enum handle_verdict verdict = handles_far_read(
		worker->handles, answer.handle, trunk, pass->tick, &line, &sequence);
	if (verdict != HANDLE_HERE)
		return verdict;
	// The far relay may send one for each question, because it leaves as a control message.
	if (line.flags & HANDLE_ROOM || !(line.flags & HANDLE_COUNTED) ||
		!tally_take_answer(worker->handles, answer.handle.index ^ 1))
		return HANDLE_NONE;
	struct datagram out = {
		.source = deliver_source(worker, line.peer_server),
		.destination = line.peer,
		.source_port = own_server_port(worker->addresses, line.peer_server),
		.destination_port = line.peer_port,
		.family = line.flags & HANDLE_PEER_IPV6 ? NET_IPV6 : NET_IPV4,
		.way = server_way(line.peer_server),
	};
	answer.has_handle = false;
	const size_t size = room_measured_build(message, sizeof(message), &answer);
	if (originate(worker, &out, message, (unsigned)size, pass->burst.now) < 0)
		worker->stats.drop[DROP_no_mbuf]++;
	return HANDLE_HERE;
}

bool far_control(struct pass *pass, unsigned at, uint32_t slot, uint16_t generation)
{
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *message = pass_frame(pass, at) + h->payload_offset;
	const size_t size = h->payload_length;
	const uint64_t trunk = handles_far_word(slot, generation);
	struct native_header header;
	union {
		struct native_keepalive keepalive;
		struct native_close close;
		struct native_closed closed;
		struct room_measure measure;
		struct room_measured measured;
	} m;
	if (native_header_parse(message, size, &header) < 0 ||
		(header.type != NATIVE_KEEPALIVE && header.type != NATIVE_CLOSE &&
			header.type != NATIVE_CLOSED && header.type != NATIVE_MEASURE &&
			header.type != NATIVE_MEASURED))
		return false;
	if (native_keepalive_parse(message, size, &m.keepalive) == 0 && m.keepalive.has_handle &&
		are_zeros(m.keepalive.cookie, NATIVE_COOKIE_SIZE))
		done(pass, at, keepalive(pass, &m.keepalive, trunk));
	else if (native_close_parse(message, size, &m.close) == 0 &&
		 are_zeros(m.close.proof, NATIVE_PROOF_SIZE))
		done(pass, at, end(pass, m.close.handle, trunk, 0, m.close.transaction));
	else if (native_closed_parse(message, size, &m.closed) == 0 && m.closed.reason != 0 &&
		 are_zeros(m.closed.proof, NATIVE_PROOF_SIZE))
		done(pass, at,
			end(pass, m.closed.handle, trunk, m.closed.reason, m.closed.transaction));
	else if (room_measure_parse(message, size, &m.measure) == 0 &&
		 are_zeros(m.measure.cookie, NATIVE_COOKIE_SIZE))
		done(pass, at, measure(pass, &m.measure, trunk));
	else if (room_measured_parse(message, size, &m.measured) == 0 && m.measured.has_handle)
		done(pass, at, measured(pass, m.measured, trunk));
	else
		pass_drop(pass, at, DROP_trunk_inside);
	return true;
}
