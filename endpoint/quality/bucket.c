// SPDX-License-Identifier: BSD-3-Clause
// See bucket.h.
#include "endpoint/quality/bucket.h"

enum {
	MS = 1000000,
	STEP_MS = 100,
	LEAST_MS = 5000,
	LATE_MS = 20, // before a step
	QUEUE_MS = 10,
	FIRST_QUEUE_MS = 3, // while the rate is searched
	SOME_MS = 7,        // with so much of a queue it does not rise any more
	DEPTH_MS = 5,       // of what may leave at once: timers are late
};

// Bytes in a ns.
static const double first = 25e-6, lowest = 8e-6, highest = 10, wide = 1.25e-3;
// Parts of the rate. A step that is too high by a tenth makes a queue of 10 ms.
static const double SEARCH = 0.2, GROWTH = 0.025, SAFE = 0.9, WIDER = 1.3;
// Above `wide` the way up is long, and a pause of the host is more often taken for a queue.
static const double WIDE_GROWTH = 3;

void bucket_begin(struct bucket *b, uint64_t now)
{
	*b = (struct bucket){
		.rate = first,
		.filled_at = now,
		.step_at = now + (uint64_t)STEP_MS * MS,
		.latest = UINT64_MAX,
		.least = {UINT64_MAX, UINT64_MAX},
		.least_at = now,
	};
}

void bucket_round_trip(struct bucket *b, uint64_t ns, uint64_t now)
{
	if (now + (uint64_t)LATE_MS * MS < b->step_at)
		b->latest = UINT64_MAX;
	if (ns < b->latest)
		b->latest = ns;
	b->last[b->next++ % BUCKET_LAST] = ns;
	if (ns < b->least[0])
		b->least[0] = ns;
	b->heard = true;
}

static uint64_t round_trip_of(const struct bucket *b)
{
	return b->least[0] < b->least[1] ? b->least[0] : b->least[1];
}

// How long packets wait. A busy host reads some acknowledgements late, so the shortest counts of
// the last ones, and of the last milliseconds.
static uint64_t queue_of(const struct bucket *b)
{
	uint64_t now = b->latest;
	for (unsigned i = 0; i < BUCKET_LAST; i++)
		now = b->last[i] != 0 && b->last[i] < now ? b->last[i] : now;
	return now - round_trip_of(b);
}

// How many steps pass until a queue is noticed. It has grown by the square of that then.
static double steps_late(const struct bucket *b)
{
	return 1 + (double)round_trip_of(b) / MS / STEP_MS;
}

static void judge(struct bucket *b)
{
	const double late = steps_late(b);
	const double growth =
		(b->found ? GROWTH : SEARCH) * (b->rate > wide ? WIDE_GROWTH : 1) / late / late;
	const uint64_t queue = queue_of(b);
	if (queue >= (b->found ? (uint64_t)QUEUE_MS : FIRST_QUEUE_MS) * MS) {
		b->found = true;
		if (b->after > 0) // it should be gone
			b->after /= 2;
		else
			b->after = b->rate / (1 + growth * late) * SAFE;
		b->limit = b->rate > b->after ? b->rate : b->after;
		b->rate = b->after / 2;
		// What is on its way has left before, and the queue needs time to go.
		b->step_at += round_trip_of(b);
	} else if (queue < (uint64_t)SOME_MS * MS) {
		b->rate = b->after > 0 ? b->after : b->rate * (1 + growth);
		b->after = 0;
		b->found = b->found && b->rate < b->limit * WIDER;
	}
}

// Without an acknowledgement since the last step nothing is known, and the rate stays.
static void step(struct bucket *b, uint64_t now)
{
	b->step_at = now + (uint64_t)STEP_MS * MS;
	if (b->heard)
		judge(b);
	if (b->rate > highest)
		b->rate = highest;
	if (b->rate < lowest) { // the line has changed, or the queue is not ours: search anew
		b->rate = lowest;
		b->found = false;
	}
	b->latest = UINT64_MAX;
	b->heard = false;
	if (now >= b->least_at + (uint64_t)LEAST_MS * MS) {
		b->least[1] = b->least[0];
		b->least[0] = UINT64_MAX;
		b->least_at = now;
	}
}

uint64_t bucket_due(struct bucket *b, uint64_t now)
{
	if (now >= b->step_at)
		step(b, now);
	const double depth = b->rate * DEPTH_MS * MS;
	b->tokens += (double)(now - b->filled_at) * b->rate;
	b->tokens = b->tokens > depth ? depth : b->tokens;
	b->filled_at = now;
	return b->tokens >= 0 ? now : now + (uint64_t)(-b->tokens / b->rate) + 1;
}

void bucket_spend(struct bucket *b, size_t size)
{
	b->tokens -= (double)size;
}
