// SPDX-License-Identifier: BSD-3-Clause
// See life.h.

#include "dataplane/port/life.h"

#include <string.h>

bool life_report(struct life *life, enum life_fault fault, uint64_t now_ms)
{
	if (life->state != LIFE_SERVING || fault == LIFE_FINE || life->fault == LIFE_BROKEN)
		return false;
	if (fault != LIFE_BROKEN && life->fault != LIFE_FINE)
		return false;
	if (fault == LIFE_STALLED && now_ms < life->stall_ms)
		return false;
	if (fault == LIFE_STALLED)
		life->stall_ms = now_ms + LIFE_STALL_MS;
	life->fault = fault;
	return true;
}

static void enter(struct life *life, enum life_state state)
{
	*life = (struct life){
		.state = state, .on_interface = life->on_interface, .stall_ms = life->stall_ms};
}

// Returns the port whose turn it is, or `count`. A port on an interface needs several short turns,
// and a driver that blocks must not come between them. So it goes first until it has failed.
static unsigned find_turn(const struct lives *lives, uint64_t now_ms)
{
	unsigned found = lives->count;
	for (unsigned i = 1; i <= lives->count; i++) {
		const unsigned port = (lives->current + i) % lives->count;
		const struct life *life = &lives->ports[port];
		if (life->state == LIFE_SERVING || now_ms < life->turn_ms)
			continue;
		if (life->on_interface && life->failures == 0)
			return port;
		if (found == lives->count)
			found = port;
	}
	return found;
}

struct life_step life_next(struct lives *lives, uint64_t now_ms)
{
	for (unsigned port = 0; port < lives->count; port++) {
		struct life *life = &lives->ports[port];
		if (life->fault == LIFE_BROKEN || (life->fault != LIFE_FINE && !lives->busy)) {
			enter(life, LIFE_CLOSING);
			return (struct life_step){LIFE_WITHDRAW, port};
		}
	}
	const unsigned port = lives->busy ? lives->count : find_turn(lives, now_ms);
	if (port == lives->count)
		return (struct life_step){LIFE_REST, 0};
	lives->current = port;
	lives->ports[port].turn_ms = now_ms + LIFE_PAUSE_MS;
	if (lives->ports[port].state == LIFE_CLOSED)
		return (struct life_step){LIFE_CHECK, port};
	lives->busy = true;
	return (struct life_step){LIFE_CLOSE, port};
}

bool life_checked(struct lives *lives, bool passes, uint64_t now_ms)
{
	struct life *life = &lives->ports[lives->current];
	if (!passes) {
		// An interface that has refused its port gets new attempts after it was away.
		life->failures = life->refusals = 0;
		life->hold_ms = 0;
		return false;
	}
	if (now_ms < life->hold_ms)
		return false;
	life->state = LIFE_OPENING;
	lives->busy = true;
	return true;
}

static void count_failure(struct life *life, enum life_outcome outcome, uint64_t now_ms)
{
	life->refusals = outcome == LIFE_REFUSED ? life->refusals + 1 : 0;
	life->failures++;
	if (life->failures < LIFE_QUICK_ATTEMPTS && outcome != LIFE_UNFIT) {
		life->turn_ms = now_ms + LIFE_QUICK_PAUSE_MS;
		return;
	}
	if (life->failures < LIFE_QUICK_ATTEMPTS)
		life->failures = LIFE_QUICK_ATTEMPTS;
	life->turn_ms = now_ms + LIFE_PAUSE_MS;
	const unsigned steps = life->failures - LIFE_QUICK_ATTEMPTS;
	if (life->on_interface && outcome != LIFE_BLOCKED)
		life->hold_ms =
			now_ms + ((uint64_t)LIFE_PAUSE_MS
					 << (steps < LIFE_HOLD_STEPS ? steps : LIFE_HOLD_STEPS));
}

void life_end(struct lives *lives, enum life_outcome outcome, bool held, uint64_t now_ms)
{
	struct life *life = &lives->ports[lives->current];
	lives->busy = false;
	if (life->state == LIFE_OPENING && outcome == LIFE_DONE) {
		enter(life, LIFE_SERVING);
		return;
	}
	if (life->state == LIFE_OPENING)
		count_failure(life, outcome, now_ms);
	else
		life->turn_ms = held ? now_ms + LIFE_PAUSE_MS : now_ms;
	life->state = held ? LIFE_CLOSING : LIFE_CLOSED;
}

// ---- restarts ----

bool life_has_tried(const struct life_restarts *restarts, unsigned port, struct life_wish wish)
{
	const struct life_wish *tried = &restarts->tried[port];
	return tried->need == wish.need && tried->mtu == wish.mtu && tried->queues == wish.queues;
}

enum life_verdict life_restart(
	struct life_restarts *restarts, unsigned port, struct life_wish wish, uint64_t now_ms)
{
	uint64_t *until_ms = restarts->until_ms;
	if (life_has_tried(restarts, port, wish))
		return LIFE_IN_VAIN;
	if (now_ms < until_ms[0])
		return LIFE_TOO_OFTEN;
	memmove(until_ms, until_ms + 1, (LIFE_RESTARTS_MAX - 1) * sizeof(*until_ms));
	until_ms[LIFE_RESTARTS_MAX - 1] = now_ms + LIFE_RESTARTS_MS;
	restarts->tried[port] = wish;
	return LIFE_RESTART;
}

void life_grant(struct life_restarts *restarts, unsigned port, uint16_t mtu, uint16_t queues)
{
	struct life_wish *tried = &restarts->tried[port];
	if (mtu >= tried->mtu && queues >= tried->queues)
		*tried = (struct life_wish){};
}
