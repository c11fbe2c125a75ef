// SPDX-License-Identifier: BSD-3-Clause
// Entering and leaving the search, its clock, its sockets, and what it tells.
#include "endpoint/punch/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

int punch_create(
	struct punch **out, const struct punch_config *config, const struct punch_output *output)
{
	*out = NULL;
	if (config->relay.family != 4 || config->relay.port == 0)
		return -EINVAL;
	struct punch *punch = calloc(1, sizeof(*punch));
	if (punch == NULL)
		return -ENOMEM;
	punch->config = *config;
	if (punch->config.rate == 0)
		punch->config.rate = PUNCH_RATE;
	punch->output = *output;
	punch->failures = config->failures;
	punch->round.base = -1;
	*out = punch;
	return 0;
}

void punch_free(struct punch *punch)
{
	if (punch == NULL)
		return;
	punch_sockets_close(punch, -1);
	sodium_memzero(punch, sizeof(*punch));
	free(punch);
}

void punch_random(struct punch *punch, void *out, size_t size)
{
	if (punch->config.random != NULL)
		punch->config.random(punch->config.random_context, out, size);
	else
		randombytes_buf(out, size);
}

uint32_t punch_random_below(struct punch *punch, uint32_t bound)
{
	uint32_t value;
	punch_random(punch, &value, sizeof(value));
	// Bounds are ports at most: the bias is one in 65,536.
	return value % bound;
}

void punch_tell(struct punch *punch, bool begins, enum punch_method method, enum punch_why why)
{
	const struct punch_event event = {
		.method = method,
		.begins = begins,
		.why = why,
		.round = punch->round.number,
		.probes = punch->round.probes,
	};
	if (punch->output.event != NULL)
		punch->output.event(punch->output.context, &event);
}

// ---- sockets ----

int punch_socket_open(struct punch *punch)
{
	if (punch->socket_count == PUNCH_SOCKETS_MAX)
		return -1;
	int base = punch->output.open(punch->output.context);
	if (base < 0)
		return -1;
	punch->sockets[punch->socket_count++] = base;
	return base;
}

void punch_sockets_close(struct punch *punch, int keep)
{
	while (punch->socket_count > 0) {
		int base = punch->sockets[--punch->socket_count];
		if (base != keep)
			punch->output.close(punch->output.context, (unsigned)base);
	}
}

// ---- the clock ----

static void enter(struct punch *punch, uint64_t now)
{
	if (now > punch->now)
		punch->now = now;
}

uint64_t punch_tick(struct punch *punch, uint64_t now)
{
	enter(punch, now);
	punch_proof_give(punch);
	punch_ask_tick(punch);
	punch_round_tick(punch);
	return punch_deadline(punch);
}

uint64_t punch_deadline(const struct punch *punch)
{
	return number_min(punch_ask_deadline(punch), punch_round_deadline(punch));
}

// ---- what happens ----

void punch_own(struct punch *punch, const struct behaviour *behaviour, uint64_t now)
{
	enter(punch, now);
	if (behaviour == NULL) {
		// Another network: ports, failures and proofs are those of the old one. A path may
		// have survived: punch_lost tells if it has not.
		punch->own.known = false;
		punch->failures = punch->tries = 0;
		punch->told = 0;
		if (punch->round.stage != STAGE_RESTING)
			punch_round_end(punch, PUNCH_STOPPED);
		punch->next_round_at = punch->now;
		return;
	}
	punch->own = (struct punch_profile){
		.known = behaviour->mapped.family == 4,
		.unwanted = punch->config.unwanted,
		.behaviour = *behaviour,
	};
	if (punch->begun)
		punch_say_profile(punch);
	// Our address may be another one.
	if (punch->witness.family != 0)
		punch_proof_wanted(punch, punch->challenge, &punch->witness);
}

void punch_begin(struct punch *punch, uint64_t now)
{
	enter(punch, now);
	if (punch->begun)
		return;
	punch->begun = true;
	punch_proof_begin(punch);
	punch_proof_give(punch);
	if (punch->own.known)
		punch_say_profile(punch);
}

void punch_background(struct punch *punch, uint64_t now)
{
	enter(punch, now);
	if (!punch->background)
		punch->background_at = punch->now;
	punch->background = true;
}

void punch_heard(struct punch *punch, uint64_t now)
{
	struct punch_round *round = &punch->round;
	enter(punch, now);
	round->heard_until = punch->now + PUNCH_HEARD_MS;
	if (round->stage == STAGE_LISTENING && round->ends_at < round->heard_until)
		round->ends_at = round->heard_until;
}

void punch_found(struct punch *punch, unsigned base, uint64_t now)
{
	enter(punch, now);
	punch->found = true;
	if (punch->round.stage != STAGE_RESTING) {
		// The socket of the pair is the call's from now on.
		for (unsigned i = 0; i < punch->socket_count; i++)
			if (punch->sockets[i] == (int)base)
				punch->sockets[i] = punch->sockets[--punch->socket_count];
		punch_round_end(punch, PUNCH_FOUND);
	}
}

void punch_lost(struct punch *punch, uint64_t now)
{
	enter(punch, now);
	punch->found = false;
	punch->next_round_at = punch->now;
}

// ---- names ----
