// SPDX-License-Identifier: BSD-3-Clause
// KEEPALIVE tells the client where it is seen from, gives it a fresh cookie, and puts off the
// deadline of its handle. MEASURE does the last, and tells what the relay has counted
// (table/tallies.h). Owner worker.
#include "dataplane/stage/control.h"
#include "dataplane/stage/far.h"
#include "dataplane/stage/transmit.h"
#include "dataplane/table/rooms.h"
#include "dataplane/table/tallies.h"

// The far relay has a deadline for our client, too.
static void pass_on(struct worker *worker, const struct handle_fields *line,
	const uint8_t *transaction, uint64_t now)
{
	struct api_trunk_place place;
	uint8_t message[FAR_MESSAGE_MAX];
	memcpy(&place, line->peer, sizeof(place));
	far_say(worker, &place, message, far_keepalive_build(message, &place, transaction), now);
}

// What both messages have.
struct keeping {
	const uint8_t *transaction, *cookie;
	const struct native_handle *handle; // NULL: none
};

// True: the sender is proven, and still to be answered. *left: ticks of the handle, 0: it is none;
// *line: the handle's, if it is one. False: the packet is gone.
static bool keep(struct pass *pass, unsigned at, const struct keeping *keeping, uint32_t *left,
	struct handle_fields *line)
{
	struct worker *worker = pass->burst.worker;
	struct client_key source;
	uint32_t sequence;
	*left = 0;
	native_source(&source, pass, at, &pass->burst.headers[at]);
	// The handle first: who has moved has no cookie of its new place, and asks for nothing but
	// to be noticed. A deadline is put off for who has one only.
	enum handle_verdict verdict = HANDLE_NONE;
	if (keeping->handle != NULL)
		verdict = handles_read(
			worker->handles, *keeping->handle, &source, pass->tick, line, &sequence);
	if (verdict != HANDLE_ELSEWHERE && !control_cookie(pass, at, keeping->cookie)) {
		native_answer_challenge(pass, at, keeping->transaction);
		return false;
	}
	struct hop_cache cache = {&line->to_peer, NULL, &line->hop_epoch};
	if (verdict == HANDLE_HERE && transmit_refreshed(worker, &cache))
		handles_hop_set(worker->handles, keeping->handle->index, sequence, line->to_peer,
			line->hop_epoch);
	if (verdict == HANDLE_HERE)
		verdict = handles_keepalive(
			worker->handles, *keeping->handle, &source, pass->tick, left);
	if (verdict == HANDLE_HERE && line->flags & HANDLE_PEER_FAR)
		pass_on(worker, line, keeping->transaction, pass->burst.now);
	if (verdict == HANDLE_ELSEWHERE)
		native_answer_path_challenge(pass, at, keeping->handle, keeping->transaction);
	else if (verdict == HANDLE_BUSY)
		pass_drop(pass, at, DROP_handle_busy);
	else if (verdict == HANDLE_NONE)
		*left = 0;
	return verdict == HANDLE_HERE || verdict == HANDLE_NONE;
}

void control_keepalive(struct pass *pass, unsigned at, const uint8_t *message, size_t size)
{
	struct native_keepalive m;
	struct handle_fields line;
	uint32_t left;
	if (native_keepalive_parse(message, size, &m) < 0) {
		pass_drop(pass, at, DROP_native_malformed);
		return;
	}
	const struct keeping keeping = {m.transaction, m.cookie, m.has_handle ? &m.handle : NULL};
	if (keep(pass, at, &keeping, &left, &line))
		native_answer_alive(pass, at, m.transaction, left);
}

static void answer_measured(struct pass *pass, unsigned at, const struct room_measure *asked,
	const struct handle_fields *line, const struct tally_reading *reading)
{
	uint8_t message[NATIVE_ANSWER_MAX];
	struct room_measured answer = {.transaction = asked->transaction,
		.time = reading->ms,
		.in = reading->in,
		.out = reading->out};
	if (line->flags & HANDLE_ROOM) {
		rooms_measure(pass->burst.worker->handles, line, asked, pass->burst.now, &answer);
	} else if (asked->want != 0 || asked->layer != 0) {
		pass_drop(pass, at, DROP_native_malformed);
		return;
	}
	const size_t size = room_measured_build(message, sizeof(message), &answer);
	if (native_answer(pass, at, message, size, NATIVE_PROVEN))
		pass->burst.worker->stats.event[EVENT_measured]++;
}

// The room's relay answers, so the counts cover the trunk too (far_control.c).
static void ask_far_room(
	struct pass *pass, unsigned at, struct room_measure asked, const struct handle_fields *line)
{
	static const uint8_t zeros[NATIVE_COOKIE_SIZE];
	struct api_trunk_place place;
	uint8_t message[FAR_MESSAGE_MAX];
	if (!(line->flags & HANDLE_PEER_FAR)) {
		pass_drop(pass, at, DROP_native_malformed);
		return;
	}
	memcpy(&place, line->peer, sizeof(place));
	pass->burst.worker->handles->tallies[asked.handle.index].owed++;
	asked.cookie = zeros;
	asked.handle = handles_far_decode(place.far_handle);
	far_say(pass->burst.worker, &place, message,
		room_measure_build(message, sizeof(message), &asked), pass->burst.now);
	rte_pktmbuf_free(pass->burst.mbufs[at]);
}

void control_measure(struct pass *pass, unsigned at, const uint8_t *message, size_t size)
{
	struct room_measure m;
	struct handle_fields line;
	struct tally_reading reading;
	uint32_t left;
	if (room_measure_parse(message, size, &m) < 0) {
		pass_drop(pass, at, DROP_native_malformed);
		return;
	}
	const struct keeping keeping = {m.transaction, m.cookie, &m.handle};
	if (!keep(pass, at, &keeping, &left, &line))
		return;
	const enum handle_verdict verdict =
		left == 0 ? HANDLE_NONE
			  : tallies_read(pass->burst.worker->handles, m.handle, &line,
				    pass->burst.now, &reading);
	switch (verdict) {
	case HANDLE_HERE:
		if (m.far)
			ask_far_room(pass, at, m, &line);
		else
			answer_measured(pass, at, &m, &line, &reading);
		return;
	case HANDLE_ELSEWHERE:
		pass_drop(pass, at, DROP_measure_budget);
		return;
	case HANDLE_BUSY:
		pass_drop(pass, at, DROP_handle_busy);
		return;
	case HANDLE_NONE: // as KEEPALIVE hears it
		native_answer_alive(pass, at, m.transaction, 0);
	}
}
