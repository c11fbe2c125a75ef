// SPDX-License-Identifier: BSD-3-Clause
// What may be sent to addresses that have not answered. A peer says where it is, and may lie: these
// buckets are all that a liar gets. Three stand one behind the other:
//
//     pace    between any two checks, so that what we send unasked is a trickle
//     host    for each IP address, whatever the port, candidate, base, or generation
//     total   for all of them, since a liar may name ever more addresses
//
// An answer to a check of ours (its transaction cannot be guessed) fills the host's bucket. The
// table of hosts forgets the one that was used longest ago: whoever cycles through more than
// ICE_HOSTS addresses is held by the total.
#include "endpoint/agent/private.h"

enum {
	GRANTS = 8, // unconfirmed pairs at once
	GRANT_REFILL_MS = 10 * 1000,
	GRANTS_PER_HOST = 2,
};

bool ice_bucket_take(
	struct token_bucket *bucket, uint64_t now, uint32_t capacity, uint32_t interval_ms)
{
	return token_bucket_take(bucket, now, interval_ms, (uint64_t)capacity * interval_ms);
}

// Returns the time from which a bucket holds `count` tokens.
static uint64_t holds_at(
	const struct token_bucket *bucket, uint32_t count, uint32_t capacity, uint32_t interval_ms)
{
	const uint64_t spare = (uint64_t)(capacity - count) * interval_ms;
	return bucket->full_at > spare ? bucket->full_at - spare : 0;
}

static uint64_t host_holds_at(const struct ice_host *host, uint32_t count)
{
	return holds_at(&host->checks, count, AGENT_CHECKS_PER_HOST, AGENT_CHECKS_HOST_REFILL_MS);
}

static uint64_t total_holds_at(const struct agent *agent, uint32_t count)
{
	return holds_at(&agent->total, count, AGENT_CHECKS_BURST, AGENT_CHECKS_REFILL_MS);
}

static void charge_check(struct agent *agent, struct ice_host *host)
{
	token_bucket_charge(&host->checks, agent->now, AGENT_CHECKS_HOST_REFILL_MS);
	token_bucket_charge(&agent->total, agent->now, AGENT_CHECKS_REFILL_MS);
}

static struct ice_host *host_of(struct agent *agent, const struct endpoint_transport *destination)
{
	struct ice_host *oldest = &agent->hosts[0];
	for (unsigned i = 0; i < ICE_HOSTS; i++) {
		struct ice_host *host = &agent->hosts[i];
		if (host->used && host->family == destination->family &&
			memcmp(host->address, destination->address, sizeof(host->address)) == 0) {
			host->used_at = agent->now;
			return host;
		}
		if (!oldest->used)
			continue;
		if (!host->used || host->used_at < oldest->used_at)
			oldest = host;
	}
	*oldest = (struct ice_host){
		.used = true,
		.family = destination->family,
		.used_at = agent->now,
	};
	memcpy(oldest->address, destination->address, sizeof(oldest->address));
	return oldest;
}

static uint32_t pace_capacity(const struct agent *agent)
{
	return ice_standard(agent) ? 1 : AGENT_FIRST_CHECKS;
}

void ice_budget_begin(struct agent *agent)
{
	agent->probes_left = agent->config.probe_budget;
}

bool ice_budget_pace(const struct agent *agent)
{
	return ice_budget_pace_at(agent) == agent->now;
}

uint64_t ice_budget_pace_at(const struct agent *agent)
{
	const uint64_t at = holds_at(&agent->pace, 1, pace_capacity(agent), agent->pace_ms);
	return at > agent->now ? at : agent->now;
}

bool ice_budget_take(
	struct agent *agent, const struct endpoint_transport *destination, uint64_t *again)
{
	struct ice_host *host = host_of(agent, destination);
	const uint64_t host_at = host_holds_at(host, 1), total_at = total_holds_at(agent, 1);
	// Where a search leads to many places at once, what probes may have is for checks, too.
	if ((host_at > agent->now || total_at > agent->now) && agent->probes_left > 0 &&
		ice_searched(agent, destination)) {
		agent->probes_left--;
		token_bucket_charge(&agent->pace, agent->now, agent->pace_ms);
		return true;
	}
	if (host_at > agent->now) {
		ice_count(agent, AGENT_COUNTER_held_host);
		*again = host_at;
		return false;
	}
	if (total_at > agent->now) {
		ice_count(agent, AGENT_COUNTER_held_budget);
		*again = total_at;
		return false;
	}
	charge_check(agent, host);
	token_bucket_charge(&agent->pace, agent->now, agent->pace_ms);
	return true;
}

// Leaves the checks of one pair: where a probe has found the peer these have to follow.
bool ice_budget_probe(struct agent *agent, const struct endpoint_transport *destination)
{
	struct ice_host *host = host_of(agent, destination);
	if (host_holds_at(host, AGENT_CHECKS_PER_PAIR + 1) > agent->now ||
		total_holds_at(agent, AGENT_CHECKS_PER_PAIR + 1) > agent->now)
		return false;
	charge_check(agent, host);
	return true;
}

bool ice_budget_grant(struct agent *agent, const struct endpoint_transport *destination)
{
	struct ice_host *host = host_of(agent, destination);
	if (host->grants >= GRANTS_PER_HOST ||
		!ice_bucket_take(&agent->grants, agent->now, GRANTS, GRANT_REFILL_MS))
		return false;
	host->grants++;
	return true;
}

void ice_budget_answered(
	struct agent *agent, const struct endpoint_transport *destination, bool granted)
{
	struct ice_host *host = host_of(agent, destination);
	host->grants = 0;
	host->checks = (struct token_bucket){0};
	if (granted && agent->grants.full_at >= GRANT_REFILL_MS)
		agent->grants.full_at -= GRANT_REFILL_MS;
}
