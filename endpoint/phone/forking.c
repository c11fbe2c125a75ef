// SPDX-License-Identifier: BSD-3-Clause
// See forking.h.
#include "endpoint/phone/forking.h"

#include "endpoint/phone/private.h"

#include <string.h>

enum {
	HOLD_MS = 2000, // for the caller to fork, before this device rings alone
	REPEAT_MS = 500,
	STOP_TAKEN = 'T',
	STOP_OVER = 'O',
	STOP_SIZE = 2 + PHONE_CALL_ID_SIZE,
};

void phone_allow_forking(struct phone *phone, bool (*has_devices)(void *context))
{
	phone->has_devices = has_devices;
}

// Returns true for a call that needs no relay, and so cannot count on one to fork.
static bool is_by_lan(const struct talk *talk)
{
	return talk->lan.phone.family != 0;
}

// ---- the callee ----

void forking_hold(struct talk *talk)
{
	const struct phone *phone = talk->phone;

	if (talk->quiet || is_by_lan(talk) || phone->has_devices == NULL ||
		!phone->has_devices(phone->config.trust_context))
		return;
	talk->fork_at = phone->now.monotonic_ms + HOLD_MS;
}

bool forking_hear_stop(struct phone *phone, const struct endpoint_event *event)
{
	const uint8_t *data = event->data;
	struct talk *talk = NULL;

	if (phone->has_devices == NULL || !event->message.sealed || event->size != STOP_SIZE ||
		data[0] != PHONE_OFFER_KIND)
		return false;
	while ((talk = talk_of_call_id(phone, data + 2, talk)) != NULL) {
		if (talk->caller || !talk->forked || talk->has_session ||
			memcmp(&talk->peer, event->message.from, sizeof(talk->peer)) != 0)
			continue;
		// Declining an invitation could end a leg that the other device is about to accept.
		for (unsigned i = 0; i < PHONE_LEGS; i++)
			talk->legs[i].state = LEG_NONE;
		talk_end(talk, data[1] == STOP_TAKEN ? PHONE_END_TAKEN : PHONE_END_CANCELLED);
	}
	return true;
}

// ---- the caller ----

void forking_accepted(struct talk *talk, const struct endpoint_event *event)
{
	if (event->size == 0 || event->data[0] != PHONE_ACCEPT_DEVICES || is_by_lan(talk) ||
		(talk->state != TALK_CALLING && talk->state != TALK_RINGING) || talk->forked ||
		talk->phone->has_devices == NULL)
		return;
	talk->farewell = FAREWELL_NO_ANSWER;
	talk_end(talk, PHONE_END_TAKEN);
}

static void send_stop(const struct talk *talk)
{
	const struct endpoint_time now = talk->phone->now;
	uint8_t stop[STOP_SIZE] = {
		PHONE_OFFER_KIND, talk->info.answered_ms != 0 ? STOP_TAKEN : STOP_OVER};

	memcpy(stop + 2, talk->call_id, sizeof(talk->call_id));
	for (unsigned i = 0; i < PHONE_LEGS; i++) {
		const struct leg *leg = &talk->legs[i];
		if (leg->relay == NULL || leg->relay->core == NULL || !leg->relay->registered)
			continue;
		if (leg->passed_on)
			(void)endpoint_send_to_peer_at(leg->relay->core, &talk->peer, leg->at.key,
				stop, sizeof(stop), now);
		else
			(void)endpoint_send_to_peer(
				leg->relay->core, &talk->peer, stop, sizeof(stop), now);
	}
}

void forking_stop_others(struct talk *talk)
{
	if (!talk->caller || !talk->forked)
		return;
	send_stop(talk);
	talk->fork_at = talk->phone->now.monotonic_ms + REPEAT_MS;
}

// ---- both ----

void forking_tick(struct talk *talk)
{
	if (!inside_due(talk->phone, talk->fork_at))
		return;
	talk->fork_at = ENDPOINT_NEVER;
	if (talk->caller)
		send_stop(talk);
	else if (legs_any(talk, LEG_OPEN))
		setup_ring(talk);
}
