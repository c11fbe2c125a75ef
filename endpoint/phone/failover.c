// SPDX-License-Identifier: BSD-3-Clause
// Moves a running call to other relays when no path works in both directions. Only the caller acts.
// A callee of any release accepts a leg that is opened again, and closes the one that it replaces.
//
// - A leg that our relay passes on is opened through our other relay as well. The leg moves when
//   that succeeds, so a short outage costs nothing.
// - A hidden call follows its circuits (endpoint/mesh), which change the relays at both ends.
//
// The caller never closes a leg that it leaves, because the callee would take that for a hang-up.
#include "endpoint/core/call_forget.h"
#include "endpoint/phone/hiding.h"
#include "endpoint/phone/private.h"

enum {
	SILENT_MS = 2000, // a second relay may cost a token
	AGAIN_MS = 1000,
	HIDDEN_SILENT_MS = 6000, // circuits notice their own failures sooner
	REPLACED_MS = 5000,      // until the callee's CLOSE of a replaced leg has come
};

// ---- legs through a trunk ----

static void end_attempt(const struct talk *talk, struct standby *standby)
{
	if (standby->call != 0)
		standby->replaces_until = talk->phone->now.monotonic_ms + REPLACED_MS;
	standby->call = 0;
	standby->is_wanted = false;
}

static void cancel(const struct talk *talk, struct standby *standby)
{
	if (standby->call != 0 && standby->relay->core != NULL)
		core_call_forget(standby->relay->core, standby->call);
	end_attempt(talk, standby);
}

void failover_end(const struct talk *talk, struct leg *leg)
{
	cancel(talk, &leg->standby);
	leg->standby.relay = NULL;
}

bool failover_replaces(const struct talk *talk, const struct leg *leg)
{
	return leg->standby.call != 0 || !inside_due(talk->phone, leg->standby.replaces_until);
}

void failover_open(struct talk *talk, unsigned number)
{
	struct standby *standby = &talk->legs[number].standby;

	if (standby->is_wanted && standby->call == 0 && standby->relay->registered)
		(void)leg_request(talk, number, standby->relay, &standby->call);
}

static void want_standby(struct talk *talk, struct leg *leg)
{
	struct standby *standby = &leg->standby;

	if (standby->relay == NULL)
		standby->relay = ways_own_relay(talk->phone, leg->relay);
	standby->is_wanted = standby->relay != NULL;
	if (standby->is_wanted)
		relays_register(standby->relay);
}

// The former relay becomes the standby. We stay registered there, so a return costs no token.
static void take_over(struct talk *talk, struct leg *leg)
{
	struct known_relay *former = leg->relay;

	if (leg->state == LEG_OPENING || leg->state == LEG_OPEN)
		core_call_forget(former->core, leg->call);
	silence_end(talk, leg);
	leg->relay = leg->standby.relay;
	leg->call = leg->standby.call;
	leg->retry_at = ENDPOINT_NEVER;
	leg->spare = NULL;
	leg->standby.relay = former;
}

static void take_event(struct talk *talk, unsigned number, const struct endpoint_event *event)
{
	struct leg *leg = &talk->legs[number];

	if (event->type == ENDPOINT_OPENED) {
		take_over(talk, leg);
		end_attempt(talk, &leg->standby);
		leg_event(talk, number, event);
	} else if (event->type == ENDPOINT_ENDED) {
		end_attempt(talk, &leg->standby);
	}
}

bool failover_event(const struct known_relay *relay, const struct endpoint_event *event)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX && event->call != 0; i++) {
		struct talk *talk = relay->phone->talks[i];
		for (unsigned j = 0; talk != NULL && j < talk->leg_count; j++) {
			const struct standby *standby = &talk->legs[j].standby;
			if (standby->relay == relay && standby->call == event->call) {
				take_event(talk, j, event);
				return true;
			}
		}
	}
	return false;
}

// ---- circuits ----

void phone_on_long_silence(struct phone *phone, void (*long_silence)(void *context))
{
	phone->long_silence = long_silence;
}

static void follow(struct talk *talk, const struct phone_relay *at)
{
	unsigned number = 0;

	while (number < talk->leg_count && !relays_same(&talk->legs[number].at, at))
		number++;
	if (number == talk->leg_count && number < PHONE_LEGS && ways_choose(talk, number, at) == 0)
		talk->leg_count++;
	if (number == talk->leg_count || talk->legs[number].relay == NULL)
		return;
	struct leg *leg = &talk->legs[number];
	if (leg->state == LEG_RESTING)
		leg->retry_at = talk->phone->now.monotonic_ms;
	relays_register(leg->relay);
	endpoint_network_changed(leg->relay->core, talk->phone->now);
}

void phone_follow_circuits(
	struct phone *phone, const struct phone_relay *at, struct endpoint_time now)
{
	inside_enter(phone, now);
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk != NULL && talk->caller && talk->state != TALK_ENDING &&
			talk->state != TALK_OVER)
			follow(talk, at);
	}
	inside_leave(phone);
}

// ---- time ----

static void try_other_relays(struct talk *talk)
{
	const struct phone *phone = talk->phone;

	talk->failover_at = phone->now.monotonic_ms + AGAIN_MS;
	for (unsigned i = 0; i < talk->leg_count; i++) {
		struct leg *leg = &talk->legs[i];
		if (leg->state == LEG_NONE) // its relay may be back since the call began
			leg->why = 0;
		if (leg->passed_on)
			want_standby(talk, leg);
	}
	setup_begin(talk);
	if (phone->long_silence != NULL && inside_due(phone, talk->proven_at + HIDDEN_SILENT_MS))
		phone->long_silence(phone->output.context);
}

// The paths of a running call tick every 100 ms, so this needs no deadline.
void failover_tick(struct talk *talk)
{
	const struct phone *phone = talk->phone;

	if (!talk->caller || talk->state != TALK_TALKING)
		return;
	// The paths leave out pauses of our own process, and proven_at includes streams.
	if (!paths_all_silent(&talk->paths) || !inside_due(phone, talk->proven_at + SILENT_MS)) {
		for (unsigned i = 0; i < talk->leg_count; i++)
			if (paths_status(&talk->paths, i, phone->now.monotonic_ms).alive)
				cancel(talk, &talk->legs[i].standby);
	} else if (inside_due(phone, talk->failover_at)) {
		try_other_relays(talk);
	}
}
