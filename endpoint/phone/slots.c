// SPDX-License-Identifier: BSD-3-Clause
// See slots.h. Slots go on all open legs, so the choice of a path does not show.
#include "endpoint/phone/private.h"

#include <sodium.h>

// Calls that are over and still send slots. More of them could fill the table of calls.
enum { TAILS_MAX = 2 };

void phone_slots_enable(struct phone *phone, const struct phone_slots_config *config)
{
	phone->slots = *config;
}

void slots_session(struct talk *talk)
{
	talk->covered = false;
	sodium_memzero(talk->slots, sizeof(talk->slots));
	if (talk->phone->slots.asks)
		words_say(talk, WORD_COVER, NULL, 0);
}

void slots_begin(struct talk *talk)
{
	const struct phone_slots_config *config = &talk->phone->slots;

	if (talk->covered || config->told == NULL || talk->levels.running)
		return;
	talk->covered = true;
	config->told(config->context, true);
}

void slots_asked(const struct talk *talk)
{
	if (!talk->covered)
		talk->phone->slots.told(talk->phone->slots.context, false);
}

uint64_t slots_tail_ms(struct talk *talk)
{
	struct phone *phone = talk->phone;
	unsigned tails = 0;
	uint32_t chance;

	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		const struct talk *other = phone->talks[i];
		tails += other != NULL && other != talk && other->covered &&
			 other->state == TALK_ENDING;
	}
	if (!talk->covered || tails >= TAILS_MAX)
		return 0;
	inside_random(phone, &chance, sizeof(chance));
	return chance % (PHONE_SLOTS_TAIL_MS - PHONE_LINGER_MS);
}

// Returns false if the leg is not open.
static bool send_slot(struct talk *talk, unsigned number)
{
	const struct leg *leg = &talk->legs[number];
	const struct endpoint_time now = talk->phone->now;
	uint8_t plain[SLOT_SIZE], sealed[ENVELOPE_OVERHEAD + SLOT_SIZE];

	if (leg->state != LEG_OPEN)
		return false;
	slot_build(
		&talk->slots[number], paths_header(&talk->paths, number, now.monotonic_ms), plain);
	if (envelope_seal(&talk->session, plain, sizeof(plain), sealed) == 0)
		(void)endpoint_send(leg->relay->core, leg->call, sealed, sizeof(sealed), now);
	sodium_memzero(plain, sizeof(plain));
	return true;
}

bool phone_slots_send(struct phone *phone, struct endpoint_time now)
{
	bool any = false;

	inside_enter(phone, now);
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		unsigned sent = 0;
		if (talk == NULL || !talk->covered || !talk->has_session)
			continue;
		any = true;
		for (unsigned number = 0; number < PHONE_LEGS; number++)
			sent += send_slot(talk, number);
		if (sent == 0 && talk->state == TALK_ENDING) // the peer's tail was shorter
			talk->give_up_at = now.monotonic_ms;
	}
	inside_leave(phone);
	return any;
}

bool phone_slots_cut(struct phone *phone, struct endpoint_time now)
{
	const uint64_t at =
		now.monotonic_ms + 2 * PHONE_SLOT_MS; // HANGUP may still wait for a slot
	bool cut = false;

	inside_enter(phone, now);
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk != NULL && talk->covered && talk->state == TALK_ENDING &&
			talk->give_up_at > at) {
			talk->give_up_at = at;
			cut = true;
		}
	}
	inside_leave(phone);
	return cut;
}
