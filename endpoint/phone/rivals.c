// SPDX-License-Identifier: BSD-3-Clause
// Two devices of the callee that take a call at the same time. Each answers the offer before it
// knows whether the relay gives it the leg, so the caller's session may be with the loser. An
// answer that comes by a leg is from a device that has it. The caller keeps its handshake for some
// seconds to open such answers. It changes its session at most once, so no key is ever used anew.
#include "endpoint/phone/private.h"

#include <sodium.h>

#include <stdlib.h>

enum { RIVALS_MS = 10000 }; // a callee repeats its answer for 7 s

struct rivals {
	struct handshake handshake; // as it was before any answer
	bool settled;               // our session is with a device that has a leg
	uint64_t until;
	uint8_t answer[HANDSHAKE_ANSWER_MAX]; // that the session was made of
	size_t answer_size;
};

static void take(struct rivals *rivals, const uint8_t *answer, size_t size, bool by_leg)
{
	memcpy(rivals->answer, answer, size);
	rivals->answer_size = size;
	rivals->settled = by_leg;
}

void rivals_begin(struct talk *talk, const struct handshake *handshake, const uint8_t *answer,
	size_t size, bool by_leg)
{
	talk->rivals = calloc(1, sizeof(*talk->rivals));
	if (talk->rivals == NULL)
		return;
	talk->rivals->handshake = *handshake;
	talk->rivals->until = talk->phone->now.monotonic_ms + RIVALS_MS;
	take(talk->rivals, answer, size, by_leg);
}

void rivals_end(struct talk *talk)
{
	if (talk->rivals == NULL)
		return;
	sodium_memzero(talk->rivals, sizeof(*talk->rivals));
	free(talk->rivals);
	talk->rivals = NULL;
}

uint64_t rivals_deadline(const struct talk *talk)
{
	return talk->rivals != NULL ? talk->rivals->until : ENDPOINT_NEVER;
}

// Tells whether the device of our session has shown that it rings, or talks.
static bool is_settled(const struct talk *talk)
{
	for (unsigned i = 0; i < PHONE_LEGS; i++)
		if (talk->info.path[i].received > 0)
			return true;
	return talk->rivals->settled || talk->state != TALK_RINGING;
}

// Goes on with the device behind that leg. The other leg may lead to the one that is left.
static void change(struct talk *talk, unsigned number, const struct envelope_session *session,
	const struct payload *payload)
{
	for (unsigned i = 0; i < PHONE_LEGS; i++)
		if (i != number)
			leg_give_up(talk, i);
	envelope_wipe(&talk->session);
	talk->session = *session;
	memset(talk->info.path, 0, sizeof(talk->info.path));
	talk->info.paths = talk->doubted = 0;
	talk->news_count = 0;
	direct_anew(talk);
	media_session(talk);
	direct_remote(talk, payload);
}

void rivals_answered(struct talk *talk, unsigned number, const uint8_t *answer, size_t size)
{
	struct rivals *rivals = talk->rivals;
	uint8_t bytes[HANDSHAKE_PAYLOAD_MAX];
	struct envelope_session session;
	struct payload payload;

	if (size == rivals->answer_size && memcmp(answer, rivals->answer, size) == 0) {
		rivals->settled = true;
		return;
	}
	struct handshake handshake = rivals->handshake;
	const int result = handshake_answer_open(&handshake, answer, size, bytes, &session);
	handshake_wipe(&handshake);
	if (result != 0) {
		inside_count(talk->phone, PHONE_COUNTER_ignored_handshake);
		return;
	}
	if (!is_settled(talk) &&
		payload_read(bytes, size - HANDSHAKE_ANSWER_OVERHEAD, false, &payload) == 0) {
		take(rivals, answer, size, true);
		change(talk, number, &session, &payload);
		sodium_memzero(&session, sizeof(session));
	} else {
		envelope_wipe(&session);
		if (talk->info.path[number].received == 0)
			leg_give_up(talk, number);
	}
	sodium_memzero(bytes, sizeof(bytes));
	sodium_memzero(&payload, sizeof(payload));
}
