// SPDX-License-Identifier: BSD-3-Clause
// The table of calls: making, answering, ending. What is over for the user stays for a moment,
// until the peer has confirmed that it knows.
#include "endpoint/phone/private.h"
#include "endpoint/phone/forking.h"
#include "endpoint/phone/phone_streams.h"
#include "endpoint/phone/ringing.h"
#include "endpoint/quic/streams.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// ---- the table ----

struct talk *talk_make(struct phone *phone, bool caller, int *error)
{
	unsigned slot = 0;

	while (slot < PHONE_CALLS_MAX && phone->talks[slot] != NULL)
		slot++;
	*error = -EMFILE;
	if (slot == PHONE_CALLS_MAX)
		return NULL;
	*error = -ENOMEM;
	struct talk *talk = calloc(1, sizeof(*talk));
	if (talk == NULL)
		return NULL;
	talk->setup = calloc(1, sizeof(*talk->setup));
	if (talk->setup == NULL) {
		free(talk);
		return NULL;
	}
	talk->phone = phone;
	talk->id = ++phone->last_call;
	talk->caller = caller;
	talk->state = caller ? TALK_CALLING : TALK_HALF;
	talk->setup->due = ENDPOINT_NEVER;
	talk->rekey_at = talk->second_base_at = talk->search_at = ENDPOINT_NEVER;
	talk->spare_at = talk->itself_at = talk->fork_at = ENDPOINT_NEVER;
	talk->lan.due = ENDPOINT_NEVER;
	talk->relay_only = phone->config.relay_only;
	talk->waiting_at = caller ? phone->now.monotonic_ms + PHONE_WAITING_MS : ENDPOINT_NEVER;
	talk->second_base = -1;
	talk->info.called_ms = phone->now.monotonic_ms;
	talk->give_up_at =
		phone->now.monotonic_ms + (caller ? phone->config.ring_timeout_ms : PHONE_HALF_MS);
	for (unsigned i = 0; i < PHONE_LEGS; i++)
		talk->legs[i].retry_at = ENDPOINT_NEVER;
	phone->talks[slot] = talk;
	return talk;
}

struct talk *talk_find(struct phone *phone, uint64_t id)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk != NULL && talk->id == id && talk->state != TALK_ENDING &&
			talk->state != TALK_OVER && talk->state != TALK_HALF &&
			(talk->state != TALK_INCOMING || talk->rang))
			return talk;
	}
	return NULL;
}

struct talk *talk_of_call_id(struct phone *phone, const uint8_t *call_id, const struct talk *behind)
{
	bool found = behind == NULL;

	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (found && talk != NULL && talk->state != TALK_OVER &&
			memcmp(talk->call_id, call_id, sizeof(talk->call_id)) == 0)
			return talk;
		found = found || talk == behind;
	}
	return NULL;
}

struct talk *talk_of_leg(
	struct phone *phone, const struct known_relay *relay, uint64_t call, unsigned *number)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk == NULL)
			continue;
		for (*number = 0; *number < PHONE_LEGS; ++*number) {
			const struct leg *leg = &talk->legs[*number];
			if (leg->state != LEG_NONE && leg->state != LEG_RESTING &&
				leg->relay == relay && leg->call == call)
				return talk;
		}
	}
	return NULL;
}

bool talks_use(const struct phone *phone, const struct known_relay *relay)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		const struct talk *talk = phone->talks[i];
		for (unsigned j = 0; talk != NULL && j < PHONE_LEGS; j++)
			if (talk->legs[j].relay == relay || talk->legs[j].itself == relay ||
				talk->legs[j].spare == relay ||
				talk->legs[j].standby.relay == relay)
				return true;
	}
	return false;
}

bool talks_call(const struct phone *phone, const struct endpoint_peer *peer)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		const struct talk *talk = phone->talks[i];
		if (talk != NULL && (talk->state == TALK_CALLING || talk->state == TALK_RINGING) &&
			memcmp(&talk->peer, peer, sizeof(*peer)) == 0)
			return true;
	}
	return false;
}

bool talks_none(const struct phone *phone)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++)
		if (phone->talks[i] != NULL && phone->talks[i]->state != TALK_OVER)
			return false;
	return true;
}

unsigned talks_incoming(const struct phone *phone)
{
	unsigned count = 0;
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++)
		count +=
			phone->talks[i] != NULL && (phone->talks[i]->state == TALK_HALF ||
							   phone->talks[i]->state == TALK_INCOMING);
	return count;
}

// ---- the end ----

static void over(struct talk *talk)
{
	legs_close(talk);
	direct_end(talk);
	setup_wipe(talk);
	rivals_end(talk);
	envelope_wipe(&talk->session);
	talk->has_session = false;
	talk->state = TALK_OVER;
}

void talk_finish(struct talk *talk, bool tell_peer)
{
	if (talk->state == TALK_ENDING || talk->state == TALK_OVER)
		return;
	bool knows_us = talk->has_session;
	talk->state = TALK_ENDING;
	rivals_end(talk);
	talk->give_up_at = talk->phone->now.monotonic_ms + PHONE_LINGER_MS + slots_tail_ms(talk);
	if (talk->info.answered_ms == 0)
		forking_stop_others(talk);
	if (!knows_us) {
		over(talk);
		return;
	}
	if (tell_peer)
		words_say(talk, WORD_HANGUP, &talk->farewell, talk->farewell != FAREWELL_DECLINED);
}

void talks_finish(struct phone *phone)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk == NULL)
			continue;
		talk_finish(talk, true);
		// A side with nothing to tell lingers for others only, who need it less than we do.
		if (talk->state == TALK_ENDING && control_pending(&talk->control) == 0 &&
			!talk->covered)
			talk->give_up_at = phone->now.monotonic_ms;
	}
}

void talk_end(struct talk *talk, enum phone_end why)
{
	uint64_t id = talk->id;
	bool known = (talk->caller || talk->rang) && talk->state != TALK_ENDING &&
		     talk->state != TALK_OVER;
	bool tell_peer = talk->farewell != FAREWELL_DECLINED ||
			 (why != PHONE_END_BY_PEER && why != PHONE_END_CANCELLED &&
				 why != PHONE_END_DECLINED && why != PHONE_END_BUSY &&
				 why != PHONE_END_TAKEN);

	talk_finish(talk, tell_peer);
	if (known)
		inside_tell(talk->phone, &(struct phone_event){
						 .type = PHONE_ENDED,
						 .call = id,
						 .ended = {.why = why},
					 });
}

void talk_peer_left(struct talk *talk)
{
	const bool was_silent = inside_due(talk->phone, talk->proven_at + PHONE_SILENT_MS);

	talk_end(talk, was_silent ? PHONE_END_LOST : PHONE_END_BY_PEER);
}

static void reap(struct phone *phone, unsigned slot)
{
	struct talk *talk = phone->talks[slot];
	streams_free(talk->streams);
	sodium_memzero(talk, sizeof(*talk));
	free(talk);
	phone->talks[slot] = NULL;
}

void talks_reap(struct phone *phone, bool all)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk == NULL)
			continue;
		if (all && talk->state != TALK_OVER)
			over(talk);
		if (talk->state == TALK_OVER)
			reap(phone, i);
	}
}

// ---- time ----

static void expired(struct talk *talk)
{
	talk->give_up_at = ENDPOINT_NEVER;
	if (talk->state == TALK_INCOMING)
		talk->farewell = FAREWELL_NO_ANSWER;
	if (talk->state == TALK_CALLING)
		talk_end(talk, talk->forked ? PHONE_END_NO_ANSWER : PHONE_END_UNREACHABLE);
	else if (talk->state == TALK_RINGING)
		talk_end(talk, PHONE_END_NO_ANSWER);
	else if (talk->state == TALK_INCOMING)
		talk_end(talk, PHONE_END_CANCELLED);
	else
		over(talk);
}

static void tell_waiting(struct talk *talk)
{
	const bool waits = talk->state == TALK_CALLING || talk->state == TALK_RINGING;

	talk->waiting_at =
		waits ? talk->phone->now.monotonic_ms + PHONE_WAITING_MS : ENDPOINT_NEVER;
	if (waits)
		words_say(talk, WORD_WAITING, NULL, 0);
}

static void tick(struct talk *talk)
{
	struct phone *phone = talk->phone;

	by_lan_tick(talk);
	setup_tick(talk);
	if (inside_due(phone, rivals_deadline(talk)))
		rivals_end(talk);
	ways_tick(talk);
	forking_tick(talk);
	if (inside_due(phone, talk->waiting_at))
		tell_waiting(talk);
	for (unsigned i = 0; i < PHONE_LEGS; i++)
		leg_tick(talk, i);
	direct_tick(talk);
	media_tick(talk);
	failover_tick(talk);
	if (talk->state == TALK_OVER)
		return;
	if (inside_due(phone, talk->give_up_at))
		expired(talk);
}

void talks_settle(struct phone *phone)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk != NULL && (talk->state == TALK_ENDING || talk->state == TALK_OVER))
			bulk_end(talk);
		if (talk == NULL || talk->state == TALK_OVER)
			continue;
		bulk_settle(talk);
		search_settle(talk);
		waterfall_tell(talk);
	}
}

void talks_tick(struct phone *phone)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++)
		if (phone->talks[i] != NULL && phone->talks[i]->state != TALK_OVER)
			tick(phone->talks[i]);
}

uint64_t talks_deadline(const struct phone *phone)
{
	uint64_t at = ENDPOINT_NEVER;
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		const struct talk *talk = phone->talks[i];
		if (talk == NULL || talk->state == TALK_OVER)
			continue;
		at = number_min(at, talk->give_up_at);
		at = number_min(at, media_deadline(talk));
		at = number_min(at, bulk_deadline(talk));
		at = number_min(at, talk->second_base_at);
		at = number_min(at, talk->search_at);
		at = number_min(at, talk->spare_at);
		at = number_min(at, talk->itself_at);
		at = number_min(at, talk->waiting_at);
		at = number_min(at, talk->fork_at);
		at = number_min(at, talk->lan.due);
		at = number_min(at, rivals_deadline(talk));
		if (talk->agent != NULL)
			at = number_min(at, agent_deadline(talk->agent));
		at = number_min(at, search_deadline(talk));
		if (talk->setup != NULL)
			at = number_min(at, talk->setup->due);
		for (unsigned j = 0; j < PHONE_LEGS; j++) {
			at = number_min(at, talk->legs[j].retry_at);
			at = number_min(at, silence_deadline(&talk->legs[j]));
		}
	}
	return at;
}

void talks_hosts_changed(struct phone *phone)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++)
		if (phone->talks[i] != NULL && phone->talks[i]->agent != NULL)
			direct_hosts(phone->talks[i]);
}

// ---- the user's wishes ----

int talk_choose_legs(struct talk *talk, const struct phone_contact *contact)
{
	int result = 0;

	for (size_t i = 0; i < contact->relay_count; i++) {
		result = ways_choose(talk, (unsigned)i, &contact->relays[i]);
		if (result == 0)
			talk->leg_count = (unsigned)i + 1;
	}
	return talk->leg_count > 0 ? 0 : result;
}

void talk_open_legs(struct talk *talk)
{
	for (unsigned i = 0; i < talk->leg_count; i++)
		if (talk->legs[i].relay != NULL)
			relays_register(talk->legs[i].relay);
	ways_go_on(talk);
	setup_begin(talk);
}

enum call_kind { CALL_VOICE, CALL_QUIET, CALL_FORKED };

static int call_contact(struct phone *phone, const struct phone_contact *contact,
	enum call_kind kind, uint64_t *call, struct endpoint_time now)
{
	int result;

	*call = 0;
	if ((contact->relay_count == 0 && phone->lan == NULL) ||
		contact->relay_count > PHONE_RELAYS_MAX)
		return -EINVAL;
	inside_enter(phone, now);
	struct talk *talk = talk_make(phone, true, &result);
	if (talk == NULL)
		goto out;
	memcpy(talk->identity_key, contact->identity_key, sizeof(talk->identity_key));
	talk->peer = contact->peer;
	talk->quiet = kind == CALL_QUIET;
	talk->forked = kind == CALL_FORKED;
	phone->callee_absent = false;
	phone->far_probe = (struct far_probe){0};
	talk->trust = PHONE_KNOWN;
	inside_random(phone, talk->call_id, sizeof(talk->call_id));
	result = talk_choose_legs(talk, contact);
	uint8_t address[ENDPOINT_ADDRESS_SIZE];
	if (result == 0)
		result = endpoint_peer_address(&contact->peer, 0, address);
	if (result != 0) {
		over(talk);
		goto out;
	}
	*call = talk->id;
	inside_count(phone, PHONE_COUNTER_calls);
	by_lan_begin(talk);
	talk_open_legs(talk);
out:
	inside_leave(phone);
	return result;
}

int phone_call(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now)
{
	return call_contact(phone, contact, CALL_VOICE, call, now);
}

int phone_call_forked(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now)
{
	return call_contact(phone, contact, CALL_FORKED, call, now);
}

int phone_connect(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now)
{
	return call_contact(phone, contact, CALL_QUIET, call, now);
}

void talk_answered(struct talk *talk)
{
	struct phone *phone = talk->phone;

	talk->state = TALK_TALKING;
	talk->give_up_at = ENDPOINT_NEVER;
	talk->proven_at = phone->now.monotonic_ms;
	talk->info.answered_ms = phone->now.monotonic_ms;
	talk->second_base_at = phone->now.monotonic_ms + phone->config.second_mapping_ms;
	if (!talk->covered) // its STUN request would show the answer
		direct_disclose(talk);
	forking_stop_others(talk);
	media_answered(talk);
	levels_begin(talk);
	inside_tell(phone, &(struct phone_event){.type = PHONE_ANSWERED, .call = talk->id});
	news_tell(talk); // which path it takes comes behind
}

int phone_answer(struct phone *phone, uint64_t call, struct endpoint_time now)
{
	int result = 0;

	inside_enter(phone, now);
	struct talk *talk = talk_find(phone, call);
	if (talk == NULL || talk->state != TALK_INCOMING) {
		result = -ENOENT;
	} else if (talk->forked) { // setup_ring goes on when a leg is open
		if (!talk->has_session && !setup_accept(talk))
			talk_end(talk, PHONE_END_BROKEN);
	} else {
		words_say(talk, WORD_ANSWER, NULL, 0);
		talk_answered(talk);
	}
	inside_leave(phone);
	return result;
}

int phone_hangup(struct phone *phone, uint64_t call, struct endpoint_time now)
{
	inside_enter(phone, now);
	struct talk *talk = talk_find(phone, call);
	if (talk != NULL && talk->farewell == FAREWELL_BUSY && !talk->has_session)
		(void)setup_accept(talk); // only a session carries the reason
	if (talk != NULL)
		talk_finish(talk, true);
	inside_leave(phone);
	return talk == NULL ? -ENOENT : 0;
}

int phone_busy(struct phone *phone, uint64_t call, struct endpoint_time now)
{
	struct talk *talk = talk_find(phone, call);

	if (talk != NULL && talk->state == TALK_INCOMING)
		talk->farewell = FAREWELL_BUSY;
	return phone_hangup(phone, call, now);
}

void phone_take_crossing(struct phone *phone)
{
	phone->takes_crossing = true;
}

int phone_call_info(const struct phone *phone, uint64_t call, struct phone_call_info *out)
{
	static const enum phone_state shown[] = {
		[TALK_CALLING] = PHONE_CALLING,
		[TALK_RINGING] = PHONE_STATE_RINGING,
		[TALK_INCOMING] = PHONE_STATE_INCOMING,
		[TALK_TALKING] = PHONE_TALKING,
	};
	struct talk *talk = talk_find((struct phone *)(uintptr_t)phone, call);

	if (talk == NULL)
		return -ENOENT;
	*out = talk->info;
	out->state = shown[talk->state];
	media_info(talk, out);
	return 0;
}
