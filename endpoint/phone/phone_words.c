// SPDX-License-Identifier: BSD-3-Clause
// What the two phones tell each other inside the session, by the reliable channel of
// endpoint/paths/path_control.h:
//
//     ANSWER      nothing     the callee's user has answered
//     HANGUP      nothing     it is over; before the answer: declined, or given up
//                 why, 1      the same for a reason: 1 busy, 2 nobody has answered
//     WAITING     nothing     the caller still waits, so it rings on for a minute
//     COVER       nothing         all further frames go in slots (slots.h); media.c reads it
//     CANDIDATES  a list      all candidates of a newer generation (endpoint/agent)
//     LOSS        percent, 1  how much of the other's voice is missing
//     PUNCH...    as endpoint/punch says: four types
//     ABLE        version, 1 (1), flags, 4, highest level, 1
//     PROPOSE, CONSENT   as endpoint/quality/agree.h says
//
// Words that a phone does not know are acknowledged and ignored.
#include "endpoint/phone/private.h"

#include <errno.h>

enum {
	GIVE_UP_MS = PHONE_LOST_MS,
	GIVE_UP_HANGUP_MS = PHONE_LINGER_MS,
};

void words_say(struct talk *talk, enum word word, const void *body, size_t size)
{
	struct phone *phone = talk->phone;

	if (!talk->has_session)
		return;
	control_cancel(&talk->control, (uint8_t)word); // a newer one says it all
	(void)control_send(&talk->control, (uint8_t)word, body, size,
		paths_control_rtt(&talk->paths),
		word == WORD_HANGUP ? GIVE_UP_HANGUP_MS : GIVE_UP_MS, phone->now.monotonic_ms);
}

static enum phone_end end_of(const uint8_t *body, size_t size)
{
	const uint8_t why = size > 0 ? body[0] : FAREWELL_DECLINED;

	return why == FAREWELL_BUSY        ? PHONE_END_BUSY
	       : why == FAREWELL_NO_ANSWER ? PHONE_END_NO_ANSWER
					   : PHONE_END_DECLINED;
}

void words_hear(struct talk *talk, uint8_t word, const uint8_t *body, size_t size)
{
	switch (word) {
	case WORD_ANSWER:
		if (talk->caller && talk->state == TALK_RINGING)
			talk_answered(talk);
		break;
	case WORD_HANGUP:
		if (talk->state == TALK_TALKING)
			talk_peer_left(talk);
		else if (talk->state == TALK_RINGING)
			talk_end(talk, end_of(body, size));
		else if (talk->state == TALK_INCOMING)
			talk_end(talk, PHONE_END_CANCELLED);
		break;
	case WORD_WAITING:
		if (talk->state == TALK_INCOMING && talk->phone->rings_for_caller)
			talk->give_up_at = talk->phone->now.monotonic_ms + PHONE_RING_MS;
		break;
	case WORD_CANDIDATES:
		direct_candidates(talk, body, size);
		break;
	case WORD_LOSS:
		if (talk->state == TALK_TALKING && size == 1 && body[0] <= 100)
			inside_tell(talk->phone, &(struct phone_event){
							 .type = PHONE_LOSS,
							 .call = talk->id,
							 .loss = {.percent = body[0]},
						 });
		break;
	case WORD_PUNCH + PUNCH_PROFILE:
	case WORD_PUNCH + PUNCH_PROOF:
	case WORD_PUNCH + PUNCH_ROUND:
	case WORD_PUNCH + PUNCH_READY:
		search_hear(talk, word - WORD_PUNCH, body, size);
		break;
	case WORD_ABLE:
		levels_able(talk, body, size);
		break;
	case WORD_PROPOSE:
		levels_proposed(talk, body, size);
		break;
	case WORD_CONSENT:
		levels_answered(talk, body, size);
		break;
	default: // of a later version
		break;
	}
}

int phone_report_loss(
	struct phone *phone, uint64_t call, unsigned percent, struct endpoint_time now)
{
	int result = 0;

	if (percent > 100)
		return -EINVAL;
	inside_enter(phone, now);
	struct talk *talk = talk_find(phone, call);
	if (talk == NULL) {
		result = -ENOENT;
	} else if (talk->state != TALK_TALKING) {
		result = -ENOTCONN;
	} else if (percent != talk->loss_told) {
		const uint8_t body = (uint8_t)percent;
		talk->loss_told = body;
		words_say(talk, WORD_LOSS, &body, sizeof(body));
	}
	inside_leave(phone);
	return result;
}
