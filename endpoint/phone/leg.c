// SPDX-License-Identifier: BSD-3-Clause
// The relays' legs of a call: one open pair of handles at each relay of the callee. The caller
// opens them while it rings, and again when one is lost in the middle of a call (the relay was
// restarted); the callee accepts what belongs to a call that it knows.
#include "endpoint/phone/private.h"

#include <string.h>

enum {
	RETRY_FIRST_MS = 500,
	RETRY_LONGEST_MS = 8000,
	GIVEN_UP_MS = 3 * PHONE_LINGER_MS, // until the other device has forgotten the call
};

int leg_request(
	const struct talk *talk, unsigned number, const struct known_relay *relay, uint64_t *call)
{
	const struct phone *phone = talk->phone;
	const struct leg *leg = &talk->legs[number];
	uint8_t offer[PHONE_OFFER_SIZE] = {talk->quiet ? PHONE_OFFER_QUIET : PHONE_OFFER_KIND,
		talk->forked ? PHONE_OFFER_FORKED : PHONE_OFFER_VERSION};

	memcpy(offer + 2, talk->call_id, sizeof(talk->call_id));
	offer[2 + PHONE_CALL_ID_SIZE] = (uint8_t)number;
	int result = leg->passed_on ? endpoint_open_at(relay->core, &talk->peer, leg->at.key, offer,
					      sizeof(offer), call, phone->now)
				    : endpoint_open(relay->core, &talk->peer, offer, sizeof(offer),
					      call, phone->now);
	return result != 0 ? result : endpoint_call_bare(relay->core, *call);
}

void leg_open(struct talk *talk, unsigned number)
{
	struct leg *leg = &talk->legs[number];

	leg->retry_at = ENDPOINT_NEVER;
	if (leg_request(talk, number, leg->relay, &leg->call) != 0) {
		leg->state = LEG_RESTING;
		leg->retry_at = talk->phone->now.monotonic_ms + RETRY_FIRST_MS;
		return;
	}
	leg->state = LEG_OPENING;
	silence_begin(talk, leg);
}

void leg_accept(struct talk *talk, unsigned number)
{
	struct leg *leg = &talk->legs[number];
	const uint8_t answer = PHONE_ACCEPT_DEVICES;
	const size_t size = talk->fork_at != ENDPOINT_NEVER ? sizeof(answer) : 0;

	endpoint_call_bare(leg->relay->core, leg->call);
	if (endpoint_accept(leg->relay->core, leg->call, &answer, size, talk->phone->now) == 0)
		leg->state = LEG_OPENING;
	else
		leg->state = LEG_NONE;
}

bool legs_any(const struct talk *talk, enum leg_state state)
{
	for (unsigned i = 0; i < PHONE_LEGS; i++)
		if (talk->legs[i].state == state)
			return true;
	return false;
}

void legs_close(struct talk *talk)
{
	for (unsigned i = 0; i < PHONE_LEGS; i++) {
		struct leg *leg = &talk->legs[i];
		if (leg->relay != NULL && leg->relay->core != NULL &&
			(leg->state == LEG_INVITED || leg->state == LEG_OPENING ||
				leg->state == LEG_OPEN))
			endpoint_close(leg->relay->core, leg->call, talk->phone->now);
		silence_end(talk, leg);
		failover_end(talk, leg);
		*leg = (struct leg){.retry_at = ENDPOINT_NEVER};
	}
}

void leg_give_up(struct talk *talk, unsigned number)
{
	struct leg *leg = &talk->legs[number];

	if (leg->state != LEG_OPENING && leg->state != LEG_OPEN)
		return;
	leg->state = LEG_RESTING;
	leg->retry_at = talk->phone->now.monotonic_ms + GIVEN_UP_MS;
	endpoint_close(leg->relay->core, leg->call, talk->phone->now);
	media_usable(talk, number, false, 0);
}

static void rest(struct talk *talk, struct leg *leg)
{
	uint64_t wait = (uint64_t)RETRY_FIRST_MS << (leg->failures < 5 ? leg->failures : 5);

	leg->failures++;
	leg->state = LEG_RESTING;
	leg->retry_at =
		talk->phone->now.monotonic_ms + (wait < RETRY_LONGEST_MS ? wait : RETRY_LONGEST_MS);
}

// No leg was to be had: what the relays said tells why.
static enum phone_end reason(const struct talk *talk)
{
	enum phone_end why = PHONE_END_UNREACHABLE;

	for (unsigned i = 0; i < PHONE_LEGS; i++)
		switch (talk->legs[i].why) {
		case ENDPOINT_END_DECLINED:
			if (!talk->caller)
				return PHONE_END_CANCELLED;
			return talk->state == TALK_RINGING || talk->forked ? PHONE_END_DECLINED
									   : PHONE_END_REFUSED;
		case ENDPOINT_END_BY_PEER: // it had taken the call
			if (!talk->caller)
				return PHONE_END_CANCELLED;
			// The HANGUP of a phone that has rung for a minute can get lost.
			return inside_due(talk->phone, talk->info.called_ms + PHONE_RING_MS)
				       ? PHONE_END_NO_ANSWER
				       : PHONE_END_DECLINED;
		case ENDPOINT_END_CANCELLED:
			return PHONE_END_CANCELLED;
		case ENDPOINT_END_NOT_SEALED:
			return PHONE_END_NOT_PEER;
		case ENDPOINT_END_TAKEN:
			return PHONE_END_TAKEN;
		case ENDPOINT_END_NO_ANSWER:
			why = talk->forked ? PHONE_END_NO_ANSWER : why;
			break;
		case ENDPOINT_END_REFUSED:
		case ENDPOINT_END_DRAINING:
			why = PHONE_END_RELAY;
			break;
		default:
			break;
		}
	return why;
}

void legs_end_if_none(struct talk *talk)
{
	if (!legs_any(talk, LEG_OPENING) && !legs_any(talk, LEG_OPEN) &&
		!legs_any(talk, LEG_INVITED) && !setup_waits(talk))
		talk_end(talk, reason(talk));
}

// While it rings, a leg that was open, and that the peer has not left, was lost by its relay. The
// caller opens it again, until the callee has registered there anew.
static bool was_lost(const struct talk *talk, const struct leg *leg, enum endpoint_end why)
{
	if (why == ENDPOINT_END_BY_PEER || why == ENDPOINT_END_DECLINED ||
		why == ENDPOINT_END_PEER_SILENT)
		return false;
	return talk->caller ? leg->state == LEG_OPEN || leg->failures > 0
			    : talk->rang && !talk->forked;
}

static void ended(struct talk *talk, unsigned number, const struct endpoint_event *event)
{
	struct leg *leg = &talk->legs[number];
	enum endpoint_end why = event->ended.why;

	if (why == ENDPOINT_END_REFUSED &&
		(event->ended.reason == ENDPOINT_RELAY_UNKNOWN ||
			event->ended.reason == ENDPOINT_RELAY_SILENT) &&
		ways_refused(talk, number, event))
		return;
	const bool lost = was_lost(talk, leg, why);
	leg->state = LEG_NONE;
	leg->why = why;
	talk->phone->callee_absent |= why == ENDPOINT_END_NO_ADDRESS;
	// The peer leaves a leg only when it hangs up, or when we have replaced the leg. Where a
	// direct path lives its own word is waited for: the relay's is not enough. A leg that has
	// brought nothing may have led to another device.
	if (talk->state == TALK_TALKING && why == ENDPOINT_END_BY_PEER &&
		talk->info.paths >> PHONE_DIRECT == 0 && !failover_replaces(talk, leg) &&
		(talk->info.path[number].received > 0 || !legs_any(talk, LEG_OPEN)))
		talk_peer_left(talk);
	media_usable(talk, number, false, 0);
	if (talk->state == TALK_ENDING || talk->state == TALK_OVER)
		return;
	if (why == ENDPOINT_END_NO_ADDRESS || why == ENDPOINT_END_REFUSED ||
		why == ENDPOINT_END_DRAINING)
		ways_go_on(talk);
	if (talk->state == TALK_TALKING || lost || (talk->has_session && by_lan_holds(talk))) {
		if (talk->caller)
			rest(talk, leg);
		return;
	}
	if (talk->forked && !talk->has_session && why == ENDPOINT_END_DECLINED)
		talk_end(talk, reason(talk));
	else
		legs_end_if_none(talk);
}

static void opened(struct talk *talk, unsigned number)
{
	struct leg *leg = &talk->legs[number];

	leg->state = LEG_OPEN;
	leg->failures = 0;
	leg->refused = false;
	if (talk->has_session)
		media_usable(talk, number, true, 0);
	setup_leg_opened(talk);
	setup_ring(talk);
}

void leg_event(struct talk *talk, unsigned number, const struct endpoint_event *event)
{
	switch (event->type) {
	case ENDPOINT_OPENED:
		opened(talk, number);
		forking_accepted(talk, event);
		break;
	case ENDPOINT_DATA:
		media_from_leg(talk, number, event->data, event->size);
		break;
	case ENDPOINT_ENDED:
		ended(talk, number, event);
		break;
	case ENDPOINT_MEASURED:
		judging_heard(talk, number, event);
		break;
	default: // ENDPOINT_PATH_CHANGED: paths notice by themselves
		break;
	}
}

void leg_tick(struct talk *talk, unsigned number)
{
	struct leg *leg = &talk->legs[number];

	silence_tick(talk, leg);
	if (!inside_due(talk->phone, leg->retry_at))
		return;
	leg->retry_at = ENDPOINT_NEVER;
	if (talk->caller && leg->relay != NULL &&
		(talk->state == TALK_TALKING || talk->state == TALK_CALLING ||
			talk->state == TALK_RINGING))
		leg_open(talk, number);
}
