// SPDX-License-Identifier: BSD-3-Clause
// See site_probes.h.
#include "front/site_probes.h"

#include "front/probe_letter.h"

#include <sodium.h>

#include <stdlib.h>

enum {
	EVERY_MS = 1000,
	SEARCH_MS = 250,
	TIMEOUT_MS = 2000,
	PLAN_LIFE_MS = 3000,
	BROKEN_S = 3, // a part is broken after so many seconds of failure, until as many passes
};

struct verdict {
	unsigned failed_s; // a pass takes one away
	bool is_probed, has_passed, is_broken;
};

// A probe by TLS. The part SITE_NETWORK has one for each other machine.
struct attempt {
	struct probe_stream stream;
	struct probe_letter letter;
	uint64_t begun_ms;
	struct site_standing standing; // as the last attempt has found it
	struct site_digests digests;   // the same
	bool is_unreachable;           // the same
};

// Looks for queues that this machine cannot read, but another one can. The fixed queues miss half
// of a hundred OSDs. Each machine finds other queues, so only that comparison may lower its rank.
struct search {
	struct attempt attempt;
	unsigned witness, witnesses_left; // the machine to ask; 0 left: we ask this machine
	bool is_readable;                 // at another machine, after it has failed here
	struct verdict verdict;
};

struct site_probes {
	int epoll;
	struct probe *turn;
	struct site_plan plan;
	uint64_t planned_ms, round_ms, ran_ms; // planned_ms 0: there is no plan yet
	struct verdict verdicts[SITE_PARTS];
	struct attempt tls, letters, pool, machines[SITE_MACHINES_MAX];
	struct search search;
};

// Counts a probe that has passed (0), or has failed for so many seconds.
static void judge(struct verdict *verdict, unsigned failed_s)
{
	verdict->has_passed = failed_s == 0;
	if (verdict->has_passed)
		verdict->failed_s -= verdict->failed_s > 0;
	verdict->failed_s += failed_s;
	if (verdict->failed_s >= BROKEN_S) {
		verdict->failed_s = BROKEN_S;
		verdict->is_broken = true;
	} else if (verdict->failed_s == 0) {
		verdict->is_broken = false;
	}
}

// ---- attempts ----

static bool begin(struct site_probes *probes, struct attempt *attempt, enum site_part part,
	const struct net_endpoint *to)
{
	static const uint8_t transaction[STUN_TRANSACTION_LENGTH];
	struct probe_stream *stream = &attempt->stream;
	const bool is_letter = part == SITE_LETTERS || part == SITE_POOL;
	const bool is_proxied = is_letter ? probes->plan.letters_proxied : probes->plan.tls_proxied;
	if (!probe_stream_open(stream, probes->epoll, to,
		    (is_letter ? PROBE_STREAM_SERVICES : 0u) |
			    (part == SITE_TLS ? PROBE_STREAM_OWN : 0u) |
			    (is_proxied ? PROBE_STREAM_PROXIED : 0u)))
		return false;
	if (is_letter) {
		attempt->letter.is_wide = part == SITE_POOL;
		probe_letter_begin(&attempt->letter, stream);
	} else if (part == SITE_TLS) {
		struct stun_builder builder = stun_begin(stream->request, sizeof(stream->request),
			STUN_BINDING, STUN_REQUEST, transaction);
		stream->request_size = stun_finish(&builder);
	} else {
		probe_stream_ask(stream, "GET /site", NULL, 0);
	}
	return true;
}

static enum probe_outcome advance(
	struct site_probes *probes, struct attempt *attempt, enum site_part part)
{
	struct probe_stream *stream = &attempt->stream;
	struct stun_message message;
	struct probe_answer answer;
	enum probe_outcome outcome = PROBE_RUNS;
	while (outcome == PROBE_RUNS) {
		const enum probe_outcome unanswered =
			probe_stream_run(stream) ? PROBE_RUNS : PROBE_FAILED;
		if (part == SITE_TLS)
			return stun_parse(stream->answer, stream->answer_size, &message) == 0
				       ? PROBE_PASSED
				       : unanswered;
		if (!probe_answer_parse(stream->answer, stream->answer_size, &answer))
			return unanswered;
		if (part == SITE_NETWORK) {
			attempt->standing = probe_answer_standing(&answer);
			attempt->digests = probe_answer_digests(&answer);
			return PROBE_PASSED;
		}
		outcome = probe_letter_take(&attempt->letter, &probes->plan, &answer, stream);
	}
	return outcome;
}

static void run_attempt(struct site_probes *probes, struct attempt *attempt, enum site_part part,
	const struct net_endpoint *to, uint64_t now_ms)
{
	bool is_open = attempt->stream.session != NULL;
	if (!is_open) {
		if (to->port == 0 || now_ms < attempt->begun_ms + EVERY_MS)
			return;
		attempt->begun_ms = now_ms;
		is_open = begin(probes, attempt, part, to);
	}
	const enum probe_outcome outcome = is_open ? advance(probes, attempt, part) : PROBE_FAILED;
	if (outcome == PROBE_RUNS && now_ms < attempt->begun_ms + TIMEOUT_MS)
		return;
	probe_stream_close(&attempt->stream);
	attempt->is_unreachable = !attempt->stream.has_reached;
	attempt->letter.failures += outcome != PROBE_PASSED;
	if (outcome != PROBE_PASSED) {
		attempt->standing = (struct site_standing){0};
		attempt->digests = (struct site_digests){0};
	}
	if (part == SITE_NETWORK)
		return;
	// A late pass excuses no failure. Else a daemon that runs only in bursts would seem well.
	if (outcome == PROBE_PASSED && now_ms > attempt->begun_ms + EVERY_MS &&
		!probes->verdicts[part].is_broken)
		probes->verdicts[part].has_passed = true;
	else
		judge(&probes->verdicts[part],
			outcome == PROBE_RUNS ? TIMEOUT_MS / 1000 : outcome == PROBE_FAILED);
}

// ---- the search ----

static void judge_search(struct search *search, bool has_passed, unsigned machines)
{
	if (search->witnesses_left > 0) {
		search->is_readable = has_passed;
		search->witness += !has_passed;
		search->witnesses_left = has_passed ? 0 : search->witnesses_left - 1;
		if (has_passed || search->witnesses_left > 0)
			return;
		search->verdict = (struct verdict){0}; // the fault is shared
	} else if (has_passed) {
		search->is_readable = false;
		judge(&search->verdict, 0);
	} else {
		if (search->is_readable)
			judge(&search->verdict, BROKEN_S);
		search->witnesses_left = machines;
		return;
	}
	search->attempt.letter.set += !search->verdict.is_broken;
}

static void run_search(struct site_probes *probes, uint64_t now_ms)
{
	const struct site_plan *plan = &probes->plan;
	struct search *search = &probes->search;
	struct attempt *attempt = &search->attempt;
	struct net_endpoint to = plan->letters;
	bool is_open = attempt->stream.session != NULL;
	if (plan->has_pool != SITE_POOL_DOUBTED || plan->machine_count == 0 ||
		probes->verdicts[SITE_POOL].is_broken) {
		if (is_open)
			probe_stream_close(&attempt->stream);
		search->verdict = (struct verdict){0};
		search->witnesses_left = 0;
		search->is_readable = false;
		return;
	}
	if (!is_open) {
		if (now_ms < attempt->begun_ms + SEARCH_MS)
			return;
		if (search->witnesses_left > 0)
			to.address = plan->machines[search->witness % plan->machine_count];
		attempt->begun_ms = now_ms;
		is_open = begin(probes, attempt, SITE_POOL, &to);
	}
	const enum probe_outcome outcome =
		is_open ? advance(probes, attempt, SITE_POOL) : PROBE_FAILED;
	if (outcome == PROBE_RUNS && now_ms < attempt->begun_ms + TIMEOUT_MS)
		return;
	probe_stream_close(&attempt->stream);
	judge_search(search, outcome == PROBE_PASSED, plan->machine_count);
}

// ---- rounds ----

// Returns true if no other machine of a family is reachable. One silent machine proves nothing,
// because the fault may be its own.
static bool is_isolated(const struct site_probes *probes, enum net_family family)
{
	unsigned silent = 0;
	for (unsigned i = 0; i < probes->plan.machine_count; i++) {
		if (probes->plan.machines[i].family != family)
			continue;
		if (!probes->machines[i].is_unreachable)
			return false;
		silent++;
	}
	return silent >= 2;
}

void site_probes_run(struct site_probes *probes, uint64_t now_ms)
{
	const struct site_plan *plan = &probes->plan;
	const bool is_probed[SITE_PARTS] = {
		[SITE_TURN] = probes->turn->wanted,
		[SITE_TLS] = plan->tls.port != 0,
		[SITE_LETTERS] = plan->letters.port != 0,
		[SITE_POOL] = plan->letters.port != 0 && plan->has_pool,
		[SITE_NETWORK] = plan->machine_count > 0,
	};
	// Clients have waited while this thread did not run, even if no probe was under way.
	if (probes->ran_ms && now_ms >= probes->ran_ms + TIMEOUT_MS)
		for (unsigned part = SITE_TLS; part <= SITE_POOL; part++)
			judge(&probes->verdicts[part],
				(unsigned)((now_ms - probes->ran_ms) / 1000));
	probes->ran_ms = now_ms;
	run_attempt(probes, &probes->tls, SITE_TLS, &plan->tls, now_ms);
	run_attempt(probes, &probes->letters, SITE_LETTERS, &plan->letters, now_ms);
	if (plan->has_pool)
		run_attempt(probes, &probes->pool, SITE_POOL, &plan->letters, now_ms);
	run_search(probes, now_ms);
	for (unsigned i = 0; i < plan->machine_count; i++) {
		const struct net_endpoint to = {
			.address = plan->machines[i], .port = plan->tls.port};
		run_attempt(probes, &probes->machines[i], SITE_NETWORK, &to, now_ms);
	}
	if (now_ms >= probes->round_ms + EVERY_MS) {
		probes->round_ms = now_ms;
		judge(&probes->verdicts[SITE_TURN], !probe_round(probes->turn));
		judge(&probes->verdicts[SITE_NETWORK],
			is_isolated(probes, NET_IPV4) || is_isolated(probes, NET_IPV6));
	}
	for (unsigned part = 0; part < SITE_PARTS; part++)
		if (!is_probed[part] || !probes->verdicts[part].is_probed)
			probes->verdicts[part] = (struct verdict){.is_probed = is_probed[part]};
}

void site_probes_doubt_tls(struct site_probes *probes)
{
	probes->verdicts[SITE_TLS].has_passed = false;
}

// ---- life ----

struct site_probes *site_probes_open(int epoll, struct probe *turn)
{
	struct site_probes *probes = calloc(1, sizeof(*probes));
	if (probes) {
		probes->epoll = epoll;
		probes->turn = turn;
	}
	return probes;
}

static void forget_machines(struct site_probes *probes)
{
	for (unsigned i = 0; i < probes->plan.machine_count; i++) {
		probe_stream_close(&probes->machines[i].stream);
		probes->machines[i] = (struct attempt){0};
	}
}

void site_probes_close(struct site_probes *probes)
{
	if (!probes)
		return;
	probe_stream_close(&probes->tls.stream);
	probe_stream_close(&probes->letters.stream);
	probe_stream_close(&probes->pool.stream);
	probe_stream_close(&probes->search.attempt.stream);
	forget_machines(probes);
	sodium_memzero(probes, sizeof(*probes));
	free(probes);
}

void site_probes_plan(struct site_probes *probes, const struct site_plan *plan, uint64_t now_ms)
{
	if (plan->machine_count > SITE_MACHINES_MAX)
		return;
	if (memcmp(plan->machines, probes->plan.machines, sizeof(plan->machines)) != 0)
		forget_machines(probes);
	probes->plan = *plan;
	probes->planned_ms = now_ms;
}

// ---- telling ----

void site_probes_report(const struct site_probes *probes, struct site_findings *out)
{
	*out = (struct site_findings){.version = SITE_PROBE_VERSION,
		.pending = probes->planned_ms ? 0 : 1u << SITE_TLS | 1u << SITE_LETTERS,
		.machine_count = probes->plan.machine_count};
	for (unsigned part = 0; part < SITE_PARTS; part++) {
		const struct verdict *verdict = &probes->verdicts[part];
		const bool is_broken = verdict->is_broken ||
				       (part == SITE_POOL && probes->search.verdict.is_broken);
		uint8_t *set = is_broken             ? &out->broken
			       : verdict->has_passed ? &out->working
						     : &out->pending;
		*set |= (uint8_t)(verdict->is_probed << part);
	}
	for (unsigned i = 0; i < out->machine_count; i++) {
		out->machines[i] = (struct site_machine){
			probes->plan.machines[i], probes->machines[i].standing};
		out->digests[i] = probes->machines[i].digests;
	}
}

const struct site_digests *site_probes_digests(const struct site_probes *probes)
{
	return &probes->plan.digests;
}

struct site_standing site_probes_standing(const struct site_probes *probes, uint64_t now_ms)
{
	return now_ms < probes->planned_ms + PLAN_LIFE_MS
		       ? probes->plan.own
		       : (struct site_standing){.is_known = 1, .faults = SITE_UNUSABLE};
}
