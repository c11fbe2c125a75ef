// SPDX-License-Identifier: BSD-3-Clause
// See by_lan.h. A contact's tag takes the place of the relay's invitation. The callee rings at the
// caller's first frame. So a replayed offer never rings, and only one of two devices does.
#include "endpoint/phone/private.h"

enum { AGAIN_MS = 250, PATIENCE_MS = 5000 };

void phone_lan_callee_add(struct phone_lan_callee *callee, const struct lan_path *path)
{
	for (size_t i = 0; i < callee->count; i++)
		if (transport_same(&callee->paths[i].remote, &path->remote))
			return;
	if (callee->count < PHONE_LAN_PATHS)
		callee->paths[callee->count++] = *path;
}

void phone_use_lan(
	struct phone *phone, const struct lan *lan, const struct phone_lan_callee *callee)
{
	phone->lan = lan;
	phone->lan_callee = callee;
}

static void send_parts(const struct talk *talk, const struct lan_path *path)
{
	const struct phone *phone = talk->phone;
	const struct setup *setup = talk->setup;
	const int base = bases_first(phone, path->local.family);
	uint8_t part[ENDPOINT_RAW_MAX];

	for (unsigned i = 0; base >= 0 && i < fragment_count(setup->message_size, FRAGMENT_LARGE);
		i++) {
		const size_t size = fragment_make(part, talk->call_id,
			talk->caller ? FRAGMENT_OFFER : FRAGMENT_ANSWER, FRAGMENT_LARGE,
			setup->message, setup->message_size, i);
		lan_setup(
			phone->lan, talk->identity_key, path, phone->bases[base].port, part, size);
	}
}

void by_lan_send_answer(const struct talk *talk)
{
	if (talk->lan.phone.family != 0)
		send_parts(talk, &talk->lan.path);
}

bool by_lan_holds(const struct talk *talk)
{
	return talk->lan.heard || !inside_due(talk->phone, talk->lan.until);
}

void by_lan_begin(struct talk *talk)
{
	if (talk->phone->lan != NULL && !talk->relay_only && !talk->forked)
		talk->lan.due = talk->phone->now.monotonic_ms;
}

static void offer(struct talk *talk)
{
	const struct phone_lan_callee *callee = talk->phone->lan_callee;

	if (talk->lan.until == 0 && (callee->count > 0 || talk->leg_count == 0))
		talk->lan.until = talk->phone->now.monotonic_ms + PATIENCE_MS;
	for (size_t i = 0; i < callee->count && setup_make_offer(talk); i++)
		send_parts(talk, &callee->paths[i]);
}

void by_lan_tick(struct talk *talk)
{
	if (!inside_due(talk->phone, talk->lan.due))
		return;
	talk->lan.due = ENDPOINT_NEVER;
	if (talk->lan.heard || talk->state >= TALK_TALKING)
		return;
	if (talk->lan.until != 0 && !by_lan_holds(talk)) {
		legs_end_if_none(talk);
		return;
	}
	talk->lan.due = talk->phone->now.monotonic_ms + AGAIN_MS;
	if (talk->state == TALK_CALLING)
		offer(talk);
}

void by_lan_note(struct talk *talk, const struct lan_origin *origin)
{
	talk->lan.path = *origin->path;
	talk->lan.phone = origin->path->remote;
	talk->lan.phone.port = origin->port;
	talk->lan.due = talk->lan.until = talk->phone->now.monotonic_ms + PATIENCE_MS;
}

void by_lan_heard(struct talk *talk)
{
	if (talk->lan.phone.family == 0 || talk->lan.heard)
		return;
	talk->lan.heard = true;
	setup_ring(talk);
}

void by_lan_answered(struct talk *talk)
{
	words_say(talk, WORD_WAITING, NULL, 0); // makes the callee ring
	// A relay that has failed may be back during the call.
	for (unsigned i = 0; i < talk->leg_count; i++)
		if (talk->legs[i].state == LEG_NONE)
			talk->legs[i].why = 0;
	setup_begin(talk);
}

void phone_lan_receive(struct phone *phone, const struct lan_contact *contact,
	const struct lan_path *path, const struct lan_message *message, struct endpoint_time now)
{
	const struct lan_origin origin = {contact, path, message->port};

	inside_enter(phone, now);
	if (!phone->withdrawing)
		setup_fragment_by_lan(phone, &origin, message->body, message->body_size);
	inside_leave(phone);
}

// ---- relays that come later ----

void phone_add_relays(struct phone *phone, const struct phone_config *config)
{
	int error;

	phone->config.witness = config->witness;
	for (size_t i = 0; i < config->relay_count; i++) {
		struct known_relay *relay = relays_want(phone, &config->relays[i], &error);
		if (relay == NULL)
			continue;
		relay->home = true;
		phone->config.relays[phone->config.relay_count++] = config->relays[i];
	}
}

void phone_add_legs(struct phone *phone, uint64_t call, const struct phone_contact *contact,
	struct endpoint_time now)
{
	inside_enter(phone, now);
	struct talk *talk = talk_find(phone, call);
	if (talk != NULL && talk->caller && talk->leg_count == 0 &&
		talk_choose_legs(talk, contact) == 0)
		talk_open_legs(talk);
	inside_leave(phone);
}
