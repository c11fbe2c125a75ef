// SPDX-License-Identifier: BSD-3-Clause
// See fallback.h.
#include "endpoint/stream/fallback.h"
#include "lib/net/number.h"

enum {
	DOUBT_MS = 1000,  // of silence: UDP is probed
	SILENT_MS = 2000, // the stream is opened
	PROBE_MS = 500,
	PROBE_LONGEST_MS = 10 * 1000,
	PROOFS = 3, // answers that bring datagrams back to UDP
	PROOF_MS = 200,
	RETURN_MS = 1000, // first probe beside a stream, and each answer's time
	RETURN_LONGEST_MS = 15 * 1000,
	RETURNED_MS = 60 * 1000, // UDP that falls silent so soon was none
	RETURNS_MAX = 5,
	LINGER_MS = 3000, // for what the relay still sends by the stream
	AGAIN_MS = 250,
	AGAIN_LONGEST_MS = 60 * 1000,
	IDLE_MS = 45 * 1000, // more than two keepalives
};

#define NEVER UINT64_MAX

static uint32_t doubled(uint32_t wait, uint32_t most)
{
	return wait * 2 < most ? wait * 2 : most;
}

void fallback_begin(struct fallback *f, uint64_t now)
{
	*f = (struct fallback){.sent_at = now,
		.asked_at = NEVER,
		.probe_at = NEVER,
		.open_at = NEVER,
		.shut_at = NEVER};
}

static void rest(struct fallback *f)
{
	f->state = FALLBACK_UDP;
	f->asked_at = f->probe_at = f->open_at = NEVER;
	f->waiting = false;
}

static void doubt(struct fallback *f, uint64_t now, uint64_t open_at)
{
	f->state = FALLBACK_SILENT;
	f->asked_at = number_min(f->asked_at, now);
	f->probe_at = now;
	f->wait = PROBE_MS;
	f->open_at = open_at;
}

static void move_to_stream(struct fallback *f, uint64_t now)
{
	const bool again = f->returned_at != 0 && now - f->returned_at < RETURNED_MS;

	f->returns = !again ? 0 : f->returns < RETURNS_MAX ? f->returns + 1 : RETURNS_MAX;
	f->state = FALLBACK_STREAM;
	f->answers = f->failures = 0;
	f->waiting = false;
	f->wait = (uint32_t)RETURN_MS << f->returns;
	f->probe_at = now + f->wait;
	f->open_at = f->shut_at = NEVER;
	f->orders |= FALLBACK_MOVED;
}

// ---- what happens ----

void fallback_sent(struct fallback *f, uint64_t now)
{
	f->sent_at = now;
	if (f->state == FALLBACK_UDP && f->asked_at == NEVER)
		f->asked_at = now;
}

void fallback_heard(struct fallback *f)
{
	if (f->state == FALLBACK_UDP)
		f->asked_at = NEVER;
}

bool fallback_start_probing(struct fallback *f, uint64_t now)
{
	if (now >= f->sent_at + DOUBT_MS)
		return false;
	if (f->state == FALLBACK_UDP)
		doubt(f, now, number_min(f->asked_at, now) + SILENT_MS);
	return true;
}

void fallback_answered(struct fallback *f, uint64_t now)
{
	f->waiting = false;
	if (f->state == FALLBACK_SILENT) {
		rest(f);
		f->failures = 0;
		f->shut_at = f->opening || f->open ? now : NEVER;
	} else if (f->state == FALLBACK_STREAM && ++f->answers < PROOFS) {
		f->probe_at = now + PROOF_MS;
	} else if (f->state == FALLBACK_STREAM) {
		rest(f);
		f->returned_at = now;
		f->shut_at = now + LINGER_MS;
		f->orders |= FALLBACK_MOVED;
	}
}

void fallback_opened(struct fallback *f, uint64_t now)
{
	f->opening = false;
	f->open = true;
	if (f->state == FALLBACK_SILENT)
		move_to_stream(f, now);
}

void fallback_ended(struct fallback *f, uint64_t now)
{
	const unsigned times = f->failures < 8 ? f->failures : 8;

	f->opening = f->open = false;
	f->shut_at = NEVER;
	if (f->state == FALLBACK_UDP)
		return;
	if (f->state == FALLBACK_STREAM)
		doubt(f, now, 0);
	f->failures++;
	f->open_at = now + number_min((uint64_t)AGAIN_MS << times, AGAIN_LONGEST_MS);
}

void fallback_network_changed(struct fallback *f, bool lost, uint64_t now)
{
	if (lost && (f->open || f->opening)) {
		f->opening = f->open = false;
		f->shut_at = NEVER;
		f->orders |= FALLBACK_SHUT;
		if (f->state != FALLBACK_UDP)
			doubt(f, now, now + DOUBT_MS);
	}
	f->failures = f->returns = f->answers = 0;
	if (f->state == FALLBACK_UDP)
		return;
	f->wait = f->state == FALLBACK_STREAM ? RETURN_MS : PROBE_MS;
	f->waiting = false;
	f->probe_at = now;
	if (f->state == FALLBACK_SILENT && !f->opening)
		f->open_at = number_min(f->open_at, now + DOUBT_MS);
}

// ---- time ----

static void probe(struct fallback *f, uint64_t now)
{
	const bool beside = f->state == FALLBACK_STREAM;
	const uint32_t most = beside ? (uint32_t)RETURN_LONGEST_MS << (f->returns / 2)
				     : (uint32_t)PROBE_LONGEST_MS;

	if (f->waiting) {
		f->answers = 0;
		// Closely for as long as it takes to be sure.
		if (beside || now >= f->asked_at + SILENT_MS)
			f->wait = doubled(f->wait, most);
	}
	f->waiting = true;
	f->orders |= FALLBACK_PROBE;
	f->probe_at = now + f->wait;
}

void fallback_tick(struct fallback *f, uint64_t now)
{
	if (f->state == FALLBACK_UDP && f->asked_at != NEVER && now >= f->asked_at + DOUBT_MS)
		doubt(f, now, f->asked_at + SILENT_MS);
	if (f->state != FALLBACK_UDP && now >= f->sent_at + IDLE_MS) {
		rest(f); // the core uses another address, or none
		f->shut_at = now;
	}
	if (f->state == FALLBACK_SILENT && now >= f->open_at) {
		f->open_at = NEVER;
		if (f->open) { // the one that was about to be shut
			move_to_stream(f, now);
		} else if (!f->opening) {
			f->opening = true;
			f->orders |= FALLBACK_OPEN;
		}
	}
	if (f->state != FALLBACK_UDP && now >= f->probe_at)
		probe(f, now);
	if (f->state == FALLBACK_UDP && now >= f->shut_at) {
		f->shut_at = NEVER;
		if (f->open || f->opening)
			f->orders |= FALLBACK_SHUT;
		f->open = f->opening = false;
	}
}

unsigned fallback_take_actions(struct fallback *f)
{
	const unsigned orders = f->orders;
	f->orders = 0;
	return orders;
}

uint64_t fallback_deadline(const struct fallback *f)
{
	if (f->state == FALLBACK_UDP)
		return number_min(
			f->asked_at == NEVER ? NEVER : f->asked_at + DOUBT_MS, f->shut_at);
	return number_min(number_min(f->probe_at, f->open_at), f->sent_at + IDLE_MS);
}

bool fallback_idle(const struct fallback *f, uint64_t now)
{
	return f->state == FALLBACK_UDP && !f->open && !f->opening && now >= f->sent_at + IDLE_MS;
}
