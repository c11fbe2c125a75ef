// SPDX-License-Identifier: BSD-3-Clause
// What the relay counts of an open call (MEASURE in docs/protocol/native.md). Nothing is repeated
// here: the application asks again. A relay that is silent altogether is left alone for a moment.
#include "endpoint/core/private.h"

#include <sodium.h>

#include <errno.h>

enum { TRIES = 3, PATIENCE_MS = 2000, REST_MS = 4000 };

static bool rests(struct endpoint *e)
{
	const uint64_t since = e->now.monotonic_ms - e->unmeasured_at;

	if (e->unmeasured >= TRIES && since >= REST_MS)
		e->unmeasured = 0;
	return e->unmeasured >= TRIES && since >= PATIENCE_MS;
}

static int ask(struct endpoint *e, struct call *call)
{
	struct measure *measure = &call->measures[call->next_measure];
	uint8_t message[NATIVE_MESSAGE_MAX];

	// A lossy uplink loses questions too, just when their answers are needed.
	if (call->got != call->got_when_asked)
		e->unmeasured = 0;
	if (rests(e))
		return -EOPNOTSUPP;
	call->got_when_asked = call->got;
	if (e->unmeasured++ == 0)
		e->unmeasured_at = e->now.monotonic_ms;
	call->next_measure = (call->next_measure + 1) % CORE_MEASURES;
	*measure = (struct measure){.at = e->now.monotonic_ms, .sent = call->sent};
	core_random(e, measure->transaction, sizeof(measure->transaction));
	size_t size = room_measure_build(message, sizeof(message),
		&(struct room_measure){measure->transaction, core_path_show(e), call->handle,
			call->room.want, call->room.layer, call->room.far});
	core_send(e, message, size);
	return 0;
}

int endpoint_measure(struct endpoint *endpoint, uint64_t id, struct endpoint_time now)
{
	core_enter(endpoint, now);
	struct call *call = core_call_find(endpoint, id);
	int result = -ENOENT;
	if (call != NULL)
		result = call->state == CALL_OPEN ? ask(endpoint, call) : -ENOTCONN;
	core_leave(endpoint);
	return result;
}

bool core_measure_take(struct call *call, const uint8_t transaction[static 8], struct measure *out)
{
	for (unsigned i = 0; i < CORE_MEASURES; i++) {
		struct measure *measure = &call->measures[i];
		if (measure->at == 0 || sodium_memcmp(measure->transaction, transaction,
						sizeof(measure->transaction)) != 0)
			continue;
		*out = *measure;
		measure->at = 0;
		return true;
	}
	return false;
}

bool core_measure_measured(struct endpoint *e, const struct room_measured *m)
{
	for (unsigned i = 0; i < ENDPOINT_CALLS_MAX; i++) {
		struct call *call = e->calls[i];
		struct measure asked;
		if (call == NULL || call->state != CALL_OPEN ||
			!core_measure_take(call, m->transaction, &asked))
			continue;
		e->unmeasured = 0;
		call->room.report = (struct room_seat_report){m->present, m->layers};
		core_live_kept(e, call);
		core_event(e, &(struct endpoint_event){
				      .type = ENDPOINT_MEASURED,
				      .call = call->id,
				      .measured = {.asked_ms = asked.at,
					      .relay_ms = m->time,
					      .sent = asked.sent,
					      .received = m->in,
					      .passed = m->out,
					      .got = call->got},
			      });
		return true;
	}
	return false;
}

// The next question shows the new cookie.
bool core_measure_challenge(struct endpoint *e, const struct native_challenge *m)
{
	for (unsigned i = 0; i < ENDPOINT_CALLS_MAX; i++) {
		struct call *call = e->calls[i];
		struct measure asked;
		if (call == NULL || !core_measure_take(call, m->transaction, &asked))
			continue;
		const struct request request = {.sent_at = asked.at};
		const bool suspicious = core_path_suspicious(e, &request);
		e->unmeasured = 0;
		core_path_cookie(e, m->cookie);
		if (suspicious)
			core_leases_want(e);
		return true;
	}
	return false;
}
