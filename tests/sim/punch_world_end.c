// SPDX-License-Identifier: BSD-3-Clause
// One end of punch_world.h: its agent and its punch, tied together as endpoint/phone does, and what
// must hold of what they send.
#include "tests/sim/punch_world.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum {
	FIRST_RTO_MS = 25,
	BURST = 64,
	USUAL_RATE = 500,
	USUAL_BUDGET = 8192,
	FIRST_PAUSE_MS = 1000,
	LONGEST_PAUSE_MS = 300000,
	REQUEST = 0x0001, // of Binding, the first two bytes
	INDICATION = 0x0011,
	SUCCESS = 0x0101,
};

static bool many_probes(enum punch_method method)
{
	return method == PUNCH_BIRTHDAY || method == PUNCH_BLOCKS;
}

// ---- sockets ----

static int opens(void *context)
{
	struct punch_side *side = context;
	unsigned base = 1, most = side->is->sockets ? side->is->sockets : PUNCH_SOCKETS_MAX;
	while (base < PUNCH_WORLD_BASES && side->port[base] != 0)
		base++;
	if (base == PUNCH_WORLD_BASES || side->open == most)
		return -EMFILE;
	// Not side by side: a NAT that preserves ports and finds one taken tries the next one.
	side->port[base] = (uint16_t)(PUNCH_WORLD_PORT + ++side->opened * 97 % 50000);
	if (++side->open > side->most_open)
		side->most_open = side->open;
	int result = agent_base_add(side->agent, base, 4, AGENT_QUIET, punch_world_ms(side->world));
	return result == 0 ? (int)base : result;
}

static void closes(void *context, unsigned base)
{
	struct punch_side *side = context;
	if (base == 0 || base >= PUNCH_WORLD_BASES || side->port[base] == 0) {
		punch_world_break(side->world, "end %u closes what is not its own", side->number);
		return;
	}
	side->port[base] = 0;
	side->open--;
	agent_base_remove(side->agent, base, punch_world_ms(side->world));
}

// ---- the agent's callbacks ----

// What only the peer's word is behind is counted until it has answered.
static void count_unasked(
	struct punch_side *side, const struct endpoint_transport *destination, const uint8_t *data)
{
	struct punch_world *w = side->world;
	uint64_t refilled = (punch_world_ms(w) - w->begun_ms) / AGENT_CHECKS_HOST_REFILL_MS;
	unsigned type = (unsigned)(data[0] << 8 | data[1]);
	if (side->found || side->peer_proven || (type != REQUEST && type != INDICATION) ||
		memcmp(destination->address, w->sides[!side->number].outside.bytes, 4) != 0)
		return;
	if (++side->unasked > AGENT_CHECKS_PER_HOST + refilled)
		punch_world_break(w, "end %u sends more than checks to an address without a proof",
			side->number);
}

static void agent_sends(void *context, unsigned base, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	struct punch_side *side = context;
	count_unasked(side, destination, data);
	punch_network_send(side, base, destination, data, size);
}

static void found(struct punch_side *side, const struct agent_pair_info *info)
{
	struct punch_world *w = side->world;
	side->found = true;
	side->found_ms = punch_world_ms(w);
	side->found_base = info->base;
	if (w->setup.follow)
		printf("%6llu end %u has found a pair on socket %u\n",
			(unsigned long long)side->found_ms, side->number, info->base);
	punch_found(side->punch, info->base, side->found_ms);
	if (side->open != (info->base != 0))
		punch_world_break(w, "end %u has %u sockets open after a pair was found",
			side->number, side->open);
}

// As when the call goes back to the relay.
static void lost(struct punch_side *side)
{
	uint32_t pairs[AGENT_PAIRS_MAX];
	struct agent_pair_info info = {0};
	size_t count = agent_pairs(side->agent, pairs, AGENT_PAIRS_MAX);
	for (size_t i = 0; i < count && !info.confirmed; i++)
		agent_pair_info(side->agent, pairs[i], &info);
	if (info.confirmed)
		return;
	side->found = false;
	if (side->found_base != 0)
		closes(side, side->found_base);
	if (side->world->setup.follow)
		printf("%6llu end %u has lost it\n",
			(unsigned long long)punch_world_ms(side->world), side->number);
	punch_lost(side->punch, punch_world_ms(side->world));
}

static void agent_tells(void *context, const struct agent_event *event)
{
	struct punch_side *side = context;
	struct agent_pair_info info;
	if (event->type == AGENT_LOCAL_CHANGED) {
		struct agent_candidate list[AGENT_LOCAL_MAX];
		uint8_t bytes[AGENT_CANDIDATES_SIZE];
		uint32_t generation;
		size_t count = agent_local(side->agent, list, &generation);
		int size = agent_candidates_write(generation, list, count, bytes, sizeof(bytes));
		if (size > 0)
			punch_network_candidates(side, bytes, (size_t)size);
	}
	bool proven = event->type == AGENT_PAIR_CONFIRMED ||
		      (event->type == AGENT_PAIR_VALID && event->confirmed);
	if (proven && !side->found && agent_pair_info(side->agent, event->pair, &info) == 0)
		found(side, &info);
	else if (event->type == AGENT_PAIR_VALID && !side->found)
		punch_heard(side->punch, punch_world_ms(side->world));
	if (event->type == AGENT_PAIR_LOST && side->found)
		lost(side);
}

// ---- the punch's callbacks ----

// Independent of the agent's own way of counting.
static void check_pace(struct punch_side *side)
{
	const struct punch_world_setup *setup = &side->world->setup;
	uint64_t now = punch_world_ms(side->world);
	double rate = setup->rate ? setup->rate : USUAL_RATE;
	side->burst -= (double)(now - side->burst_ms) * rate / 1000;
	side->burst = side->burst < 0 ? 0 : side->burst;
	side->burst_ms = now;
	if (++side->burst > BURST + 1 ||
		side->probes > (setup->budget ? setup->budget : USUAL_BUDGET))
		punch_world_break(side->world, "end %u: probe %u is one too many", side->number,
			side->probes);
}

static int probes(
	void *context, unsigned base, const struct endpoint_transport *destination, unsigned hops)
{
	struct punch_side *side = context;
	uint64_t now = punch_world_ms(side->world);
	side->hops = hops;
	int result = agent_probe(side->agent, base, destination, now);
	side->hops = 0;
	if (result != 0)
		return result;
	if (side->probes++ == 0)
		side->first_probe_ms = now;
	if (!side->in_round)
		side->loose_probe_ms = now;
	check_pace(side);
	return 0;
}

static void asks(void *context, unsigned base, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	punch_network_send(context, base, destination, data, size);
}

static void proven(void *context, const struct endpoint_transport *address)
{
	struct punch_side *side = context;
	const struct punch_side *other = &side->world->sides[!side->number];
	side->peer_proven = true;
	if (memcmp(address->address, other->outside.bytes, 4) != 0)
		punch_world_break(
			side->world, "end %u takes somebody else for proven", side->number);
	agent_proven(side->agent, address);
}

static void says(void *context, enum punch_word word, const uint8_t *data, size_t size)
{
	punch_network_say(context, word, data, size);
}

static void begins(struct punch_side *side, const struct punch_event *event)
{
	uint64_t now = punch_world_ms(side->world), pause = FIRST_PAUSE_MS;
	for (unsigned i = 1; i < side->failed && pause < LONGEST_PAUSE_MS; i++)
		pause *= 2;
	pause = pause < LONGEST_PAUSE_MS ? pause : LONGEST_PAUSE_MS;
	if (side->number == 0 && many_probes(event->method) && side->failed > 0 &&
		now < side->failed_ms + pause)
		punch_world_break(side->world, "round %u begins too soon", event->round);
	side->in_round = true;
	side->loose_probe_ms = 0;
	side->method = event->method;
	side->began_ms = now;
	side->rounds++;
}

static const char *punch_method_name(enum punch_method method)
{
	static const char *const names[PUNCH_METHODS] = {
		[PUNCH_NOTHING] = "nothing",
		[PUNCH_WALK] = "walk",
		[PUNCH_FRESH_PORT] = "fresh port",
		[PUNCH_BIRTHDAY] = "birthday",
		[PUNCH_BLOCKS] = "blocks",
	};
	return (unsigned)method < PUNCH_METHODS ? names[method] : "unknown";
}

static const char *punch_why_name(enum punch_why why)
{
	static const char *const names[] = {
		[PUNCH_FOUND] = "found",
		[PUNCH_NO_MEETING] = "no meeting",
		[PUNCH_NO_ANSWER] = "no answer",
		[PUNCH_NO_PROOF] = "no proof",
		[PUNCH_SPENT] = "spent",
		[PUNCH_UNWANTED] = "unwanted",
		[PUNCH_HOPELESS] = "hopeless",
		[PUNCH_STOPPED] = "stopped",
	};
	return why >= PUNCH_FOUND && why <= PUNCH_STOPPED ? names[why] : "unknown";
}

static void tells(void *context, const struct punch_event *event)
{
	struct punch_side *side = context;
	struct punch_world *w = side->world;
	if (w->setup.follow)
		printf("%6llu end %u round %u %s %s %s, %u probes\n",
			(unsigned long long)punch_world_ms(w), side->number, event->round,
			punch_method_name(event->method), event->begins ? "begins" : "ends",
			event->begins ? "" : punch_why_name(event->why), event->probes);
	if (event->begins) {
		begins(side, event);
	} else {
		side->in_round = false;
		side->why = event->why;
		if (event->why == PUNCH_NO_MEETING && many_probes(event->method)) {
			side->failed++;
			side->failed_ms = punch_world_ms(w);
		}
	}
}

static void throws(void *context, void *out, size_t size)
{
	dice_fill(context, out, size);
}

// ---- datagrams in ----

void punch_side_receive(struct punch_side *side, unsigned base,
	const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	uint64_t now = punch_world_ms(side->world);
	if (size > 1 && (data[0] << 8 | data[1]) == SUCCESS &&
		memcmp(source->address, side->world->sides[!side->number].outside.bytes, 4) == 0)
		side->unasked = 0;
	if (!punch_receive(side->punch, base, source, data, size, now))
		agent_receive(side->agent, base, source, data, size, now);
}

void punch_side_candidates(struct punch_side *side, const uint8_t *data, size_t size)
{
	struct agent_candidate list[AGENT_REMOTE_MAX];
	uint32_t generation;
	int count = agent_candidates_read(data, size, list, &generation);
	if (count < 0)
		punch_world_break(side->world, "candidates were not understood");
	else
		agent_remote_set(
			side->agent, generation, list, (size_t)count, punch_world_ms(side->world));
}

// ---- the beginning and the end ----

static int make_agent(struct punch_side *side, const struct punch_world_setup *setup)
{
	struct net_endpoint relay = punch_relay(0, 3478);
	uint8_t secrets[2][32];
	memset(secrets[0], 0x30, sizeof(secrets[0]));
	memset(secrets[1], 0x31, sizeof(secrets[1]));
	struct agent_config config = {
		.controlling = side->number == 0,
		.first_rto_ms = FIRST_RTO_MS,
		.servers = {punch_transport(&relay)},
		.server_count = 1,
		.probe_rate = setup->rate,
		.probe_budget = setup->budget,
		.random = throws,
		.random_context = &side->dice,
	};
	agent_credentials_make(&config.local, secrets[side->number]);
	agent_credentials_make(&config.remote, secrets[!side->number]);
	return agent_create(&side->agent, &config,
		&(struct agent_output){.context = side, .send = agent_sends, .event = agent_tells});
}

static int make_punch(struct punch_side *side, const struct punch_world_setup *setup)
{
	static const struct punch_output output = {
		.open = opens,
		.close = closes,
		.probe = probes,
		.ask = asks,
		.proven = proven,
		.say = says,
		.event = tells,
	};
	struct net_endpoint relay = punch_relay(0, 3478);
	struct punch_output own = output;
	own.context = side;
	return punch_create(&side->punch,
		&(struct punch_config){
			.leading = side->number == 0,
			.unwanted = side->is->unwanted,
			.rate = setup->rate,
			.failures = side->is->failures,
			.relay = punch_transport(&relay),
			.relay_ports = 16,
			.random = throws,
			.random_context = &side->dice,
		},
		&own);
}

void punch_side_begin(struct punch_side *side, const struct punch_world_setup *setup)
{
	struct punch_world *w = side->world;
	uint64_t now = punch_world_ms(w);
	dice_seed(&side->dice, setup->seed, 20 + side->number);
	side->port[0] = PUNCH_WORLD_PORT;
	side->flows_us = w->now_us;
	if (make_agent(side, setup) != 0 || make_punch(side, setup) != 0) {
		punch_world_break(w, "end %u was not made", side->number);
		return;
	}
	struct net_endpoint host = {.address = side->inside, .port = PUNCH_WORLD_PORT};
	struct endpoint_transport at = punch_transport(&host);
	agent_base_add(side->agent, 0, 4, AGENT_SOCKET, now);
	agent_candidate_add(side->agent, 0, AGENT_HOST, AGENT_NORMAL, &at, now);
	side->behaviour = punch_network_learn(side);
	punch_own(side->punch, &side->behaviour, now);
	punch_begin(side->punch, now);
}

void punch_side_end(struct punch_side *side)
{
	punch_free(side->punch);
	if (side->open != (side->found && side->found_base != 0))
		punch_world_break(
			side->world, "end %u leaves %u sockets open", side->number, side->open);
	agent_free(side->agent);
}
