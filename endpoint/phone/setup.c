// SPDX-License-Identifier: BSD-3-Clause
// From the wish to call until there is a session. The caller's offer goes by address at the same
// time as the legs are opened by handle; the callee rings when it has both, the offer and a leg.
// Both are bound to the call id, and the offer to the callee's identity: whoever cannot open it is
// not who was called, and says no.
#include "endpoint/phone/private.h"

#include "lib/crypto/epoch.h"

#include <sodium.h>

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum {
	ANSWERS_MAX = 8,
	LONGEST_MS = 4000, // until an offer or answer is repeated
	SOONEST_MS = 150,  // between two answers
	TINY_FROM = 4,     // tries of an offer, which are two seconds
	AGAIN_MS = 50,     // until a relay has a cookie for us
};

static_assert(
	HANDSHAKE_OFFER_OVERHEAD + PAYLOAD_MAX <= FRAGMENT_TINY_PARTS_MAX * FRAGMENT_TINY_ROOM,
	"an offer fits");

static const char prologue_text[] = "Blindrelay call 1";

static_assert(
	SETUP_PROLOGUE_SIZE == sizeof(prologue_text) - 1 + PHONE_CALL_ID_SIZE + ENDPOINT_KEY_SIZE,
	"all of it");

void setup_prologue(uint8_t out[static SETUP_PROLOGUE_SIZE], const uint8_t *call_id,
	const uint8_t *callee_namespace)
{
	memcpy(out, prologue_text, sizeof(prologue_text) - 1);
	out += sizeof(prologue_text) - 1;
	memcpy(out, call_id, PHONE_CALL_ID_SIZE);
	memcpy(out + PHONE_CALL_ID_SIZE, callee_namespace, ENDPOINT_KEY_SIZE);
}

struct handshake_random setup_random(struct phone *phone)
{
	return (struct handshake_random){.fill = inside_random, .context = phone};
}

void setup_wipe(struct talk *talk)
{
	if (talk->setup == NULL)
		return;
	handshake_wipe(&talk->setup->handshake);
	sodium_memzero(talk->setup, sizeof(*talk->setup));
	free(talk->setup);
	talk->setup = NULL;
}

bool setup_waits(const struct talk *talk)
{
	for (unsigned i = 0; i < PHONE_LEGS; i++)
		if (talk->legs[i].relay != NULL && talk->legs[i].state == LEG_NONE &&
			talk->legs[i].why == 0 && talk->caller)
			return true; // its relay has not registered us yet
	return by_lan_holds(talk);
}

// ---- by address ----

// Tells whether tiny parts follow the usual ones, because large packets may vanish on the way. They
// do not take their place: where packets get lost, few parts are better. A caller adds them every
// other time, in another turn with each round of epochs and relays.
static bool wants_tiny(const struct talk *talk)
{
	const struct setup *setup = talk->setup;

	if (!talk->caller)
		return setup->tiny;
	return !talk->phone->hidden && setup->tries >= TINY_FROM &&
	       (setup->tries + setup->tries / 6) % 2 == 0;
}

static bool send_parts(struct talk *talk, const struct known_relay *relay, const uint8_t *at,
	const uint8_t *address, unsigned which, enum fragment_cut cut)
{
	const struct phone *phone = talk->phone;
	const struct setup *setup = talk->setup;
	uint8_t datagram[ENDPOINT_RAW_MAX];

	for (unsigned i = 0; i < fragment_count(setup->message_size, cut); i++) {
		size_t size = fragment_make(datagram, talk->call_id, which, cut, setup->message,
			setup->message_size, i);
		int result = at != NULL ? endpoint_send_to_address_at(relay->core, address, at,
						  datagram, size, phone->now)
					: endpoint_send_to_address(
						  relay->core, address, datagram, size, phone->now);
		if (result != 0)
			return false;
	}
	return true;
}

// at: the key of the relay where the peer is, if ours passes the message on; NULL: it is there.
static bool send_message(
	struct talk *talk, const struct known_relay *relay, const uint8_t *at, unsigned which)
{
	static const int epochs[] = {0, 0, 0, -1, 0, 1};
	struct phone *phone = talk->phone;
	struct setup *setup = talk->setup;
	uint8_t address[ENDPOINT_ADDRESS_SIZE];
	uint32_t seconds = phone->config.epoch_seconds;
	uint32_t epoch = epoch_at(phone->now.wall_s, seconds != 0 ? seconds : EPOCH_SECONDS);
	const enum fragment_cut cut = phone->hidden ? FRAGMENT_CELL
				      : at != NULL  ? FRAGMENT_SMALL
						    : setup->cut;

	epoch += (uint32_t)epochs[setup->tries % 6];
	if (endpoint_peer_address(&talk->peer, epoch, address) != 0)
		return true;
	if (!send_parts(talk, relay, at, address, which, cut))
		return false;
	if (wants_tiny(talk))
		(void)send_parts(talk, relay, at, address, which, FRAGMENT_TINY);
	setup->tries++;
	return true;
}

static void send_parts_by_leg(const struct talk *talk, const struct leg *leg, enum fragment_cut cut)
{
	const struct setup *setup = talk->setup;
	uint8_t datagram[ENDPOINT_RAW_MAX];

	for (unsigned i = 0; i < fragment_count(setup->message_size, cut); i++) {
		size_t size = fragment_make(datagram, talk->call_id, FRAGMENT_ANSWER, cut,
			setup->message, setup->message_size, i);
		(void)endpoint_send(leg->relay->core, leg->call, datagram, size, talk->phone->now);
	}
}

// A leg that is open carries the answer, too.
static bool send_by_leg(struct talk *talk)
{
	struct setup *setup = talk->setup;

	for (unsigned number = 0; number < PHONE_LEGS; number++) {
		const struct leg *leg = &talk->legs[number];
		if (leg->state != LEG_OPEN)
			continue;
		send_parts_by_leg(talk, leg, setup->cut);
		if (wants_tiny(talk))
			send_parts_by_leg(talk, leg, FRAGMENT_TINY);
		setup->tries++;
		return true;
	}
	return false;
}

static uint64_t pause_ms(const struct setup *setup)
{
	static const uint16_t waits[] = {250, 250, 500, 1000, 1000, 1000, 1000, 2000};
	return setup->tries < sizeof(waits) / sizeof(waits[0]) ? waits[setup->tries] : LONGEST_MS;
}

void setup_send_offer(struct talk *talk)
{
	struct setup *setup = talk->setup;
	struct phone *phone = talk->phone;
	const struct leg *ready[PHONE_LEGS], *leg;
	unsigned count = 0;

	for (unsigned i = 0; i < PHONE_LEGS; i++)
		if (talk->legs[i].relay != NULL && talk->legs[i].relay->registered)
			ready[count++] = &talk->legs[i];
	uint64_t wait = pause_ms(setup);
	if (count == 0) {
		setup->due = ENDPOINT_NEVER; // setup_registered
		return;
	}
	leg = ready[setup->tries % count];
	if (send_message(talk, leg->relay, leg->passed_on ? leg->at.key : NULL, FRAGMENT_OFFER))
		setup->due = phone->now.monotonic_ms + wait;
	else
		setup->due = phone->now.monotonic_ms + AGAIN_MS;
}

// Again and again until a frame of the caller shows that it has it (media.c wipes the setup).
void setup_send_answer(struct talk *talk)
{
	struct setup *setup = talk->setup;
	uint64_t now = talk->phone->now.monotonic_ms, wait = pause_ms(setup);

	setup->answered_at = now;
	by_lan_send_answer(talk);
	if (setup->tries >= ANSWERS_MAX)
		setup->due = ENDPOINT_NEVER; // the next copy of the offer
	else if (send_by_leg(talk))
		setup->due = now + wait;
	else if (setup->cut == FRAGMENT_SMALL || setup->via == NULL)
		setup->due = ENDPOINT_NEVER; // setup_leg_opened
	else if (send_message(talk, setup->via, NULL, FRAGMENT_ANSWER))
		setup->due = now + wait;
	else
		setup->due = now + AGAIN_MS;
}

void setup_leg_opened(struct talk *talk)
{
	const struct setup *setup = talk->setup;
	if (!talk->caller && setup != NULL && setup->has_answer &&
		(setup->cut == FRAGMENT_SMALL || setup->via == NULL) && setup->tries == 0)
		setup_send_answer(talk);
}

// ---- both ----

// Part of an offer that was answered: the answer was lost, perhaps for its size.
static void repeated(struct phone *phone, const uint8_t *part)
{
	const uint8_t *call_id = part + 3;
	const bool tiny = fragment_cut_of(part) == FRAGMENT_TINY;
	struct talk *talk = NULL;

	while ((talk = talk_of_call_id(phone, call_id, talk)) != NULL)
		if (!talk->caller && talk->setup != NULL && talk->setup->has_answer &&
			(phone->now.monotonic_ms >= talk->setup->answered_at + SOONEST_MS ||
				(tiny && !talk->setup->tiny))) {
			talk->setup->tiny = talk->setup->tiny || tiny;
			talk->setup->tries = 0;
			setup_send_answer(talk);
		}
}

// The call of ours that an answer may be for.
static struct talk *calling(struct phone *phone, const uint8_t *call_id)
{
	struct talk *talk = NULL;

	while ((talk = talk_of_call_id(phone, call_id, talk)) != NULL)
		if (talk->caller && talk->state == TALK_CALLING)
			return talk;
	return NULL;
}

static void take_fragment(struct phone *phone, struct known_relay *relay,
	const struct lan_origin *lan, struct talk *by, unsigned number, const uint8_t *data,
	size_t size)
{
	struct talk *talk = NULL;
	bool bad = size < FRAGMENT_HEADER;

	// Answers to what nobody has asked take no place of those that are waited for.
	const bool rival = !bad && by != NULL && by->rivals != NULL &&
			   memcmp(by->call_id, data + 3, sizeof(by->call_id)) == 0;
	if (!bad && !rival && fragment_which(data) == FRAGMENT_ANSWER &&
		(talk = calling(phone, data + 3)) == NULL) {
		inside_count(phone, PHONE_COUNTER_ignored_handshake);
		return;
	}
	if (!bad && fragment_which(data) == FRAGMENT_OFFER)
		repeated(phone, data);
	const struct fragment_slot *whole =
		fragments_add(&phone->fragments, data, size, phone->now.monotonic_ms, &bad);
	if (bad)
		inside_count(phone, PHONE_COUNTER_ignored_fragment);
	if (whole == NULL)
		return;
	if (whole->which == FRAGMENT_OFFER)
		setup_offered(phone, relay, lan, whole);
	else if (rival)
		rivals_answered(by, number, whole->bytes, whole->size);
	else
		setup_answered(talk, whole->bytes, whole->size, by == talk, lan);
}

void setup_fragment(struct known_relay *relay, struct talk *by, unsigned number,
	const uint8_t *data, size_t size)
{
	take_fragment(relay->phone, relay, NULL, by, number, data, size);
}

void setup_fragment_by_lan(
	struct phone *phone, const struct lan_origin *lan, const uint8_t *data, size_t size)
{
	take_fragment(phone, NULL, lan, NULL, 0, data, size);
}

void setup_tick(struct talk *talk)
{
	if (talk->setup == NULL || !inside_due(talk->phone, talk->setup->due))
		return;
	if (talk->caller && !talk->setup->has_offer)
		setup_begin(talk);
	else if (talk->caller)
		setup_send_offer(talk);
	else if (talk->setup->has_answer)
		setup_send_answer(talk);
	else
		setup_misfit(talk);
}
