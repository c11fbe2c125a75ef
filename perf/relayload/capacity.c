// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/capacity.h"

#include <sys/param.h>

static struct capacity_step summarise(
	const struct capacity *search, const struct engine_trial *trial)
{
	return (struct capacity_step){.calls = trial->calls,
		.allocations = trial->allocations,
		.replaced = trial->replaced,
		.due = trial->due,
		.sent = trial->sent,
		.lost = verdict_lost(trial),
		.dropped_here = trial->dropped_here,
		.duplicates = trial->duplicates,
		.rate = (double)trial->sent / search->seconds,
		.mbits = (double)trial->bytes * 8e-6 / search->seconds,
		.wire_mbits = (double)trial->wire_bytes * 8e-6 / search->seconds,
		.loss = 100 * (double)verdict_lost(trial) / (double)MAX(trial->sent, 1),
		.p50_ms = (double)histogram_quantile(&trial->latency, 0.5) / ENGINE_MS,
		.p99_ms = (double)histogram_quantile(&trial->latency, 0.99) / ENGINE_MS,
		.strained = engine_was_limit(trial),
		.verdict = verdict_of(trial, search->tolerated),
		.failure = trial->failure};
}

static unsigned choose_next(const struct capacity *search)
{
	const unsigned low = search->best ? search->best->calls : 0;
	if (!search->limit)
		return low < search->most ? MIN(2 * low, search->most) : 0;
	const unsigned high = search->limit->calls;
	return high - low > MAX(1, high / 20) ? (low + high) / 2 : 0;
}

const struct capacity_step *capacity_add(struct capacity *search, const struct engine_trial *trial)
{
	struct capacity_step *step = &search->steps[search->count++];
	*step = summarise(search, trial);
	const bool again = search->count > 1 && step[-1].calls == step->calls;
	// Fewer calls do not help against a wrong password, or a server that has ended.
	const bool hopeless =
		step->verdict == VERDICT_FAILED && (search->count == 1 || again) && step->sent == 0;
	if (step->verdict == VERDICT_HELD)
		search->best = step;
	else if (hopeless || again)
		search->limit = step;
	else
		return step;
	search->next = hopeless ? 0 : choose_next(search);
	return step;
}
