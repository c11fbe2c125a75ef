// SPDX-License-Identifier: BSD-3-Clause
// br_listen_calls: takes calls, one at a time. Between calls it fetches letters, if no br_listen of
// the same identity runs.
#include "endpoint/phone/ringing.h"
#include "endpoint/client/call_words.h"
#include "endpoint/client/relay/calling.h"
#include "endpoint/client/call/conversation.h"
#include "endpoint/client/call/crossing.h"
#include "endpoint/client/relay/gate.h"
#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/receive/mail_watch.h"
#include "endpoint/client/relay/nearby.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/relay/registration.h"
#include "endpoint/client/base/children.h"
#include "endpoint/client/relay/way_words.h"

#include <jansson.h>
#include <sodium.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct caller {
	uint8_t identity_key[ENDPOINT_KEY_SIZE];
	struct endpoint_peer peer;
	bool known, noted;
	struct crossing crossing;
};

struct answering {
	struct operation op;
	struct calling calling;
	struct conversation conversation;
	struct mail_watch letters;
	struct timer look;         // at a call that rings or is held
	struct timer note;         // stores where the caller is
	uint64_t ringing, talking; // calls; 0: none
	struct caller caller;
	uint64_t held; // a call that crossing.h has not decided yet; 0: none
	struct caller held_caller;
	int shown; // to `call`, that we run; -1: not
	bool registered[PHONE_CORES_MAX];
	char seen_as[PHONE_CORES_MAX][REGISTRATION_SEEN_SIZE];
	struct way_words_silence silence[PHONE_CORES_MAX];
	// The stored hashes at the start. Later ones may be of a call that rings in another
	// program, too.
	struct seen earlier;
};

// ---- a call ----

static void close_call(struct answering *a, struct call_end end)
{

	a->ringing = a->talking = 0;
	a->conversation.record.relay_by =
		way_words_name(&phone_driver_base(a->calling.driver)->way);
	conversation_end(&a->conversation, end.word, end.why);
	mail_watch_pause(&a->letters, false);
}

static void over_with(struct answering *a, struct call_end end)
{
	const bool talked = a->talking != 0;

	close_call(a, end);
	a->op.notice = end.why;
	if (talked && a->op.settings.once)
		calling_finish(&a->calling, end.code);
}

static void hang_up(struct answering *a)
{
	uint64_t call = a->talking != 0 ? a->talking : a->ringing;

	if (call == 0)
		return;
	phone_hangup(a->calling.phone, call, phone_driver_now());
	over_with(a, a->talking != 0
			     ? (struct call_end){"by_self", REASON(HUNG_UP), BR_OK}
			     : (struct call_end){"declined_here", REASON(DECLINED_HERE), BR_OK});
}

static void over(void *context)
{
	hang_up(context);
}

static void take(struct answering *a)
{
	uint64_t call = a->ringing;

	if (!conversation_open(&a->conversation)) {
		hang_up(a);
		return;
	}
	a->ringing = 0;
	a->talking = call;
	if (phone_answer(a->calling.phone, call, phone_driver_now()) != 0)
		over_with(a, (struct call_end){"cancelled", REASON(CALL_CANCELLED), BR_PEER});
}

static void on_answer(struct operation *op, br_id id, bool yes)
{
	struct answering *a = (struct answering *)op;

	if (id != a->conversation.record.id || a->calling.ending)
		return;
	if (!yes)
		hang_up(a);
	else if (a->ringing != 0)
		take(a);
}

// ---- a call comes in ----

static void turn_away(struct answering *a, uint64_t call, const struct caller *caller)
{
	char name[CALLING_NAME_SIZE];

	calling_name(&a->calling, caller->identity_key, name);
	phone_busy(a->calling.phone, call, phone_driver_now());
	char text[OPERATION_TEXT_SIZE];
	snprintf(text, sizeof(text), "%s called in the meantime and was told that you are busy",
		name);
	operation_emit(
		&a->op, (struct br_event){.type = BR_CALL,
				.fields = json_pack("{s:s,s:s}", "event", "busy", "name", name),
				.description = text});
}

// Lets the held call ring. wanted: the user is calling its caller.
static void ring(struct answering *a, bool wanted)
{
	char name[CALLING_NAME_SIZE], text[OPERATION_TEXT_SIZE],
		print[ENDPOINT_CONTACT_FINGERPRINT_SIZE];
	const uint8_t *key = a->caller.identity_key;

	a->ringing = a->held;
	a->caller = a->held_caller;
	a->held = 0;
	mail_watch_pause(&a->letters, true);
	calling_name(&a->calling, key, name);
	conversation_record(
		&a->conversation, operation_new_id(&a->op), true, key, name, a->caller.known);
	a->conversation.record.ringing_ms = a->conversation.record.start_ms;
	if (a->caller.known)
		snprintf(text, sizeof(text), "%s is calling.", name);
	else
		snprintf(text, sizeof(text),
			"Somebody who is not in your contacts is calling (%s).",
			endpoint_contact_fingerprint(key, print));
	call_event(&a->op, &a->conversation.record, BR_INCOMING, "incoming",
		json_pack("{s:b,s:b}", "known", a->caller.known, "accepted", wanted), text);
	if (wanted)
		take(a);
}

static bool is_same_caller(const struct answering *a, const struct caller *caller)
{
	return memcmp(a->caller.identity_key, caller->identity_key, ENDPOINT_KEY_SIZE) == 0;
}

static enum crossing_verdict judge(const struct answering *a, struct caller *caller)
{
	const char *identity = a->op.settings.identity;
	const uint8_t *key = caller->identity_key;
	// In this order: a call shows the second before it hides the first.
	const bool calls = presence_seen(identity, presence_offset_of(PRESENCE_CALLS, key));
	const bool hears = presence_seen(identity, presence_offset_of(PRESENCE_HEARS, key)) ||
			   (is_same_caller(a, caller) && conversation_hears(&a->conversation));

	return crossing_judge(
		&caller->crossing, a->op.self.identity_key, key, calls, hears, host_now_ms());
}

static bool is_child_busy(const struct answering *a)
{
	for (const struct operation *op = NULL; (op = children_next(&a->op, op)) != NULL;) {
		const struct answering *child = (const struct answering *)op;
		if (child->talking != 0 || child->ringing != 0)
			return true;
	}
	return false;
}

static void decide_held(struct answering *a)
{
	const uint64_t current = a->talking != 0 ? a->talking : a->ringing;
	const enum crossing_verdict verdict =
		is_child_busy(a) || (current != 0 && !is_same_caller(a, &a->held_caller))
			? CROSSING_BUSY
			: judge(a, &a->held_caller);

	if (verdict == CROSSING_WAIT)
		return;
	if (verdict == CROSSING_BUSY) {
		turn_away(a, a->held, &a->held_caller);
		a->held = 0;
		return;
	}
	if (current != 0) {
		phone_hangup(a->calling.phone, current, phone_driver_now());
		close_call(a, (struct call_end){"replaced", REASON(CALL_REPLACED), BR_PEER});
	}
	ring(a, verdict == CROSSING_ANSWER);
}

// The user may call the caller instead of answering the question.
static void on_look(void *context)
{
	struct answering *a = context;

	if (a->calling.ending || (a->held == 0 && a->ringing == 0))
		timer_stop(&a->look);
	else if (a->held != 0)
		decide_held(a);
	else if (judge(a, &a->caller) == CROSSING_ANSWER)
		take(a);
}

static void incoming(struct answering *a, const struct phone_event *event)
{
	struct caller caller = {
		.peer = *event->incoming.peer, .known = event->incoming.trust == PHONE_KNOWN};

	memcpy(caller.identity_key, event->incoming.identity_key, ENDPOINT_KEY_SIZE);
	if (a->held != 0) {
		turn_away(a, event->call, &caller);
		return;
	}
	a->held = event->call;
	a->held_caller = caller;
	timer_repeat(&a->look, on_look, CROSSING_LOOK_MS);
	if (!a->op.br->calls
			.is_nested) // the last call's BR_HUNG_UP comes before the next sound opens
		decide_held(a);
}

static bool is_first_ring(
	void *calling, const uint8_t *identity_key, const uint8_t *offer_id, bool is_contact)
{
	const struct answering *a = ((const struct calling *)calling)->context;
	const struct operation *op = &a->op;

	if (seen_has(&a->earlier, NULL, identity_key, offer_id) ||
		seen_has(&op->br->seen, NULL, identity_key, offer_id))
		return false;
	seen_add(&op->br->seen, op->storage, identity_key, offer_id, is_contact);
	return true;
}

static void on_note(void *context)
{
	struct answering *a = context;

	if (a->caller.noted)
		calling_note_place(&a->calling, a->caller.identity_key, &a->caller.peer);
}

// A first message may be an old one that somebody has kept; what comes in the session cannot.
static void proven(struct answering *a)
{
	if (a->caller.noted)
		return;
	a->caller.noted = true;
	timer_start(&a->note, on_note, 0);
}

// ---- relays ----

static const char *relay_text(const struct answering *a, size_t number)
{
	return number < a->calling.relay_count ? a->calling.relay_text[number] : "of the caller";
}

static void registered(struct answering *a, const struct phone_event *event)
{
	const struct endpoint_event *inner = event->relay.inner;
	size_t number = event->relay.number;

	if (number >= PHONE_CORES_MAX)
		return;
	a->registered[number] = true;
	a->silence[number].told = false;
	registration_report(&a->op, relay_text(a, number),
		&phone_driver_base(a->calling.driver)->way, inner, a->seen_as[number]);
}

static void silent(struct answering *a, size_t number)
{
	char way[WAY_WORDS_SIZE];

	way_words_trouble(&a->op, &phone_driver_base(a->calling.driver)->way, way);
	if (number >= PHONE_CORES_MAX || !way_words_has_changed(&a->silence[number], way))
		return;
	a->seen_as[number][0] = 0; // so that people are told when the relay is back
	operation_warn(&a->op, REASON(RELAY_SILENT_YET, relay_text(a, number), way));
}

static void trouble(struct answering *a, const struct phone_event *event)
{
	const struct endpoint_event *inner = event->relay.inner;
	const size_t number = event->relay.number;
	const char *relay = relay_text(a, number);
	bool any = false;

	if (inner->type != ENDPOINT_REFUSED) {
		silent(a, number);
		return;
	}
	// The next epoch's address can wait where one is held already, and one relay of two is
	// enough.
	bool hopeless = refusal_tell(&a->op, relay, inner) && !refusal_may_pass(inner);
	for (unsigned i = 0; i < PHONE_CORES_MAX; i++)
		any = any || a->registered[i];
	if (hopeless && !any && a->calling.relay_count == 1)
		calling_finish(&a->calling, BR_UNREACHABLE);
}

// ---- hooks ----

static void on_event(struct calling *calling, const struct phone_event *event)
{
	struct answering *a = calling->context;
	bool ours = event->call != 0 && (event->call == a->talking || event->call == a->ringing);

	switch (event->type) {
	case PHONE_REGISTERED:
		registered(a, event);
		break;
	case PHONE_TROUBLE:
		trouble(a, event);
		break;
	case PHONE_INCOMING:
		incoming(a, event);
		break;
	case PHONE_ANSWERED:
		if (!ours)
			break;
		conversation_start(&a->conversation, event->call);
		call_event(&a->op, &a->conversation.record, BR_ANSWERED, "answered", NULL, NULL);
		break;
	case PHONE_VOICE:
		if (!ours)
			break;
		proven(a);
		conversation_voice(&a->conversation, event);
		break;
	case PHONE_PATH:
		if (ours)
			conversation_path(&a->conversation, event);
		break;
	case PHONE_STEP:
		if (ours)
			conversation_step(&a->conversation, event);
		break;
	case PHONE_LOSS:
		if (ours)
			conversation_loss(&a->conversation, event);
		break;
	case PHONE_LEVEL:
		if (ours)
			conversation_level(&a->conversation, event);
		break;
	case PHONE_ENDED:
		if (ours)
			over_with(a, call_words_end(event->ended.why));
		else if (event->call == a->held)
			a->held = 0;
		break;
	case PHONE_OTHER:
		if (event->relay.inner->type == ENDPOINT_MAIL)
			mail_watch_notice(&a->letters);
		else if (event->relay.inner->type == ENDPOINT_CONNECTED)
			mail_watch_connected(&a->letters);
		break;
	default: // messages are for br_listen, another device of the same address
		break;
	}
}

static void on_interrupted(struct calling *calling)
{
	struct answering *a = calling->context;

	hang_up(a);
	calling_finish(calling, BR_OK);
}

static void on_ended(struct calling *calling)
{
	struct answering *a = calling->context;

	timer_close(&a->look, NULL);
	timer_close(&a->note, NULL);
	presence_withdraw(&a->shown);
	mail_watch_end(&a->letters);
	conversation_close(&a->conversation);
}

static void letter_came(void *context, bool kept)
{
	(void)context, (void)kept; // it is shown
}

// Without letters, calls come all the same.
static void begin_letters(struct answering *a)
{
	struct identity identity;

	if (operation_identity(a->calling.op, &identity) != BR_OK)
		return;
	(void)mail_watch_begin(&a->letters, a->calling.op, &identity, false, letter_came, a);
	identity_wipe(&identity);
}

static void use_relays(struct answering *a)
{
	if (a->op.leader != NULL)
		mail_watch_join(&a->letters, &((struct answering *)a->op.leader)->letters);
	else
		begin_letters(a);
	registration_begin_phone(
		a->calling.phone, registration_seed(a->calling.op, a->shown, PRESENCE_ANSWERS));
}

static void on_found_later(struct operation *op)
{
	struct answering *a = (struct answering *)op;

	calling_add_relays(&a->calling, true);
	use_relays(a);
}

static void begin(struct operation *op)
{
	struct answering *a = (struct answering *)op;

	a->calling = (struct calling){
		.context = a, .event = on_event, .interrupted = on_interrupted, .ended = on_ended};
	if (!calling_begin(&a->calling, op, true))
		return;
	seen_read(&a->earlier, op->storage);
	phone_refuse_replays(a->calling.phone, is_first_ring);
	conversation_begin(&a->conversation, &a->calling, over, a);
	a->shown = presence_announce(op->settings.identity, PRESENCE_ANSWERS);
	timer_init(&a->look, op->host, a);
	timer_init(&a->note, op->host, a);
	if (!op->lan)
		use_relays(a);
	else if (op->self.relay_count > 0)
		operation_lookup_beside(op, OPERATION_OWN_SET, on_found_later);
}

static void start(struct operation *op)
{
	if (!op->lan)
		operation_lookup(op, OPERATION_OWN_SET, true, begin);
	else if (nearby_listen(op, LAN_CALLS))
		begin(op); // an island has no name server to wait for
	else
		operation_resume(op, BR_ERROR);
}

int br_listen_calls(struct br *br, const struct br_sound *sound, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct answering), .start = start, .answer = on_answer};
	struct operation *op = operation_create(br, &kind, id);

	if (op == NULL)
		return BR_ERROR;
	operation_set_sound(op, sound);
	gate_admit_stun(op, true);
	return operation_submit(op, operation_prepare_listening(op), id);
}
