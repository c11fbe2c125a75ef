// SPDX-License-Identifier: BSD-3-Clause
// br_call: calls a contact, until one of both hangs up. With cover traffic it stays, and offers the
// user one call after the other.
#include "endpoint/phone/forking.h"
#include "endpoint/phone/hiding.h"
#include "endpoint/phone/phone_gate.h"
#include "endpoint/phone/ringing.h"
#include "endpoint/client/call/call_wake.h"
#include "endpoint/client/call_words.h"
#include "endpoint/client/relay/calling.h"
#include "endpoint/client/call/conversation.h"
#include "endpoint/client/call/crossing.h"
#include "endpoint/client/relay/gate.h"
#include "endpoint/client/relay/gate_words.h"
#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/client/relay/hiding.h"
#include "endpoint/client/relay/nearby.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/relay/registration.h"
#include "endpoint/client/relay/way_words.h"

#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct outgoing {
	struct operation op;
	struct route_message message; // of a hidden call
	struct route route;
	struct calling calling;
	struct conversation conversation;
	struct phone_contact contact;
	char name[CALLING_NAME_SIZE];
	uint64_t call;
	unsigned silent;    // a bit for each relay of the contact that does not answer us
	unsigned connected; // and for each that has answered
	br_id offer;        // to call, with cover traffic; 0: none

	// While nobody has answered (crossing.h).
	struct timer look;
	int shown;       // to `answer`, that we call; -1: not
	uint64_t theirs; // the contact's call to us, which rings here; 0: none
	bool took_theirs;
	struct crossing crossing;
	struct call_wake wake;
	bool sought_long; // on the LAN

	bool seeks_name; // the contact is not known yet
	struct naming naming;
};

static void ask(struct outgoing *o);

static bool is_covered(const struct outgoing *o)
{
	return (o->op.flags & BR_COVER) != 0;
}

static void stop_waiting(struct outgoing *o)
{
	timer_stop(&o->look);
	call_wake_stop(&o->wake);
	presence_withdraw(&o->shown);
	if (o->theirs != 0)
		phone_busy(o->calling.phone, o->theirs, phone_driver_now());
	o->theirs = 0;
}

static void finish(struct outgoing *o, struct call_end end)
{
	bool answered = o->conversation.record.answered_ms != 0;

	o->call = 0;
	stop_waiting(o);
	o->conversation.record.relay_by =
		way_words_name(&phone_driver_base(o->calling.driver)->way);
	conversation_end(&o->conversation, end.word, end.why);
	if (!answered && end.code != BR_STOPPED)
		operation_warn(&o->op, end.why);
	else
		o->op.notice = end.why;
	if (is_covered(o) && !o->op.stopped)
		ask(o);
	else
		calling_finish(&o->calling, end.code);
}

static void hang_up(struct outgoing *o)
{
	bool answered = o->conversation.record.answered_ms != 0;

	phone_hangup(o->calling.phone, o->call, phone_driver_now());
	finish(o, answered ? (struct call_end){"by_self", REASON(HUNG_UP), BR_OK}
			   : (struct call_end){"interrupted", REASON(INTERRUPTED), BR_STOPPED});
}

static void over(void *context)
{
	hang_up(context);
}

// ---- the contact calls us, too ----

static struct call_end crossed(void)
{
	return (struct call_end){"crossed", REASON(CALL_CROSSED), BR_OK};
}

static bool talks_elsewhere(const struct outgoing *o)
{
	return o->shown >= 0 &&
	       presence_seen(o->op.settings.identity,
		       presence_offset_of(PRESENCE_HEARS, o->op.contact.identity_key));
}

// Goes on with the contact's call in the place of ours.
static void take_theirs(struct outgoing *o)
{
	call_wake_stop(&o->wake);
	phone_hangup(o->calling.phone, o->call, phone_driver_now());
	o->call = o->theirs;
	o->took_theirs = true;
	o->theirs = 0;
	if (phone_answer(o->calling.phone, o->call, phone_driver_now()) != 0)
		finish(o, call_words_end(PHONE_END_CANCELLED));
}

static void on_look(void *context)
{
	struct outgoing *o = context;
	const enum crossing_verdict verdict = crossing_judge(&o->crossing, o->op.self.identity_key,
		o->op.contact.identity_key, o->theirs != 0, talks_elsewhere(o), host_now_ms());

	if (o->calling.ending)
		return;
	if (verdict == CROSSING_ANSWER) {
		take_theirs(o);
	} else if (verdict == CROSSING_BUSY) {
		phone_hangup(o->calling.phone, o->call, phone_driver_now());
		finish(o, crossed());
	}
}

// A hidden call takes no part: answering the contact's call would tell where we are.
static void begin_waiting(struct outgoing *o)
{
	if ((o->op.flags & BR_HIDDEN) != 0 ||
		memcmp(o->op.self.identity_key, o->op.contact.identity_key, ENDPOINT_KEY_SIZE) == 0)
		return;
	// Of two programs that take one call, the caller may hear the one that has lost it.
	if (!presence_seen(o->op.settings.identity, PRESENCE_ANSWERS))
		phone_take_crossing(o->calling.phone);
	o->shown = presence_announce(o->op.settings.identity,
		presence_offset_of(PRESENCE_CALLS, o->op.contact.identity_key));
	timer_repeat(&o->look, on_look, CROSSING_LOOK_MS);
}

static void incoming(struct outgoing *o, const struct phone_event *event)
{
	if (o->theirs != 0 || !o->look.is_active ||
		memcmp(event->incoming.identity_key, o->op.contact.identity_key,
			ENDPOINT_KEY_SIZE) != 0) {
		phone_busy(o->calling.phone, event->call, phone_driver_now());
		return;
	}
	o->theirs = event->call;
	on_look(o);
}

// ---- hooks ----

// Reports trouble with a relay of the contact. The gate reports a relay that only passes calls on.
static void trouble(struct outgoing *o, const struct phone_event *event)
{
	char way[WAY_WORDS_SIZE];
	const int number =
		operation_relay_at(&o->op, OPERATION_ITS, &event->relay.is->addresses[0]);

	if (number < 0)
		return;
	const char *text = o->op.relays[OPERATION_ITS + number].text;
	const struct endpoint_event *inner = event->relay.inner;
	if (inner->type == ENDPOINT_REFUSED) {
		bool lasts = refusal_tell(&o->op, text, inner) &&
			     (inner->refused.reason == ENDPOINT_REFUSED_EPOCH ||
				     !refusal_may_pass(inner));
		// `call` does not wait for a clock to be set. A second relay may take us.
		if (lasts && o->call != 0 && !nearby_is_found(&o->op) &&
			o->contact.relay_count == 1 && o->conversation.record.answered_ms == 0) {
			phone_hangup(o->calling.phone, o->call, phone_driver_now());
			finish(o, call_words_end(PHONE_END_RELAY));
		}
		return;
	}
	o->silent |= 1u << number;
	operation_warn(&o->op, REASON(RELAY_SILENT_YET, text,
				       way_words_trouble(&o->op,
					       &phone_driver_base(o->calling.driver)->way, way)));
}

// Returns true if one of the contact's relays has answered this phone.
static bool relay_answers(const struct outgoing *o)
{
	return (o->connected & ~o->silent) != 0;
}

static void note_answers(struct outgoing *o, const struct phone_event *event)
{
	const int number =
		operation_relay_at(&o->op, OPERATION_ITS, &event->relay.is->addresses[0]);

	if (event->relay.inner->type == ENDPOINT_CONNECTED && number >= 0)
		o->connected |= 1u << number;
}

// Names the party that has kept a call from ringing.
static struct call_end blame(const struct outgoing *o, enum phone_end why)
{
	const struct operation *op = &o->op;
	const struct operation_relay *its = &op->relays[OPERATION_ITS];
	const bool went_there = !its[0].foreign || its[0].exposed || its[1].exposed;
	const struct call_end end = call_words_end(why);
	const struct far_probe *probe = phone_far_probe(o->calling.phone);
	char way[WAY_WORDS_SIZE];
	struct reason cause;

	if (o->contact.relay_count == 0)
		return (struct call_end){end.word, REASON(LAN_BLOCKED), BR_PEER};
	if (relay_answers(o) || probe->answered || phone_callee_was_absent(o->calling.phone))
		return end;
	if (went_there && why == PHONE_END_UNREACHABLE) {
		way_words_trouble(&o->op, &phone_driver_base(o->calling.driver)->way, way);
		cause = gate_words_network(
			op, REASON(FAR_RELAYS_SILENT,
				    way[0] != 0 ? way : ": check that UDP gets there and back"));
	} else if (op->not_passed.code != REASON_UNSPECIFIED && !op->unanswered) {
		cause = gate_words_refusal(op);
	} else if (why == PHONE_END_RELAY) {
		cause = REASON(CALL_RELAY_REFUSES);
	} else if (far_probe_is_silent(probe)) {
		cause = REASON(FAR_RELAY_TIMEOUT);
	} else {
		return end;
	}
	return (struct call_end){
		why == PHONE_END_RELAY ? end.word : "relay_silent", cause, BR_UNREACHABLE};
}

static void report_ringing(struct outgoing *o)
{
	struct conversation *c = &o->conversation;

	if (c->record.ringing_ms != 0) // since the call was forked
		return;
	c->record.ringing_ms = host_now_ms();
	call_event(&o->op, &c->record, BR_CALL, "ringing", NULL, "it rings");
}

static void ended(struct outgoing *o, enum phone_end why)
{
	if (why == PHONE_END_TAKEN && !o->took_theirs &&
		phone_call_forked(o->calling.phone, &o->contact, &o->call, phone_driver_now()) ==
			0) {
		report_ringing(o);
		call_wake_devices(&o->wake);
		return;
	}
	if (why == PHONE_END_UNREACHABLE && o->theirs == 0 &&
		phone_callee_was_absent(o->calling.phone) && call_wake_absent(&o->wake))
		return;
	if (why == PHONE_END_BUSY && talks_elsewhere(o))
		finish(o, crossed());
	else if (why == PHONE_END_UNREACHABLE && o->theirs != 0)
		take_theirs(o);
	else if (why == PHONE_END_UNREACHABLE || why == PHONE_END_RELAY)
		finish(o, blame(o, why));
	else
		finish(o, call_words_end(why));
}

// Between two attempts, o->call names the one that has ended.
static void on_wake(struct operation *op, enum call_wake_step step)
{
	struct outgoing *o = (struct outgoing *)op;

	if (o->calling.ending)
		return;
	if (step == CALL_WAKE_PUSHED)
		call_event(op, &o->conversation.record, BR_CALL, "waking", NULL,
			"waking the contact's device");
	else if (o->theirs != 0)
		take_theirs(o);
	else if (step == CALL_WAKE_GIVE_UP ||
		 phone_call(o->calling.phone, &o->contact, &o->call, phone_driver_now()) != 0)
		finish(o, call_words_end(PHONE_END_UNREACHABLE));
}

static void on_event(struct calling *calling, const struct phone_event *event)
{
	struct outgoing *o = calling->context;
	struct conversation *c = &o->conversation;

	if (event->type == PHONE_TROUBLE)
		trouble(o, event);
	else if (event->type == PHONE_OTHER)
		note_answers(o, event);
	else if (event->type == PHONE_INCOMING)
		incoming(o, event);
	else if (event->type == PHONE_ENDED && event->call == o->theirs)
		o->theirs = 0;
	if (o->call == 0 || event->call != o->call)
		return;
	switch (event->type) {
	case PHONE_RINGING:
		report_ringing(o);
		break;
	case PHONE_ANSWERED:
		conversation_start(c, o->call);
		stop_waiting(o);
		call_event(&o->op, &c->record, BR_ANSWERED, "answered", NULL, NULL);
		break;
	case PHONE_VOICE:
		conversation_voice(c, event);
		break;
	case PHONE_PATH:
		conversation_path(c, event);
		break;
	case PHONE_STEP:
		conversation_step(c, event);
		break;
	case PHONE_LOSS:
		conversation_loss(c, event);
		break;
	case PHONE_LEVEL:
		conversation_level(c, event);
		break;
	case PHONE_ENDED:
		ended(o, event->ended.why);
		break;
	default:
		break;
	}
}

static void on_interrupted(struct calling *calling)
{
	struct outgoing *o = calling->context;

	if (o->call != 0 || !is_covered(o))
		hang_up(o);
	else
		calling_finish(calling, BR_OK);
}

static void on_ended(struct calling *calling)
{
	struct outgoing *o = calling->context;
	presence_withdraw(&o->shown);
	if (o->offer != 0 && !o->op.stopped)
		operation_emit(&o->op, (struct br_event){.type = BR_OFFER_GONE, .id = o->offer});
	o->offer = o->silent = o->connected = 0;
	conversation_close(&o->conversation);
	call_wake_close(&o->wake);
	timer_close(&o->look, NULL);
}

// ---- dialling ----

static void record(struct outgoing *o, br_id id)
{
	const struct contacts_entry *entry =
		contacts_find_identity(o->calling.contacts, o->op.contact.identity_key);

	conversation_record(
		&o->conversation, id, false, o->op.contact.identity_key, o->name, entry != NULL);
}

static int dial(struct outgoing *o)
{
	struct conversation *c = &o->conversation;
	char text[OPERATION_TEXT_SIZE];

	if (!conversation_open(c))
		return BR_ERROR;
	int result = phone_call(o->calling.phone, &o->contact, &o->call, phone_driver_now());
	if (result != 0) {
		conversation_end(c, "unknown", REASON(CANNOT_CALL, strerror(-result)));
		return operation_fail(&o->op, BR_ERROR, REASON(CANNOT_CALL, strerror(-result)));
	}
	begin_waiting(o);
	snprintf(text, sizeof(text), "calling %s", o->name);
	call_event(&o->op, &c->record, BR_CALL, "calling", NULL, text);
	// A `listen` of the first device keeps the contact registered, while all that can ring may
	// sleep.
	if (!is_covered(o) && !o->op.settings.cover_call && mail_file_has_devices(&o->op))
		call_wake_devices(&o->wake);
	return BR_OK;
}

// ---- cover traffic ----

// Cells pass all the time; only the user knows when one of them has a call inside.
static void ask(struct outgoing *o)
{
	char text[CALLING_NAME_SIZE + 64];

	snprintf(text, sizeof(text), "Cover traffic to %s is running.", o->name);
	o->offer = operation_new_id(&o->op);
	operation_emit(&o->op, (struct br_event){.type = BR_OFFER,
				       .id = o->offer,
				       .fields = json_pack("{s:s}", "kind", "call"),
				       .description = text});
}

static void on_answer(struct operation *op, br_id id, bool yes)
{
	struct outgoing *o = (struct outgoing *)op;

	if (o->calling.ending)
		return;
	if (id == o->offer) {
		o->offer = 0;
		record(o, id);
		if (!yes || dial(o) != BR_OK)
			ask(o);
	} else if (!yes && o->call != 0 && id == o->conversation.record.id) {
		hang_up(o);
	}
}

// ---- circuits ----

static void on_hidden(void *context, enum hidden_event event)
{
	struct outgoing *o = context;
	const struct hidden *hidden = phone_driver_base(o->calling.driver)->hidden;
	char path[HIDING_TEXT_SIZE], text[OPERATION_TEXT_SIZE];
	int code = BR_OK;

	if (o->calling.ending)
		return;
	if (event != HIDDEN_EVENT_FAILED) {
		hiding_narrow(&o->op, hidden, &o->contact);
		snprintf(text, sizeof(text), "hidden by way of %s",
			hiding_path(&o->op, hidden, path));
		call_event(&o->op, &o->conversation.record, BR_CALL, "hidden", hiding_json(hidden),
			o->op.settings.verbose ? text : NULL);
		if (event == HIDDEN_EVENT_READY && is_covered(o))
			ask(o);
		else if (event == HIDDEN_EVENT_READY)
			code = dial(o);
		else
			phone_follow_circuits(
				o->calling.phone, o->contact.relays, phone_driver_now());
	} else if (o->call == 0) {
		code = hiding_failed(&o->op, hidden);
	}
	if (code != BR_OK)
		calling_finish(&o->calling, code);
}

// ---- the operation ----

static void on_sought(struct operation *op);

static void seek_long(struct outgoing *o)
{
	const unsigned timeout_ms = o->op.settings.timeout_s * 1000;

	o->sought_long = true;
	nearby_find(&o->op, LAN_CALLS,
		timeout_ms > 0 && timeout_ms < NEARBY_LONG_MS ? timeout_ms : NEARBY_LONG_MS,
		on_sought);
}

// Goes on when neither the LAN nor a relay's address has been found.
static void lack_way(struct outgoing *o)
{
	struct operation *op = &o->op;

	if (op->lan && !o->sought_long)
		seek_long(o);
	else if (op->contact.relay_count == 0)
		operation_resume(op, operation_fail(op, BR_PEER, nearby_failure(op)));
	else if (op->privacy == PRIVACY_RELAY)
		operation_resume(op, gate_words_refuse(op, BR_UNREACHABLE));
	else
		operation_resume(
			op, operation_fail(op, BR_UNREACHABLE,
				    REASON(FAR_RELAY_UNRESOLVED, op->relays[OPERATION_ITS].why)));
}

static void on_found_later(struct operation *op)
{
	struct outgoing *o = (struct outgoing *)op;

	calling_add_relays(&o->calling, false);
	if (calling_contact(op, &o->contact))
		phone_add_legs(o->calling.phone, o->call, &o->contact, phone_driver_now());
}

static void on_found(struct operation *op)
{
	struct outgoing *o = (struct outgoing *)op;
	const bool hidden = (op->flags & BR_HIDDEN) != 0;
	struct hidden_config config = {0};

	o->calling = (struct calling){
		.context = o, .event = on_event, .interrupted = on_interrupted, .ended = on_ended};
	if (!calling_contact(op, &o->contact) && !nearby_is_found(op)) {
		lack_way(o);
		return;
	}
	if ((hidden && !hiding_config(op, &o->route, &config)) ||
		!calling_begin(&o->calling, op, false))
		return;
	timer_init(&o->look, op->host, o);
	call_wake_begin(&o->wake, op, on_wake);
	o->shown = -1;
	calling_name(&o->calling, op->contact.identity_key, o->name);
	conversation_begin(&o->conversation, &o->calling, over, o);
	record(o, op->id);
	hiding_add_seconds(op, &o->route, &config);
	config.voice = true;
	config.cover = is_covered(o);
	if (hidden && phone_driver_hide(o->calling.driver, &config, on_hidden, o) != 0)
		calling_finish(&o->calling, operation_fail(op, BR_ERROR, REASON(NO_MEMORY)));
	else if (!hidden && dial(o) != BR_OK)
		calling_finish(&o->calling, BR_ERROR);
	else if (o->contact.relay_count == 0 && op->contact.relay_count > 0)
		operation_lookup_beside(op, OPERATION_ALL_SET, on_found_later);
}

// A contact on the LAN is called at once, because an island has no name server to wait for.
static void on_sought(struct operation *op)
{
	if (nearby_is_found(op) || ((const struct outgoing *)op)->sought_long ||
		op->contact.relay_count == 0)
		on_found(op);
	else
		operation_lookup(op, OPERATION_ALL_SET, false, on_found);
}

static int find_contact(struct outgoing *o, const char *to)
{
	struct operation *op = &o->op;
	const int code = gate_find_contact(op, to, op->flags);

	o->message = (struct route_message){
		.from = &op->self, .to = &op->contact, .flags = BR_HIDDEN | BR_NOW};
	o->route = route_first(&o->message);
	gate_admit_stun(op, false);
	return code;
}

// Calls find_contact, unless `to` is a name that has to be looked up first.
static int find_callee(struct outgoing *o, const char *to, unsigned flags)
{
	o->op.flags = flags;
	if (!names_is_meant(&o->op, to))
		return find_contact(o, to);
	const int code = naming_prepare(&o->op, &o->naming, to);
	o->seeks_name = o->naming.contact[0] == 0;
	return code != BR_OK || o->seeks_name ? code : find_contact(o, o->naming.contact);
}

static void end_naming(struct outgoing *o)
{
	int code = o->op.stopped ? BR_STOPPED : o->op.code;

	o->seeks_name = false;
	if (code == BR_OK)
		code = find_contact(o, o->naming.contact);
	if (code == BR_OK)
		operation_restart(&o->op);
	else
		operation_finish(&o->op, code);
}

static void start(struct operation *op)
{
	struct outgoing *o = (struct outgoing *)op;

	if (o->seeks_name)
		naming_begin(op, &o->naming);
	else if (op->lan)
		nearby_find(op, LAN_CALLS, NEARBY_BRIEF_MS, on_sought);
	else
		operation_lookup(op, OPERATION_ALL_SET, false, on_found);
}

static void resume(struct operation *op)
{
	struct outgoing *o = (struct outgoing *)op;

	nearby_close(op);
	if (o->seeks_name) {
		end_naming(o);
	} else if (op->code != ROUTE_UNUSABLE) {
		operation_finish(op, op->code);
	} else if (op->stopped || !o->route.has_other) {
		operation_finish(op, BR_UNREACHABLE);
	} else {
		o->route = route_next(&o->message, o->route, ROUTE_UNUSABLE);
		operation_warn(op, REASON(TRYING_OTHER_RELAYS));
		start(op);
	}
}

int br_call(struct br *br, const char *to, const struct br_sound *sound, unsigned flags, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct outgoing),
		.start = start,
		.resume = resume,
		.answer = on_answer};
	struct outgoing *o = operation_create(br, &kind, id);

	if (o == NULL)
		return BR_ERROR;
	struct operation *op = &o->op;
	const int code = (flags & ~(unsigned)(BR_HIDDEN | BR_COVER)) != 0
				 ? operation_fail(op, BR_INVALID, REASON(BAD_CALL_FLAGS))
				 : find_callee(o, to, flags != 0 ? flags | BR_HIDDEN : 0);
	operation_set_sound(op, sound);
	return operation_submit(op, code, id);
}
