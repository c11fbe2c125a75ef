// SPDX-License-Identifier: BSD-3-Clause
// The part of the control law that looks at losses: copies where frames get lost by chance, lower
// levels where a queue drops what is too much.
#include "endpoint/quality/law_inside.h"
#include "endpoint/quality/report.h"

enum {
	PERCENT = 2 * 256, // of missing_256
	COPIES_QUEUE_MS = 40,

	LOSSY = 2,     // percent
	COSTLY = 4,    // with less, copies at a lower level sound no better
	COSTLIER = 10, // the same two levels below
	LOSSY_MS = 1000,
	CLEAN_MS = 10000,
	// A higher rate is judged by what is lost so long after it began.
	JUDGE_FROM_MS = 1200,
	JUDGE_AT_MS = 3200,
	WORSE = 85, // percent of what arrived before
	WATCH_MS = 20000,

	HEAVY = 10,        // percent; with less, a trial cannot tell it from chance
	HEAVY_COPIES = 25, // although copies are sent
	HEAVY_MS = 3000,
	TRIAL_FROM_MS = 1500,
	TRIAL_MS = 3500,
};

void law_judge(struct law *law, unsigned missing, uint64_t now_ms)
{
	law->faster_at = now_ms;
	law->missing_then = (uint16_t)missing;
	law->missing_sum = law->missing_steps = 0;
}

static enum law_change copies_on(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const uint32_t limit = law->ceiling != 0 ? law->ceiling : UINT32_MAX;
	unsigned level = law->level;

	while (level > input->lowest && levels_rate(level, true) >= limit)
		level--;
	const unsigned worth = level == law->level       ? 0
			       : level + 1 == law->level ? COSTLY
							 : COSTLIER;
	if (levels_rate(level, true) >= limit || law->missing_256 < worth * PERCENT)
		return LAW_SAME;
	law->copies = true;
	law->paused = false;
	law->risen_at = now_ms;
	law_judge(law, law->missing, now_ms);
	law_set_level(law, level, now_ms);
	return LAW_LOSSY;
}

static enum law_change consider_copies(
	struct law *law, const struct law_input *input, uint64_t now_ms)
{
	if (law->missing_256 < LOSSY * PERCENT || bottleneck_queue(&law->path) >= COPIES_QUEUE_MS)
		law->lossy_at = now_ms;
	if (law->missing_256 >= PERCENT)
		law->clean_at = now_ms;
	if (law->paused && now_ms >= law->fall_at &&
		bottleneck_queue(&law->path) < LAW_CALM_QUEUE_MS) {
		law->paused = false;
		law->copies = true;
		return LAW_LOSSY;
	}
	if (!law->copies && now_ms >= law->lossy_at + LOSSY_MS)
		return copies_on(law, input, now_ms);
	if (law->copies && now_ms >= law->clean_at + CLEAN_MS) {
		law->copies = false;
		law->calm_at = law->still_at = now_ms;
		return LAW_CLEAN;
	}
	return LAW_SAME;
}

// If less arrives since the rate is higher, it is no chance: a shallow queue drops what is too
// much.
bool law_is_dropped(struct law *law, uint64_t now_ms)
{
	// A rate that was too much before has to prove itself for longer: a queue that holds a few
	// frames never seems long, and drops little. What is reported at once was sent before.
	if (law->watch_at != 0 && !law->copies && now_ms >= law->watch_at + JUDGE_AT_MS &&
		now_ms < law->watch_at + WATCH_MS &&
		law->missing_256 >= 2 * law->missing_then * 256U + LOSSY * PERCENT) {
		law->faster_at = 0;
		return true;
	}
	if (law->faster_at == 0 || now_ms < law->faster_at + JUDGE_FROM_MS)
		return false;
	law->missing_sum += law->missing;
	law->missing_steps++;
	if (now_ms < law->faster_at + JUDGE_AT_MS)
		return false;
	law->faster_at = 0;
	return (REPORT_WHOLE - law->missing_sum / law->missing_steps) * 100 <
	       (REPORT_WHOLE - law->missing_then) * (uint32_t)WORSE;
}

// A queue that is always full delays all frames alike, so it may not be seen. Then less gets lost
// at a lower level.
static enum law_change try_lower(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const unsigned level = law->level, smooth = law->missing_256 / 256;
	const uint32_t ceiling = law->ceiling;
	const unsigned missing = law->missing > smooth ? law->missing : smooth;

	if (law->missing_256 < (law->copies ? HEAVY_COPIES : HEAVY) * PERCENT ||
		(level <= input->lowest && !law->copies)) // there is no lower one
		law->heavy_at = now_ms;
	if (now_ms >= law->clean_at + CLEAN_MS)
		law->by_chance = false;
	if (law->by_chance || now_ms < law->heavy_at + HEAVY_MS)
		return LAW_SAME;
	const uint32_t arrived = law_rate(law, now_ms) / REPORT_WHOLE * (REPORT_WHOLE - missing);
	if (law_fall(law, input, arrived, now_ms) == LAW_SAME) {
		law->by_chance = true; // there is no lower one
		return LAW_SAME;
	}
	law->trial_at = now_ms;
	law->trial_level = (uint8_t)level;
	law->trial_arrived = arrived;
	law->trial_ceiling = ceiling;
	law->trial_missing = (uint16_t)missing;
	law->trial_sum = law->trial_steps = 0;
	return LAW_DROPPED;
}

// By chance the same part of the frames is lost there. From a full queue as much comes as before.
static bool is_chance(const struct law *law, uint64_t now_ms)
{
	const uint32_t sent = law_rate(law, now_ms);
	const uint32_t missing = law->trial_sum / law->trial_steps;
	const uint32_t arrived = sent / REPORT_WHOLE * (REPORT_WHOLE - missing);
	const uint32_t by_chance = sent / REPORT_WHOLE * (REPORT_WHOLE - law->trial_missing);
	const uint32_t by_queue = sent < law->trial_arrived ? sent : law->trial_arrived;

	return 2 * arrived < by_chance + by_queue;
}

static enum law_change judge_lower(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	if (now_ms < law->trial_at + TRIAL_FROM_MS)
		return LAW_SAME;
	law->trial_sum += law->missing;
	law->trial_steps++;
	if (now_ms < law->trial_at + TRIAL_MS)
		return LAW_SAME;
	law->trial_at = 0;
	law->by_chance = is_chance(law, now_ms);
	if (!law->by_chance || law->trial_level > input->highest)
		return LAW_SAME;
	law_set_level(law, law->trial_level, now_ms);
	law->ceiling = law->trial_ceiling;
	return LAW_ROSE;
}

enum law_change law_consider_loss(struct law *law, const struct law_input *input, uint64_t now_ms)
{
	const enum law_change change = law->trial_at != 0 ? judge_lower(law, input, now_ms)
							  : try_lower(law, input, now_ms);

	return change != LAW_SAME ? change : consider_copies(law, input, now_ms);
}
