// SPDX-License-Identifier: BSD-3-Clause
// Finds out why a call through a trunk does not ring. The callee's relay refuses a call to a random
// address (far_probe.h). If it stays silent, the trunk has just died. Only then may that relay get
// our address.
#include "endpoint/phone/private.h"

static uint64_t first_wait_ms(const struct phone *phone)
{
	return ways_patience_ms(phone) / 5;
}

void silence_begin(const struct talk *talk, struct leg *leg)
{
	silence_end(talk, leg);
	if (leg->passed_on && talk->state == TALK_CALLING && !talk->forked)
		leg->silence.due = talk->phone->now.monotonic_ms + first_wait_ms(talk->phone);
}

void silence_end(const struct talk *talk, struct leg *leg)
{
	const uint64_t call = leg->silence.relay.call;

	leg->silence = (struct silence){0};
	if (call != 0 && leg->relay->core != NULL)
		endpoint_close(leg->relay->core, call, talk->phone->now);
}

static void judge(struct talk *talk, struct leg *leg)
{
	ways_report(talk->phone, leg, NULL);
	if (!talk->phone->gate.callee_is_recent && leg->at.address_count > 0 &&
		!leg->silence.relay.answered)
		ways_bypass(talk, leg);
}

uint64_t silence_deadline(const struct leg *leg)
{
	return leg->silence.due != 0 ? leg->silence.due : ENDPOINT_NEVER;
}

void silence_tick(struct talk *talk, struct leg *leg)
{
	struct phone *phone = talk->phone;
	struct silence *silence = &leg->silence;

	if (talk->state != TALK_CALLING || leg->state == LEG_NONE)
		silence_end(talk, leg);
	if (!inside_due(phone, silence_deadline(leg)))
		return;
	// If our process was paused, the relay's answer may still wait in the socket.
	const bool was_paused = inside_due(phone, silence->due + first_wait_ms(phone));
	if (silence->relay.call == 0 || (was_paused && !silence->relay.answered)) {
		silence->due =
			phone->now.monotonic_ms + ways_patience_ms(phone) - first_wait_ms(phone);
		far_probe_ask(&silence->relay, leg->relay->core, leg->at.key, phone->now);
		phone->far_probe.call = silence->relay.call;
	} else {
		silence->due = 0;
		judge(talk, leg);
	}
}

static bool take_event(struct talk *talk, struct leg *leg, const struct endpoint_event *event)
{
	if (event->call != leg->silence.relay.call)
		return false;
	far_probe_event(&leg->silence.relay, event);
	talk->phone->far_probe.answered |= leg->silence.relay.answered;
	return true;
}

bool silence_event(const struct known_relay *relay, const struct endpoint_event *event)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX && event->call != 0; i++) {
		struct talk *talk = relay->phone->talks[i];
		for (unsigned j = 0; talk != NULL && j < talk->leg_count; j++)
			if (talk->legs[j].relay == relay && take_event(talk, &talk->legs[j], event))
				return true;
	}
	return false;
}

const struct far_probe *phone_far_probe(const struct phone *phone)
{
	return &phone->far_probe;
}
