// SPDX-License-Identifier: BSD-3-Clause
// A round, from the agreement to its end:
//
//     leading:    PREPARING --says ROUND--> AGREEING --hears ROUND--> SENDING --> LISTENING
//     following:  hears ROUND --> PREPARING --says ROUND--> SENDING --> LISTENING
//
// Preparing takes a round trip to the relay where a sequence's next port has to be known, or a
// fresh socket's; so what each end knows of the other is as old as one way between them. In
// BIRTHDAY the end with the one port sends nothing before the other says READY.
#include "endpoint/punch/private.h"

static bool many_probes(enum punch_method method)
{
	return method == PUNCH_BIRTHDAY || method == PUNCH_BLOCKS;
}

// Why a round with this method cannot be now; 0: it can.
static enum punch_why obstacle(const struct punch *punch, enum punch_method method)
{
	if (punch->found)
		return PUNCH_FOUND;
	if (punch->spent)
		return PUNCH_SPENT;
	if (!punch->begun || !punch->own.known || !punch->peer.known)
		return PUNCH_STOPPED;
	if (many_probes(method) && (punch->own.unwanted || punch->peer.unwanted))
		return PUNCH_UNWANTED;
	if (many_probes(method) && !punch->peer_proven)
		return PUNCH_NO_PROOF;
	return 0;
}

// ---- the end ----

static uint64_t pause_ms(struct punch *punch, enum punch_method method, enum punch_why why)
{
	unsigned doubled = 0;
	if (why == PUNCH_FOUND)
		return PUNCH_NOTICE_MS;
	if (why == PUNCH_NO_PROOF || why == PUNCH_STOPPED)
		return PUNCH_FIRST_PAUSE_MS;
	if (!many_probes(method) && ++punch->tries <= PUNCH_TRIES)
		return PUNCH_WALK_PAUSE_MS;
	if (punch->failures < UINT8_MAX)
		doubled = punch->failures++;
	uint64_t pause = (uint64_t)PUNCH_FIRST_PAUSE_MS << (doubled < 10 ? doubled : 10);
	return pause < PUNCH_LONGEST_PAUSE_MS ? pause : PUNCH_LONGEST_PAUSE_MS;
}

void punch_round_end(struct punch *punch, enum punch_why why)
{
	enum punch_method method = punch->round.plan.method;
	punch_ask_forget(punch, QUESTION_SCOUT);
	punch_ask_forget(punch, QUESTION_PORT);
	punch_sockets_close(punch, -1);
	punch->round.stage = STAGE_RESTING;
	punch->round.base = -1;
	if (why == PUNCH_SPENT)
		punch->spent = true;
	if (why == PUNCH_SPENT || why == PUNCH_UNWANTED)
		punch->told = why;
	if (!punch->found)
		punch->next_round_at = punch->now + pause_ms(punch, method, why);
	punch_tell(punch, false, method, why);
}

// ---- preparing ----

// The relay's ports are destinations that the socket has not sent to: each shows another mapping.
static void scout(struct punch *punch)
{
	struct endpoint_transport relay = punch->config.relay;
	uint16_t port = relay.port;
	int base = punch_socket_open(punch);
	if (base < 0) {
		punch_round_end(punch, PUNCH_STOPPED);
		return;
	}
	punch->round.base = base;
	for (unsigned i = 0; i < PUNCH_SCOUTS && (i == 0 || i <= punch->config.relay_ports); i++) {
		relay.port = i == 0 ? port : (uint16_t)(port + 1 + i);
		punch_ask(punch, QUESTION_SCOUT, (unsigned)base, &relay);
	}
}

static void prepare(struct punch *punch)
{
	struct punch_round *round = &punch->round;
	round->stage = STAGE_PREPARING;
	round->ends_at = punch->now + PUNCH_ANSWER_MS;
	round->own_port = 0;
	if (round->plan.scouts) {
		scout(punch);
	} else if (round->plan.fresh) {
		round->base = punch_socket_open(punch);
		if (round->base < 0)
			punch_round_end(punch, PUNCH_STOPPED);
		else
			punch_ask(
				punch, QUESTION_PORT, (unsigned)round->base, &punch->config.relay);
	} else {
		round->scouted = true;
		round->ends_at = punch->now;
	}
}

static void prepared(struct punch *punch)
{
	struct punch_round *round = &punch->round;
	if (!round->scouted) {
		punch_round_end(punch, PUNCH_NO_ANSWER);
		return;
	}
	punch_ask_forget(punch, QUESTION_SCOUT);
	if (punch->config.leading) {
		round->stage = STAGE_AGREEING;
		round->ends_at = punch->now + PUNCH_ANSWER_MS;
		punch_say_round(punch);
		return;
	}
	if (round->plan.method == PUNCH_FRESH_PORT)
		punch_send_opener(punch);
	punch_say_round(punch);
	punch_send_begin(punch);
}

void punch_round_answered(
	struct punch *punch, enum punch_question question, const struct endpoint_transport *mapped)
{
	struct punch_round *round = &punch->round;
	if (round->stage != STAGE_PREPARING ||
		(question != QUESTION_SCOUT && question != QUESTION_PORT))
		return;
	if (mapped != NULL) {
		// Answers may overtake each other: what counts is how far the sequence has come.
		int16_t further = (int16_t)(mapped->port - round->own_port);
		if (!round->scouted || (further > 0) == (punch->own.behaviour.step > 0))
			round->own_port = mapped->port;
		round->scouted = true;
	}
	if (!punch_ask_any(punch, question))
		round->ends_at = punch->now;
	else if (round->scouted && round->ends_at > punch->now + PUNCH_SCOUT_MS)
		round->ends_at = punch->now + PUNCH_SCOUT_MS;
}

// ---- agreeing ----

static void begin(struct punch *punch, unsigned number, enum punch_method method)
{
	memset(&punch->round, 0, sizeof(punch->round));
	punch->round.number = number;
	punch->round.base = -1;
	punch->round.plan = punch_plan_make(punch, method, number);
	prepare(punch);
}

static void follow(struct punch *punch, unsigned number, enum punch_method method, uint16_t port)
{
	// The leading end may know already that a walk does not do.
	bool possible = punch_plan_possible(&punch->own.behaviour, &punch->peer.behaviour, method);
	enum punch_why why = obstacle(punch, method);
	if (punch->round.stage != STAGE_RESTING)
		punch_round_end(punch, PUNCH_NO_MEETING);
	if (why != 0 || !possible) {
		punch_say_refusal(punch, number, why != 0 ? why : PUNCH_HOPELESS);
		return;
	}
	begin(punch, number, method);
	punch->round.peer_port = port;
}

void punch_round_heard(
	struct punch *punch, unsigned number, enum punch_method method, uint16_t port)
{
	struct punch_round *round = &punch->round;
	if (!punch->config.leading) {
		if (method != PUNCH_NOTHING)
			follow(punch, number, method, port);
		return;
	}
	if (round->stage != STAGE_AGREEING || number != (uint8_t)round->number)
		return;
	if (method != round->plan.method) {
		punch_round_end(punch, port >= PUNCH_FOUND && port <= PUNCH_STOPPED
					       ? (enum punch_why)port
					       : PUNCH_NO_ANSWER);
		return;
	}
	round->peer_port = port;
	punch_send_begin(punch);
}

void punch_round_ready(struct punch *punch, unsigned number)
{
	struct punch_round *round = &punch->round;
	if (number != (uint8_t)round->number || round->stage == STAGE_RESTING)
		return;
	// It may overtake the ROUND that it belongs to.
	round->peer_ready = true;
	if (round->stage == STAGE_WAITING)
		punch_send_begin(punch);
}

void punch_round_doubt(struct punch *punch)
{
	enum punch_why why = obstacle(punch, punch->round.plan.method);
	if (punch->round.stage != STAGE_RESTING && why != 0)
		punch_round_end(punch, why);
}

// ---- time ----

// Whether there is anything to search, and time for it; *method: how.
static bool searching(const struct punch *punch, enum punch_method *method)
{
	if (!punch->begun || punch->found || !punch->own.known || !punch->peer.known)
		return false;
	*method = punch_plan_method(&punch->own.behaviour, &punch->peer.behaviour, punch->tries);
	return *method == PUNCH_WALK || punch->background;
}

static void rest(struct punch *punch)
{
	enum punch_method method;
	if (!searching(punch, &method))
		return;
	enum punch_why why = method == PUNCH_NOTHING ? PUNCH_HOPELESS : obstacle(punch, method);
	if (why == 0) {
		if (punch->config.leading && punch->now >= punch->next_round_at)
			begin(punch, punch->round.number + 1, method);
		return;
	}
	// A proof takes two round trips; the rest stays so until one of both says otherwise.
	bool final = why != PUNCH_NO_PROOF || punch->now >= punch->background_at + PUNCH_ANSWER_MS;
	if (!final || punch->told == why)
		return;
	punch->told = why;
	punch_tell(punch, false, method, why);
}

void punch_round_tick(struct punch *punch)
{
	struct punch_round *round = &punch->round;
	if (round->stage == STAGE_RESTING)
		rest(punch);
	if (round->stage == STAGE_SENDING)
		punch_send_tick(punch);
	if (round->stage == STAGE_RESTING || punch->now < round->ends_at)
		return;
	if (round->stage == STAGE_PREPARING)
		prepared(punch);
	else if (round->stage == STAGE_LISTENING)
		punch_round_end(punch, punch->spent ? PUNCH_SPENT : PUNCH_NO_MEETING);
	else if (round->stage != STAGE_SENDING)
		punch_round_end(punch, PUNCH_NO_ANSWER);
}

uint64_t punch_round_deadline(const struct punch *punch)
{
	const struct punch_round *round = &punch->round;
	if (round->stage == STAGE_SENDING)
		return round->next_at;
	if (round->stage != STAGE_RESTING)
		return round->ends_at;
	enum punch_method method;
	if (!searching(punch, &method))
		return PUNCH_NEVER;
	enum punch_why why = method == PUNCH_NOTHING ? PUNCH_HOPELESS : obstacle(punch, method);
	if (why == 0)
		return punch->config.leading ? punch->next_round_at : PUNCH_NEVER;
	if (punch->told == why)
		return PUNCH_NEVER;
	return why == PUNCH_NO_PROOF ? punch->background_at + PUNCH_ANSWER_MS : punch->now;
}
