// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/engine.h"

#include "lib/wire/channel_data.h"
#include "perf/generator/fail.h"
#include "perf/relayload/private.h"

#include <sodium.h>
#include <sys/param.h>
#include <time.h>

enum {
	BURST = 32,
	POLLS = 16,    // in a turn at most, so that a flood cannot hold the loop
	ROUND_MS = 32, // each call is checked once in this time
	BACKLOG_MS = 10,
	SILENCE_MS = 5000,
};

uint64_t engine_now(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * ENGINE_SECOND + (uint64_t)now.tv_nsec;
}

static void take_datagram(void *engine, unsigned end, const uint8_t *datagram, size_t length)
{
	engine_receive(engine, end, datagram, length, engine_now());
}

static void take_loss(void *engine, unsigned end, int error)
{
	signalling_take_loss(engine, end, error, engine_now());
}

struct engine *engine_open(struct engine_plan *plan, unsigned index, unsigned room,
	const struct engine_transport *transport)
{
	struct engine *engine = take(1, sizeof(*engine));
	engine->plan = plan;
	engine->transport = *transport;
	engine->index = index;
	engine->room = room;
	if (plan->mix.tcp || plan->mix.tls || plan->handshakes)
		engine->streams =
			load_streams_make(2 * room, plan->server_name[0] ? plan->server_name : NULL,
				&(struct load_streams_owner){engine, take_datagram, take_loss});
	engine->calls = take(room, sizeof(*engine->calls));
	engine->ends = take(2 * room, sizeof(*engine->ends));
	engine->rates = take(2 * room, sizeof(*engine->rates));
	engine->awaited = take(AWAITED_BITS / 64, sizeof(*engine->awaited));
	engine->lifetime = TURN_LIFETIME;
	engine->random = 0x9E3779B97F4A7C15 + index;
	for (unsigned i = 0; i < room; i++)
		engine->calls[i].kind = call_kind(engine, i);
	return engine;
}

void engine_receive(
	struct engine *engine, unsigned end, const uint8_t *data, size_t length, uint64_t now)
{
	struct channel_data channel;
	struct stun_message message;
	struct stun_attribute a;
	bool probe = false;
	if (channel_data_parse(data, length, CALL_CHANNEL, &channel) == 0)
		probe = media_take(engine, end, channel.payload, channel.length, now);
	else if (stun_parse(data, length, &message) != 0)
		probe = !end_is_client(engine, end) && media_take(engine, end, data, length, now);
	else if (message.class >= STUN_SUCCESS)
		signalling_take_answer(engine, end, &message, now);
	else if (message.method == STUN_DATA && stun_find(&message, STUN_DATA_ATTRIBUTE, &a))
		probe = media_take(engine, end, a.value, a.length, now);
	if (probe)
		signalling_take_probe(engine, end, now);
}

// Receives, and checks some calls once a millisecond. Returns the time.
static uint64_t turn(struct engine *engine, bool idle)
{
	for (unsigned i = 0; i < POLLS; i++)
		if (!engine->transport.poll(
			    engine->transport.context, engine, idle && i == 0 && !engine->streams))
			break;
	if (engine->streams)
		load_streams_poll(engine->streams, idle);
	const uint64_t now = engine_now();
	if (now < engine->check_due)
		return now;
	engine->check_due = now + ENGINE_MS;
	for (unsigned i = 0; i < howmany(engine->used, ROUND_MS); i++) {
		signalling_check(engine, engine->next_checked, now);
		engine->next_checked = (engine->next_checked + 1) % engine->used;
	}
	return now;
}

static bool is_settled(const struct engine *engine)
{
	if (engine->busy)
		return false;
	if (engine->trial.failure.kind)
		return true;
	if (engine->active != engine->wanted)
		return false;
	for (unsigned i = 0; i < engine->wanted; i++)
		if (engine->calls[i].phase != PHASE_LIVE || engine->calls[i].due == 0)
			return false;
	return true;
}

void engine_check_losses(struct engine *engine)
{
	if (engine->trial.received * 10 >= engine->trial.sent * 9)
		return;
	for (unsigned i = 0; i < engine->wanted; i++)
		if (engine->calls[i].phase == PHASE_LIVE && engine->calls[i].in_flight)
			engine->calls[i].due = 0;
}

void engine_shrink(struct engine *engine, unsigned calls)
{
	engine->wanted = MIN(engine->wanted, calls);
	for (unsigned i = calls; i < engine->used; i++)
		while (engine->calls[i].phase != PHASE_IDLE && !engine->plan->stop)
			turn(engine, true);
}

const struct engine_trial *engine_settle(struct engine *engine, unsigned calls)
{
	struct engine_trial *trial = &engine->trial;
	engine_shrink(engine, engine->wanted); // waits for the calls that go direct
	*trial = (struct engine_trial){.calls = calls};
	engine->wanted = calls;
	engine->used = MAX(engine->used, calls);
	engine->trial_number++;
	for (unsigned i = 0; i < calls; i++) {
		const struct mix_call *kind = &engine->calls[i].kind;
		engine->calls[i].in_flight = 0;
		trial->allocations += kind->paired ? 2 : 1;
		trial->natural_rate += mix_rate(kind->firefox[0], kind->video) +
				       mix_rate(kind->firefox[1], kind->video);
	}
	// A whole round of checks finds the refreshes that became due since the last trial.
	const uint64_t earliest = engine_now() + 2 * ROUND_MS * ENGINE_MS;
	while (!engine->plan->stop)
		if (turn(engine, true) >= earliest && is_settled(engine))
			break;
	return trial;
}

// Ends the oldest call, unless too few would be left to send the packets.
static void replace_call(struct engine *engine, uint64_t now)
{
	const unsigned number = engine->next_replaced++ % engine->wanted;
	if (engine->calls[number].phase != PHASE_LIVE || (engine->live - 1) * 2 < engine->wanted)
		return;
	signalling_hang_up(engine, number, now);
	engine->trial.replaced++;
}

// Begins a call that goes direct, in a place behind the trial's calls.
static void begin_direct_call(struct engine *engine, uint64_t now)
{
	const unsigned end = MIN(engine->wanted + ENGINE_DIRECT_CALLS, engine->room);
	for (unsigned number = engine->wanted; number < end; number++)
		if (engine->calls[number].phase == PHASE_IDLE) {
			engine->used = MAX(engine->used, number + 1);
			engine->trial.handshakes += 2;
			signalling_go_direct(engine, number, now);
			return;
		}
}

// Sends the trial's packets. After a pause of this thread it skips some, because catching up would
// be a burst that no calls send.
static void offer(struct engine *engine, double seconds, double rate)
{
	struct engine_trial *trial = &engine->trial;
	const uint64_t begin = engine_now(), backlog = BURST + (uint64_t)(rate * BACKLOG_MS / 1000);
	uint64_t done = 0, now = begin;
	double elapsed = 0;
	while ((elapsed < seconds || done < trial->due) && engine->live && !engine->plan->stop) {
		elapsed = MIN((double)(now - begin) / ENGINE_SECOND, seconds);
		trial->due = (uint64_t)(elapsed * rate);
		if (trial->due > done + backlog)
			done = trial->due - backlog;
		for (const uint64_t most = MIN(done + BURST, trial->due); done < most;)
			done += media_send(engine, now);
		const double ended = elapsed * engine->wanted / engine->plan->call_seconds;
		if (trial->replaced + 0.5 < ended)
			replace_call(engine, now);
		if (trial->handshakes + 1 < ended * engine->plan->handshakes &&
			!trial->failure.kind)
			begin_direct_call(engine, now);
		now = turn(engine, done >= trial->due);
	}
}

void engine_run(struct engine *engine, double seconds, double rate)
{
	struct engine_trial *trial = &engine->trial;
	const struct engine_transport *transport = &engine->transport;
	const uint64_t dropped = transport->dropped(transport->context);
	offer(engine, seconds, rate > 0 ? rate : (double)trial->natural_rate);
	// This counts checks and not time, so a pause of this thread does not look like loss.
	for (unsigned ms = 0; ms < engine->plan->late_ms && trial->received < trial->sent &&
			      !engine->plan->stop;) {
		const uint64_t due = engine->check_due;
		ms += turn(engine, true) >= due;
	}
	trial->dropped_here = transport->dropped(transport->context) - dropped;
}

unsigned engine_close(struct engine *engine)
{
	uint64_t now = engine->last_answer = engine_now();
	engine->wanted = 0;
	engine->setup_due = now;
	while (engine->active && now < engine->last_answer + SILENCE_MS * ENGINE_MS)
		now = turn(engine, true);
	unsigned left = engine->abandoned;
	for (unsigned end = 0; end < 2 * engine->used; end++) {
		if (!engine->ends[end].open || end_transport(engine, end) != MIX_UDP)
			continue;
		left += engine->ends[end].allocated;
		engine->transport.close(engine->transport.context, end);
	}
	if (engine->streams)
		load_streams_free(engine->streams);
	sodium_memzero(engine->ends, 2 * engine->used * sizeof(*engine->ends));
	free(engine->awaited);
	free(engine->rates);
	free(engine->ends);
	free(engine->calls);
	free(engine);
	return left;
}
