// SPDX-License-Identifier: BSD-3-Clause
// Chooses the relay of each leg that we open. If the callee is registered at another relay, our own
// relays are asked in turn to pass the call on. The callee's relay then learns nothing of us, and
// need not be reachable from here. It is the last resort: if our relays refuse or are silent, or
// if the trunk cannot carry the call (silence.c). phone_gate.h narrows that.
#include "endpoint/phone/private.h"

#include <string.h>

enum { PATIENCE_MS = 1500 };

void phone_set_gate(struct phone *phone, const struct phone_gate *gate)
{
	phone->gate = *gate;
	phone->gated = true;
}

bool phone_callee_was_absent(const struct phone *phone)
{
	return phone->callee_absent;
}

unsigned ways_patience_ms(const struct phone *phone)
{
	return phone->gated ? phone->gate.patience_ms : PATIENCE_MS;
}

// ---- our own relays ----

// Returns true for one relay, perhaps with addresses that have nothing in common.
static bool is_callees(const struct phone_relay *own, const struct phone_relay *at)
{
	return relays_same(own, at) ||
	       (own->has_key && at->has_key && memcmp(own->key, at->key, sizeof(at->key)) == 0);
}

bool ways_is_own(const struct phone *phone, const struct phone_relay *at)
{
	for (unsigned i = 0; i < PHONE_CORES_MAX; i++)
		if (phone->relays[i].home && is_callees(&phone->relays[i].is, at))
			return true;
	return is_callees(&phone->config.witness, at) ||
	       is_callees(&phone->gate.second_witness, at);
}

struct known_relay *ways_own_relay(struct phone *phone, const struct known_relay *but)
{
	const struct phone_relay *witness = &phone->config.witness;
	struct known_relay *found = NULL;
	int error;

	for (unsigned i = 0; i < PHONE_CORES_MAX; i++) {
		struct known_relay *relay = &phone->relays[i];
		if (relay != but && relay->home &&
			(found == NULL || (relay->answers && !found->answers)))
			found = relay;
	}
	if (phone->config.relay_count > 0)
		return found;
	if (but != NULL && relays_same(&but->is, witness))
		witness = &phone->gate.second_witness;
	return relays_want(phone, witness, &error);
}

static bool own_relay_serves(const struct talk *talk)
{
	for (unsigned i = 0; i < talk->leg_count; i++) {
		const struct leg *leg = &talk->legs[i];
		if (leg->relay != NULL && ways_is_own(talk->phone, &leg->relay->is) &&
			(leg->state != LEG_NONE || leg->why == 0))
			return true;
	}
	return false;
}

int ways_choose(struct talk *talk, unsigned number, const struct phone_relay *at)
{
	struct phone *phone = talk->phone;
	struct leg *leg = &talk->legs[number];
	const bool foreign = !ways_is_own(phone, at);
	int error = 0;

	leg->at = *at;
	leg->relay = foreign && at->has_key ? ways_own_relay(phone, NULL) : NULL;
	leg->passed_on = leg->relay != NULL;
	leg->deferred = phone->gated && foreign && !leg->passed_on && at->address_count > 0;
	if (leg->passed_on || leg->deferred) {
		talk->spare_at = phone->now.monotonic_ms + PATIENCE_MS;
		talk->itself_at = phone->now.monotonic_ms + ways_patience_ms(phone);
		return 0;
	}
	leg->relay = relays_want(phone, at, &error);
	return leg->relay == NULL ? error : 0;
}

// ---- another relay ----

static bool used_already(const struct talk *talk, const struct known_relay *relay)
{
	for (unsigned i = 0; i < talk->leg_count; i++)
		if (talk->legs[i].relay == relay)
			return true;
	return false;
}

// Sends the offer to the new relay as soon as that has registered us. The first leg had its turn.
static void offer_anew(struct talk *talk)
{
	if (talk->setup == NULL || !talk->setup->has_offer)
		return;
	talk->setup->tries = 1;
	talk->setup->due = ENDPOINT_NEVER;
}

// Moves the leg to that relay. NULL: the leg is not needed.
static void take(struct talk *talk, struct leg *leg, struct known_relay *relay, bool passed_on)
{
	if (leg->state == LEG_OPENING || leg->state == LEG_OPEN)
		endpoint_close(leg->relay->core, leg->call, talk->phone->now);
	silence_end(talk, leg);
	failover_end(talk, leg);
	leg->relay = relay;
	leg->itself = leg->spare = NULL;
	leg->passed_on = passed_on;
	leg->state = LEG_NONE;
	leg->why = 0;
	leg->retry_at = ENDPOINT_NEVER;
	offer_anew(talk);
}

// Registers at the callee's relay. Returns NULL if that has no address.
static struct known_relay *go_there(struct phone *phone, const struct leg *leg)
{
	int error;
	struct known_relay *relay = relays_want(phone, &leg->at, &error);

	if (relay == NULL)
		return NULL;
	if (phone->gated && !relay->registering)
		phone->gate.exposes(phone->gate.context, &leg->at.addresses[0], false);
	relays_register(relay);
	return relay;
}

static void take_deferred(struct talk *talk)
{
	for (unsigned i = 0; i < talk->leg_count; i++) {
		struct leg *leg = &talk->legs[i];
		if (!leg->deferred)
			continue;
		leg->deferred = false;
		struct known_relay *relay = go_there(talk->phone, leg);
		take(talk, leg, used_already(talk, relay) ? NULL : relay, false);
		setup_begin(talk);
	}
}

void ways_go_on(struct talk *talk)
{
	if (!talk->phone->gated || !own_relay_serves(talk))
		take_deferred(talk);
}

void ways_report(const struct phone *phone, const struct leg *leg, const struct endpoint_event *why)
{
	if (phone->gated)
		phone->gate.not_passed(phone->gate.context, &leg->relay->is, why);
}

bool ways_refused(struct talk *talk, unsigned number, const struct endpoint_event *why)
{
	struct leg *leg = &talk->legs[number];

	if (!leg->passed_on)
		return false;
	ways_report(talk->phone, leg, why);
	leg->state = LEG_NONE; // it has ended already
	struct known_relay *other = leg->refused ? NULL : ways_own_relay(talk->phone, leg->relay);
	leg->refused = other != NULL;
	if (other == NULL && leg->at.address_count == 0)
		return false;
	take(talk, leg, other, other != NULL);
	leg->deferred = other == NULL;
	if (other != NULL)
		relays_register(other);
	// The other relay may be silent.
	if (other != NULL && talk->itself_at == ENDPOINT_NEVER)
		talk->itself_at = talk->phone->now.monotonic_ms + PATIENCE_MS;
	ways_go_on(talk);
	setup_begin(talk);
	return true;
}

// ---- silence ----

static void ask_spare(struct talk *talk, struct leg *leg)
{
	if (!leg->passed_on || leg->refused || leg->relay->registered)
		return;
	leg->spare = ways_own_relay(talk->phone, leg->relay);
	if (leg->spare != NULL)
		relays_register(leg->spare);
}

static void ask_itself(struct talk *talk, struct leg *leg)
{
	static const struct endpoint_event silent = {.type = ENDPOINT_UNREACHABLE};

	if (!leg->passed_on || leg->why != 0 || leg->relay->registered)
		return;
	ways_report(talk->phone, leg, &silent);
	leg->itself = go_there(talk->phone, leg);
}

void ways_bypass(struct talk *talk, struct leg *leg)
{
	struct known_relay *relay = go_there(talk->phone, leg);

	leg->itself = used_already(talk, relay) ? NULL : relay;
	setup_begin(talk); // that relay may have registered us before
}

void ways_tick(struct talk *talk)
{
	const struct phone *phone = talk->phone;
	const bool spare = inside_due(phone, talk->spare_at),
		   itself = inside_due(phone, talk->itself_at);

	talk->spare_at = spare ? ENDPOINT_NEVER : talk->spare_at;
	talk->itself_at = itself ? ENDPOINT_NEVER : talk->itself_at;
	if (talk->state == TALK_ENDING)
		return;
	for (unsigned i = 0; i < talk->leg_count; i++) {
		if (spare)
			ask_spare(talk, &talk->legs[i]);
		if (itself && (talk->state == TALK_CALLING || !legs_any(talk, LEG_OPEN)))
			ask_itself(talk, &talk->legs[i]);
	}
	if ((itself && talk->state == TALK_CALLING &&
		    !(talk->forked && legs_any(talk, LEG_OPENING))) ||
		(talk->state == TALK_TALKING &&
			inside_due(phone, talk->proven_at + phone->gate.patience_ms)))
		take_deferred(talk);
	if (spare || itself)
		setup_begin(talk); // the new relay may have registered us before
}

// Adds a leg beside the one that our relay passes on, which may only be slow. Replaces that one if
// both legs are taken.
static void go_as_well(struct talk *talk, struct leg *leg)
{
	if (talk->leg_count == PHONE_LEGS) {
		take(talk, leg, leg->itself, false);
		return;
	}
	talk->legs[talk->leg_count++] =
		(struct leg){.relay = leg->itself, .at = leg->at, .retry_at = ENDPOINT_NEVER};
	leg->itself = NULL;
	offer_anew(talk);
}

void ways_settle(struct talk *talk)
{
	for (unsigned i = 0; i < talk->leg_count; i++) {
		struct leg *leg = &talk->legs[i];
		if (leg->spare != NULL && leg->relay->registered)
			leg->spare = NULL;
		else if (leg->spare != NULL && leg->spare->registered)
			take(talk, leg, leg->spare, true);
		if (talk->has_session && leg->state != LEG_NONE)
			leg->itself = NULL;
		else if (leg->itself != NULL && leg->itself->registered)
			go_as_well(talk, leg);
		failover_open(talk, i);
	}
}
