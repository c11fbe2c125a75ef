// SPDX-License-Identifier: BSD-3-Clause
// See layers.h.
#include "endpoint/group/layers.h"

enum {
	AROUND = 28 + NATIVE_BY_HANDLE_HEADER, // bytes of IPv4, UDP and handle
	FRAME = 41,                            // bytes of a frame beside its Opus packet
	QUIET_BITS = 1500,                     // a second, of a member that does not speak
	QUEUE_MS = 150,
	SHORT_QUEUE_MS = 40, // a retry that fails with such a queue has met a bottleneck
	PAUSE_MS = 100,
	LATE_MS = 1000,
	CUT_MS = 1000, // without any datagram
	REST_MS = 2000,
	RISE_MS = 10000,
	PROOF_MS = 4000,    // a step that lasts so long is proven
	STEADY_MS = 25000,  // a queue after less calm shows a bottleneck, and gets no retry
	RETRY_MISSING = 30, // in 1/200; a retry waits for less loss
	RETRIES = 3,        // in a row, because bursts of loss seldom come alone
	WAIT_FIRST_MS = 5000,
	WAIT_LEAST_MS = 20000, // after a fall
	WAIT_MOST_MS = 320000,
	LOSS_WINDOW = 50, // datagrams
	UNANSWERED_MAX = 5,
	FIRST_UP = 1,
	FIRST_DOWN = 4,
};

static const struct {
	uint8_t layer, senders;
} steps[] = {{0, 1}, {0, 2}, {0, 4}, {1, 4}, {1, ROOM_MEMBERS}, {2, ROOM_MEMBERS}};

// Returns the bits a second of a step of the downlink.
static unsigned rate_of(unsigned step, unsigned others)
{
	const struct level level = group_level(steps[step].layer);
	const unsigned taken = others < steps[step].senders ? others : steps[step].senders;
	const unsigned voices =
		others >= GROUP_SMALL && taken > GROUP_SPEAKERS ? GROUP_SPEAKERS : taken;

	return voices * (AROUND + FRAME + (unsigned)level.bytes) * 8000 / level.ms +
	       (taken - voices) * QUIET_BITS;
}

void layers_begin(struct layers *layers, bool hidden, uint64_t now)
{
	const unsigned above = hidden ? 0 : 1;

	*layers = (struct layers){
		.begun_at = now,
		.ran_at = now,
		.arrived_at = now,
		.up = {.step = FIRST_UP, .proven = FIRST_UP, .top = FIRST_UP + above},
		.down = {.step = FIRST_DOWN, .proven = FIRST_DOWN, .top = FIRST_DOWN + above},
	};
	layers->up.calm_since = layers->down.calm_since = now;
	layers->up.wait_ms = layers->down.wait_ms = WAIT_FIRST_MS;
}

// Tells a cut from congestion. A congested link goes on delivering, and a lower layer cures no cut.
static bool is_cut(const struct layers *layers, uint64_t now)
{
	return now >= layers->arrived_at + CUT_MS;
}

static void note_arrival(struct layers *layers, uint64_t now)
{
	if (is_cut(layers, now)) {
		layers->was_cut = true;
		layers->unanswered = 0;
	}
	layers->arrived_at = now;
}

void layers_received(struct layers *layers, size_t size, uint64_t now)
{
	note_arrival(layers, now);
	layers->bytes += AROUND + size;
}

void layers_running(struct layers *layers, uint64_t now)
{
	if (now >= layers->ran_at + PAUSE_MS)
		layers->late_until = now + LATE_MS;
	layers->ran_at = now;
}

static void fall(
	struct layers_link *link, const struct judge_delay *delay, unsigned step, uint64_t now)
{
	const uint64_t calm_ms = now - link->calm_since;

	link->calm_since = now;
	if (step >= link->step)
		return;
	if (link->step >= link->proven && delay->queue_ms >= QUEUE_MS && calm_ms < STEADY_MS)
		link->proven = step;
	if (link->retries > 0 && delay->queue_ms >= SHORT_QUEUE_MS && link->proven > step)
		link->proven = step;
	// Only a rise that fails soon doubles the wait.
	if (link->wait_ms < WAIT_LEAST_MS || calm_ms > link->wait_ms + 6ull * RISE_MS)
		link->wait_ms = WAIT_LEAST_MS;
	else if (calm_ms >= link->wait_ms && link->wait_ms < WAIT_MOST_MS)
		link->wait_ms *= 2;
	link->step = step;
	link->rest_until = now + REST_MS;
}

// Lowers a link that gives no readings. It gets no retry if it seems overloaded: it has a queue, or
// it fails just after joining or a rise, and for longer than a burst of 2 s explains.
static void fall_unanswered(const struct layers *layers, struct layers_link *link,
	const struct judge_delay *delay, uint64_t now)
{
	const bool lasts = layers->unanswered > UNANSWERED_MAX + 1;
	const bool untried = now < layers->begun_at + RISE_MS || now < link->rose_at + PROOF_MS;

	fall(link, delay, 0, now);
	if (delay->queue_ms >= SHORT_QUEUE_MS || (lasts && untried))
		link->proven = 0;
}

void layers_asked(struct layers *layers, uint64_t now)
{
	if (++layers->unanswered <= UNANSWERED_MAX || is_cut(layers, now))
		return;
	fall_unanswered(layers, &layers->up, &layers->judge.up, now);
	fall_unanswered(layers, &layers->down, &layers->judge.down, now);
}

// Light loss without a queue is no congestion, and a lower layer would not cure it.
static bool is_congested(struct layers_link *link, const struct judge_delay *delay,
	uint32_t offered, uint32_t arrived, bool counts)
{
	const int64_t all = (uint32_t)(offered - link->offered);
	const int64_t lost = all - (uint32_t)(arrived - link->arrived);
	const bool lossy = lost >= LOSS_WINDOW / 5 && 5 * lost >= all;
	// After a stall, the delay shrinks as fast as time passes. A queue stays.
	const bool queues = delay->queue_ms >= QUEUE_MS && delay->before_ms >= QUEUE_MS &&
			    delay->queue_ms + QUEUE_MS > delay->before_ms;

	if (!counts || lossy || all >= LOSS_WINDOW) {
		link->offered = offered;
		link->arrived = arrived;
	}
	return counts && (lossy || queues);
}

// Returns the highest lower step that fits into 85 % of what has arrived.
static unsigned fitting(const struct layers *layers, uint64_t elapsed_ms, unsigned others)
{
	const uint64_t rate = layers->bytes * 8000 / (elapsed_ms + 1) * 85 / 100;
	unsigned step = layers->down.step;

	while (step > 0 && (step == layers->down.step || rate_of(step, others) > rate))
		step--;
	return step;
}

static void rise(struct layers_link *link, uint64_t now)
{
	if (link->step < link->top && now >= link->calm_since + link->wait_ms) {
		link->step++;
		link->rose_at = now;
	}
}

// Returns a calm link to its proven step, which after the last retry has to prove itself again.
static void retry(
	struct layers_link *link, const struct judge_delay *delay, unsigned missing, uint64_t now)
{
	const unsigned step = link->step;

	if (now < link->calm_since + REST_MS || missing >= RETRY_MISSING ||
		delay->queue_ms >= QUEUE_MS)
		return;
	if (step < link->proven) {
		link->step = link->proven;
		link->rose_at = now;
		if (++link->retries >= RETRIES)
			link->proven = step;
	} else if (now >= link->rose_at + PROOF_MS) {
		link->proven = step;
		link->retries = 0;
	}
}

void layers_measured(struct layers *layers, const struct judge_reading *reading, unsigned others)
{
	const struct judge_reading before = layers->judge.readings[0];
	struct layers_link *up = &layers->up, *down = &layers->down;
	const uint64_t now = reading->answered_ms;

	judge_heard(&layers->judge, reading);
	layers_running(layers, now);
	if (now < layers->late_until)
		layers->judge.down.queue_ms = 0;
	note_arrival(layers, now);
	const bool follows = layers->judge.count > 1 && !layers->was_cut;
	layers->was_cut = false;
	if (is_congested(up, &layers->judge.up, reading->sent, reading->received,
		    follows && now >= up->rest_until))
		fall(up, &layers->judge.up, up->step > 0 ? up->step - 1 : 0, now);
	if (is_congested(down, &layers->judge.down, reading->passed, reading->got,
		    follows && now >= down->rest_until))
		fall(down, &layers->judge.down, fitting(layers, now - before.answered_ms, others),
			now);
	if (follows) {
		retry(up, &layers->judge.up, judge_up_missing(&layers->judge), now);
		retry(down, &layers->judge.down, judge_down_missing(&layers->judge), now);
	}
	if (follows && reading->relay_ms / RISE_MS != before.relay_ms / RISE_MS) {
		rise(up, now);
		rise(down, now);
	}
	layers->bytes = layers->unanswered = 0;
}

unsigned layers_taken(const struct layers *layers)
{
	return steps[layers->down.step].layer;
}

unsigned layers_senders(const struct layers *layers)
{
	return steps[layers->down.step].senders;
}

bool layers_tight(const struct layers *layers)
{
	return layers->up.step == 0 || layers->down.step == 0;
}

unsigned layers_to_send(const struct layers *layers, unsigned taken)
{
	const unsigned highest = 1u << layers->up.step;
	return (taken & (highest - 1)) | (taken >= highest ? highest : 0);
}

unsigned layers_served(unsigned sent, unsigned layer)
{
	const unsigned below = (1u << layer) - 1;
	unsigned served = 1u << layer | ((sent & below) == 0 ? below : 0);

	for (unsigned above = layer + 1; above < ROOM_LAYERS && !(sent >> above & 1); above++)
		served |= 1u << above;
	return served;
}
