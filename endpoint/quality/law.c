// SPDX-License-Identifier: BSD-3-Clause
// See law.h.
#include "endpoint/quality/law_inside.h"

#include "endpoint/quality/report.h"

#include <string.h>

enum {
	SMOOTH = 32, // steps

	PROBE_QUEUE_MS = 40,
	PROBE_GROWING_MS = 20,
	PROBE_SLOPE = 150, // ms a second
	PROBE_LOST = 20,   // percent more than before
	PROBE_REST_MS = 1500,

	QUEUE_MS = 60,
	QUEUE_STAYS_MS = 4000,
	QUEUE_COSTS_MS = 2000, // of the wait before a rise, each step
	LONG_QUEUE_MS = 120,
	SAFE = 85,       // percent of what was carried
	SAFE_KNOWN = 90, // the same if it was measured for longer
	TIGHT = 95,      // more would hardly fit
	QUEUE_LOSS = 10, // percent
	OTHERS_REST_MS = 200,
	OTHERS_UNSEEN_MS = 250, // of a queue that others of our packets make, before it is reported
	OTHERS_QUEUE_MS = 500,  // more is too much whatever makes it
	DRAIN_LEVEL = 3,        // below, frames are too few to measure a queue in time
	BEGINNING_MS = 10000, // of a call; its hosts are busy then, and nothing has become narrower
	DRAIN_LEAST_MS = 450,
	FORGET_LOSS_MS = 1000,

	WAIT_MS = 5000,
	WAIT_KNOWN_MS = 40000, // a level that is more than what came through
	WAIT_LONG_MS = 80000,  // a level that was too much soon after the rise
	WAIT_MAX_MS = 160000,
	SOON_MS = 20000,
	TRUSTED_MS = 60000, // at a level, and its wait is forgotten
	MOVED_REST_MS = 1000,
};

static unsigned queue(const struct law *law)
{
	return bottleneck_queue(&law->path);
}

void law_start(struct law *law, unsigned level, uint64_t now_ms)
{
	*law = (struct law){.level = (uint8_t)level,
		.calm_at = now_ms,
		.still_at = now_ms,
		.trust_at = now_ms + TRUSTED_MS,
		.drain_at = now_ms + BEGINNING_MS};
	for (unsigned i = 0; i < LEVELS; i++)
		law->wait_ms[i] = WAIT_MS;
}

void law_moved(struct law *law, bool same_line, uint64_t now_ms)
{
	const struct law old = *law;
	unsigned level = old.level;

	if (old.drain.begun_at != 0) // not at the lowest level for long
		for (level = old.drained_level;
			level > old.level && levels_rate(level, false) >= old.drain.guess;)
			level--;
	law_start(law, level, now_ms);
	law->copies = old.copies; // the loss may be at this end of both
	law->chance_256 = old.chance_256;
	law->clean_at = now_ms;
	law->fall_at = now_ms + MOVED_REST_MS;
	if (same_line) {
		law->ceiling = old.ceiling;
		law->by_chance = old.by_chance;
		memcpy(law->wait_ms, old.wait_ms, sizeof(law->wait_ms));
	}
}

void law_rise(struct law *law, uint64_t at_ms)
{
	if (law->rise_at == 0 && law->level + 1 < LEVELS) {
		law->rise_at = at_ms;
		law->missing_then = law->missing;
	} else if (at_ms < law->rise_at) {
		law->rise_at = at_ms;
	}
	law->ready = false;
}

bool law_could_rise(const struct law *law)
{
	return law->rise_at == 0 && law->level + 1 < LEVELS && queue(law) < LAW_CALM_QUEUE_MS &&
	       (law->ceiling == 0 || levels_rate(law->level + 1U, law->copies) < law->ceiling);
}

bool law_is_too_much(const struct law *law, uint32_t rate)
{
	return law->ceiling != 0 && rate >= law->ceiling;
}

void law_cancel_rise(struct law *law, uint64_t now_ms)
{
	law->rise_at = 0;
	law->ready = false;
	law->calm_at = law->still_at = now_ms;
}

static bool probing(const struct law *law, uint64_t now_ms)
{
	return law->rise_at != 0 && now_ms + LAW_PROBE_MS >= law->rise_at;
}

uint32_t law_rate(const struct law *law, uint64_t now_ms)
{
	return levels_rate(law->level + (probing(law, now_ms) ? 1U : 0U), law->copies);
}

unsigned law_padding_bytes(const struct law *law, uint64_t now_ms)
{
	const uint32_t own = levels_rate(law->level, law->copies), now = law_rate(law, now_ms);

	return now > own ? (now - own) * levels_get(law->level).ms / 8000 : 0;
}

// ---- what is measured ----

// When frames that are sent now have passed the queue, and are reported.
static uint64_t settled_at(const struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const int grows = bottleneck_slope(&law->path);
	const unsigned more = grows > 0 ? (unsigned)grows * input->rtt_ms / 1000 : 0;

	return now_ms + input->rtt_ms + 2 * (queue(law) + more);
}

// Frames that a full queue has dropped, in 1/200: the others get lost without a queue, too.
static unsigned dropped(const struct law *law, const struct law_input *input)
{
	const unsigned chance = law->chance_256 / 256;

	return input->missing > chance ? input->missing - chance : 0;
}

static uint32_t smooth(uint32_t old, uint32_t now)
{
	return now > old ? old + (now - old + SMOOTH - 1) / SMOOTH
			 : old - (old - now + SMOOTH - 1) / SMOOTH;
}

// A queue that others of our packets make: copies on other paths, or checks. They end soon.
static void wait_for_others(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const uint32_t own = law_rate(law, now_ms);

	if (input->others * 1000 / LAW_EVERY_MS <= own / 4) {
		law->others_ms = 0;
		return;
	}
	if (queue(law) >= OTHERS_QUEUE_MS || dropped(law, input) >= QUEUE_LOSS * 2 ||
		(queue(law) >= QUEUE_MS && bottleneck_queue_before(&law->path) >= QUEUE_MS &&
			law->others_ms == 0 && !law->left_over))
		return; // the queue was there before
	const uint32_t unseen_ms = law->others_ms + input->others * 1000 / own;
	law->others_ms = unseen_ms < OTHERS_UNSEEN_MS ? (uint16_t)unseen_ms : OTHERS_UNSEEN_MS;
	if (law->others_ms < QUEUE_MS)
		return;
	law->left_over = true;
	const uint64_t settled = settled_at(law, input, now_ms) + law->others_ms + OTHERS_REST_MS;
	if (law->fall_at < settled)
		law->fall_at = settled;
}

static void measure(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	// What was sent before the last fall says nothing.
	const uint32_t missing = now_ms < law->lost_at ? 0 : input->missing * 256;

	law->missing = (uint16_t)input->missing;
	bottleneck_sent(&law->path, law_rate(law, now_ms) * LAW_EVERY_MS / 1000 + input->others,
		input->rtt_ms);
	law->missing_256 = smooth(law->missing_256, missing);
	if (input->queue_ms == LAW_QUEUE_UNKNOWN) {
		bottleneck_unknown(&law->path);
		return;
	}
	bottleneck_queued(&law->path, input->queue_ms, now_ms < law->fall_at);
	if (queue(law) < LAW_CALM_QUEUE_MS && now_ms >= law->lost_at)
		law->chance_256 = smooth(law->chance_256, missing);
	wait_for_others(law, input, now_ms);
	if (!law->left_over)
		law->left_ms = 0;
	else if (now_ms < law->fall_at && queue(law) > law->left_ms)
		law->left_ms = (uint16_t)queue(law);
}

// ---- what follows ----

void law_set_level(struct law *law, unsigned level, uint64_t now_ms)
{
	law->level = (uint8_t)level;
	law->trust_at = now_ms + TRUSTED_MS;
	law->calm_at = law->still_at = now_ms;
	law->rise_at = 0;
	law->ready = false;
}

// The highest level, not above this one, whose rate is below the limit. Without copies, if even the
// lowest one with them is too much.
static void fall_below(struct law *law, uint32_t limit, unsigned lowest, uint64_t now_ms)
{
	unsigned level = law->level;

	while (level > lowest && levels_rate(level, law->copies) >= limit)
		level--;
	if (law->copies && levels_rate(level, true) >= limit) {
		law->copies = false;
		for (level = law->level; level > lowest && levels_rate(level, false) >= limit;)
			level--;
	}
	law_set_level(law, level, now_ms);
}

// To what is below the limit.
enum law_change law_fall(
	struct law *law, const struct law_input *input, uint32_t limit, uint64_t now_ms)
{
	const unsigned level = law->level;
	const bool copies = law->copies;
	uint32_t *wait = &law->wait_ms[level];

	law->fall_at = settled_at(law, input, now_ms);
	if (law_rate(law, now_ms) < limit)
		return LAW_SAME;
	// What fitted for a moment only is believed less each time.
	if (law->risen_at != 0 && now_ms < law->risen_at + SOON_MS && *wait < WAIT_LONG_MS)
		*wait = WAIT_LONG_MS;
	else
		*wait = *wait < WAIT_MAX_MS / 2 ? 2 * *wait : WAIT_MAX_MS;
	law->risen_at = law->wider_at = law->watch_at = law->trial_at = 0;
	law->left_over = law->paused = false;
	law->ceiling = law_rate(law, now_ms);
	law->missing_256 = 0;
	law->faster_at = 0;
	fall_below(law, limit, input->lowest, now_ms);
	law->lost_at = law->fall_at + FORGET_LOSS_MS;
	return law->level != level || law->copies != copies ? LAW_QUEUED : LAW_SAME;
}

static bool probe_fails(const struct law *law, uint64_t now_ms)
{
	// Longer frames take longer, which is no queue.
	const unsigned longer = law_padding_bytes(law, now_ms) * 8000 / law_rate(law, now_ms);

	// A level that is a little too much makes a short queue only. The second time that counts.
	const unsigned most =
		law->wait_ms[law->level + 1] > 2 * WAIT_MS ? LAW_CALM_QUEUE_MS : PROBE_QUEUE_MS;

	return queue(law) >= most + longer ||
	       (queue(law) > PROBE_GROWING_MS + longer &&
		       bottleneck_slope(&law->path) > PROBE_SLOPE) ||
	       law->missing > law->missing_then + PROBE_LOST * 2;
}

static void give_up_probe(struct law *law, uint64_t now_ms)
{
	uint32_t *wait = &law->wait_ms[law->level + 1];

	law->ceiling = law_rate(law, now_ms);
	*wait = *wait < WAIT_MAX_MS / 2 ? 2 * *wait : WAIT_MAX_MS;
	law->fall_at = now_ms + PROBE_REST_MS;
	law->left_over = true;
	law_cancel_rise(law, now_ms);
}

// A queue that neither grows nor ends. If a fall does not shorten it either, the path has become
// longer, and it is none.
static bool queue_stays(struct law *law, uint64_t now_ms)
{
	if (queue(law) < QUEUE_MS || now_ms < law->fall_at)
		law->queued_at = now_ms;
	if (now_ms < law->queued_at + QUEUE_STAYS_MS)
		return false;
	law->queued_at = now_ms;
	if (law->stayed_ms != 0 && 2 * queue(law) > law->stayed_ms) {
		bottleneck_longer(&law->path);
		law->stayed_ms = 0;
		return false;
	}
	law->stayed_ms = (uint16_t)queue(law);
	return true;
}

// On lines so narrow that a single packet waits long, for two steps: a few that come together look
// the same for one.
static bool queue_grows(struct law *law)
{
	const bool before = law->grew;

	law->grew = bottleneck_grows(&law->path) && queue(law) > law->left_ms;
	return law->grew && (before || law->level >= DRAIN_LEVEL || queue(law) >= LONG_QUEUE_MS);
}

static bool is_narrow(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const bool stays = queue_stays(law, now_ms), grows = queue_grows(law);

	return now_ms >= law->fall_at && queue(law) >= QUEUE_MS &&
	       (grows || stays ||
		       (now_ms >= law->lost_at && dropped(law, input) >= QUEUE_LOSS * 2));
}

// A queue that a probe or others of our packets have left is no fault of the level, but a line with
// little room empties it slowly. The copies leave it room, and come back when the queue is gone.
static bool makes_room(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	if (!law->left_over || now_ms < law->fall_at)
		return false;
	law->left_over = queue(law) >= LAW_CALM_QUEUE_MS;
	if (!law->copies || queue(law) < QUEUE_MS || bottleneck_grows(&law->path))
		return false;
	if (law->ceiling == 0)
		law->ceiling = law_rate(law, now_ms) + 1;
	law->copies = false;
	law->paused = true;
	law->missing_256 = law->chance_256;
	law->lossy_at = now_ms;
	law->fall_at = settled_at(law, input, now_ms);
	law->lost_at = law->fall_at + FORGET_LOSS_MS;
	return true;
}

// What is safe to send, in bits a second: a little less than what the path carried, without what
// was dropped. Others of our packets that still go take their part.
static uint32_t safe_rate(const struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const uint32_t own = law_rate(law, now_ms) * LAW_EVERY_MS / 1000;

	return (uint32_t)((uint64_t)bottleneck_carried(&law->path) *
			  (REPORT_WHOLE - input->missing) / REPORT_WHOLE * own /
			  (own + input->others) / 100 * SAFE);
}

// If much is queued, the lowest level empties the queue soonest. What comes through meanwhile shows
// which one fits.
static enum law_change fall_and_drain(
	struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const bool much = now_ms >= law->drain_at && drain_needed(&law->path, input->rtt_ms);
	const bool copies = law->copies;
	const unsigned level = law->level;
	const uint32_t safe = safe_rate(law, input, now_ms);
	const enum law_change change = law_fall(law, input, safe, now_ms);

	if (change == LAW_SAME || !much || level < DRAIN_LEVEL || level == input->lowest)
		return change;
	drain_begin(&law->drain, safe / SAFE * 100, now_ms);
	law->drained_level = (uint8_t)level;
	law->drained_copies = copies;
	law->copies = false;
	law_set_level(law, input->lowest, now_ms);
	return LAW_QUEUED;
}

static enum law_change end_drain(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const uint64_t begun_at = law->drain.begun_at;
	const uint32_t carried = drain_step(&law->drain, &law->path, input->rtt_ms, now_ms);
	// A queue that is gone at once was a pause of a busy host.
	const bool brief = now_ms < begun_at + input->rtt_ms + DRAIN_LEAST_MS;

	if (carried == 0)
		return LAW_SAME;
	if (law->drained_level > input->highest)
		law->drained_level = (uint8_t)input->highest;
	law->level = law->drained_level;
	law->copies = law->drained_copies;
	fall_below(law, carried / 100 * SAFE_KNOWN, input->lowest, now_ms);
	if (law->level < law->drained_level) {
		uint32_t *wait = &law->wait_ms[law->level + 1];
		law->ceiling = carried;
		if (!brief && levels_rate(law->level + 1U, law->copies) >= carried / 100 * TIGHT &&
			*wait < WAIT_KNOWN_MS)
			*wait = WAIT_KNOWN_MS;
	}
	law->fall_at = settled_at(law, input, now_ms);
	law->lost_at = law->fall_at + FORGET_LOSS_MS;
	return LAW_QUEUED;
}

static enum law_change obey(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	if (law->level > input->highest)
		law_set_level(law, input->highest, now_ms);
	else if (law->level < input->lowest)
		law_set_level(law, input->lowest, now_ms);
	else
		return LAW_SAME;
	return LAW_ASKED;
}

static void shorten(uint32_t *wait_ms)
{
	*wait_ms = *wait_ms > 2 * WAIT_MS ? *wait_ms / 2 : WAIT_MS;
}

static void consider_rise(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	// A few packets that come together do not begin a long wait anew.
	if (queue(law) >= LAW_CALM_QUEUE_MS || law->path.queues == 0) {
		law->calm_at = now_ms;
		law->still_at += QUEUE_COSTS_MS;
		if (law->still_at > now_ms)
			law->still_at = now_ms;
	}
	if (law->wider_at != 0 && now_ms >= law->wider_at + SOON_MS) {
		law->wider_at = 0;
		if (law->level + 1 == LEVELS)
			law->ceiling = 0;
		for (unsigned i = law->level + 1U; i < LEVELS; i++)
			shorten(&law->wait_ms[i]);
	}
	// What holds for a while shows that the path is wider than when the next level failed.
	if (law->risen_at != 0 && now_ms >= law->risen_at + SOON_MS && law->level + 1 < LEVELS &&
		law->wait_ms[law->level + 1] > WAIT_LONG_MS)
		law->wait_ms[law->level + 1] = WAIT_LONG_MS;
	if (now_ms >= law->trust_at) {
		law->trust_at = now_ms + TRUSTED_MS;
		shorten(&law->wait_ms[law->level]);
	}
	law->ready = law->rise_at == 0 && law->level < input->highest &&
		     now_ms >= law->calm_at + WAIT_MS &&
		     now_ms >= law->still_at + law->wait_ms[law->level + 1];
}

enum law_change law_step(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	enum law_change change = obey(law, input, now_ms);

	measure(law, input, now_ms);
	if (change != LAW_SAME)
		return change;
	if (probing(law, now_ms)) {
		if (law->level >= input->highest) {
			law_cancel_rise(law, now_ms); // somebody wants no more since
		} else if (probe_fails(law, now_ms)) {
			give_up_probe(law, now_ms);
		} else if (now_ms >= law->rise_at) {
			law_set_level(law, law->level + 1U, now_ms);
			law->risen_at = now_ms;
			law_judge(law, law->missing_256 / 256, now_ms);
			if (law->ceiling != 0 && law_rate(law, now_ms) >= law->ceiling) {
				// More than this is still not known to fit.
				law->ceiling = law_rate(law, now_ms) + 1;
				law->wider_at = now_ms;
			}
			const bool clean = law->ceiling != 0 && law->missing_then == 0;
			law->watch_at = law->wider_at != 0 || clean ? now_ms : 0;
			return LAW_ROSE;
		}
		return LAW_SAME;
	}
	if (law->drain.begun_at != 0)
		return end_drain(law, input, now_ms);
	if (makes_room(law, input, now_ms))
		return LAW_QUEUED;
	if (is_narrow(law, input, now_ms))
		return fall_and_drain(law, input, now_ms);
	if (law_is_dropped(law, now_ms)) {
		return law_fall(law, input, safe_rate(law, input, now_ms), now_ms) == LAW_SAME
			       ? LAW_SAME
			       : LAW_DROPPED;
	}
	change = law_consider_loss(law, input, now_ms);
	consider_rise(law, input, now_ms);
	return change;
}
