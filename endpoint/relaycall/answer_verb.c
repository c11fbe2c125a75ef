// SPDX-License-Identifier: BSD-3-Clause
// relaycall answer: is reachable for calls, one at a time, until it is told to stop. Between calls
// it shows letters, if no `listen` runs.
#include "endpoint/phone/ringing.h"
#include "endpoint/relaycall/call_words.h"
#include "endpoint/relaycall/calling.h"
#include "endpoint/relaycall/conversation.h"
#include "endpoint/relaycall/crossing.h"
#include "endpoint/relaycall/mail_watch.h"
#include "endpoint/relaycall/presence.h"
#include "endpoint/relaycall/question.h"
#include "endpoint/relaycall/refusal.h"
#include "endpoint/relaycall/ringer.h"
#include "endpoint/relaycall/session.h"
#include "endpoint/relaycall/way_words.h"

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
	struct calling calling;
	struct call_view view;
	struct conversation conversation;
	struct questions questions;
	struct mail_watch letters;
	struct ringer ringer;
	uv_timer_t look;           // at a call that rings or is held
	uint64_t ringing, talking; // calls; 0: none
	struct caller caller;
	uint64_t held; // a call that crossing.h has not decided yet; 0: none
	struct caller held_caller;
	int shown;         // to `call`, that we run; -1: not
	unsigned answered; // calls so far
	bool registered[PHONE_CORES_MAX];
	char seen_as[PHONE_CORES_MAX][64];
	struct way_words_silence silence[PHONE_CORES_MAX];
};

// ---- a call ----

static void stop_ringing(struct answering *a)
{
	ringer_stop(&a->ringer);
	questions_forget(&a->questions, a->ringing);
}

static void close_call(struct answering *a, struct call_end end)
{
	bool talked = a->talking != 0;

	stop_ringing(a);
	a->ringing = a->talking = 0;
	a->conversation.record.relay_by = way_words_name(phone_driver_way(a->calling.driver));
	conversation_end(&a->conversation, end.word, end.text);
	if (!talked)
		call_view_line(&a->view, "%s: %s", a->conversation.record.name, end.text);
	mail_watch_pause(&a->letters, false);
}

static void over_with(struct answering *a, struct call_end end)
{
	const bool talked = a->talking != 0;

	close_call(a, end);
	if (talked && a->calling.options->once)
		calling_finish(&a->calling, conversation_code(&a->conversation, end.code));
}

static void hang_up(struct answering *a)
{
	uint64_t call = a->talking != 0 ? a->talking : a->ringing;

	if (call == 0)
		return;
	phone_hangup(a->calling.phone, call, phone_driver_now());
	over_with(a, a->talking != 0
			     ? (struct call_end){"by_self", "hung up", RELAYCALL_OK}
			     : (struct call_end){"declined_here", "declined", RELAYCALL_OK});
}

static void over(void *context)
{
	hang_up(context);
}

static void take(struct answering *a)
{
	uint64_t call = a->ringing;

	stop_ringing(a);
	if (!conversation_open(&a->conversation, a->answered + 1)) {
		hang_up(a);
		return;
	}
	a->answered++;
	a->ringing = 0;
	a->talking = call;
	if (phone_answer(a->calling.phone, call, phone_driver_now()) != 0)
		over_with(a,
			(struct call_end){"cancelled", "the caller has given up", RELAYCALL_PEER});
}

static void on_answer(void *context, uint64_t call, bool yes)
{
	struct answering *a = context;

	if (call != a->ringing)
		return;
	if (yes)
		take(a);
	else
		hang_up(a);
}

// ---- a call comes in ----

static void turn_away(struct answering *a, uint64_t call, const struct caller *caller)
{
	char name[CALLING_NAME_SIZE];

	calling_name(&a->calling, caller->identity_key, name);
	phone_busy(a->calling.phone, call, phone_driver_now());
	call_view_event(
		&a->view, "busy", NULL, a->view.json ? json_pack("{s:s}", "name", name) : NULL);
	call_view_line(&a->view, "%s has called meanwhile and was told that you are busy", name);
}

// Lets the held call ring. wanted: the user is calling its caller.
static void ring(struct answering *a, bool wanted)
{
	char name[CALLING_NAME_SIZE], text[QUESTION_SIZE], print[ENDPOINT_CONTACT_FINGERPRINT_SIZE];
	const uint8_t *key = a->caller.identity_key;

	a->ringing = a->held;
	a->caller = a->held_caller;
	a->held = 0;
	mail_watch_pause(&a->letters, true);
	calling_name(&a->calling, key, name);
	conversation_record(&a->conversation, true, key, name, a->caller.known);
	a->conversation.record.ringing_ms = a->conversation.record.start_ms;
	if (a->caller.known)
		snprintf(text, sizeof(text), "%s calls.", name);
	else
		snprintf(text, sizeof(text), "Somebody calls who is none of your contacts (%s).",
			endpoint_contact_fingerprint(key, print));
	wanted = wanted || a->calling.options->automatic;
	// The question goes first, because a program may answer as soon as it has the event.
	const bool asked = !wanted && questions_ask(&a->questions, a->ringing, text);
	call_view_event(&a->view, "incoming", &a->conversation.record,
		a->view.json ? json_pack("{s:b}", "known", a->caller.known) : NULL);
	if (wanted) {
		call_view_line(&a->view, "%s", text);
		take(a);
	} else if (asked) {
		ringer_start(&a->ringer);
	} else {
		hang_up(a);
	}
}

static bool is_same_caller(const struct answering *a, const struct caller *caller)
{
	return memcmp(a->caller.identity_key, caller->identity_key, ENDPOINT_KEY_SIZE) == 0;
}

static enum crossing_verdict judge(const struct answering *a, struct caller *caller)
{
	const char *identity = a->calling.options->identity;
	const uint8_t *key = caller->identity_key;
	// In this order: a call shows the second before it hides the first.
	const bool calls = presence_seen(identity, presence_with(PRESENCE_CALLS, key));
	const bool hears = presence_seen(identity, presence_with(PRESENCE_HEARS, key)) ||
			   (is_same_caller(a, caller) && conversation_hears(&a->conversation));

	return crossing_judge(&caller->crossing, a->calling.identity_key, key, calls, hears,
		phone_driver_now().monotonic_ms);
}

static void decide_held(struct answering *a)
{
	const uint64_t current = a->talking != 0 ? a->talking : a->ringing;
	const enum crossing_verdict verdict = current != 0 && !is_same_caller(a, &a->held_caller)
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
		close_call(
			a, (struct call_end){"replaced", "the contact calls anew", RELAYCALL_PEER});
	}
	ring(a, verdict == CROSSING_ANSWER);
}

// The user may call the caller instead of answering the question.
static void on_look(uv_timer_t *timer)
{
	struct answering *a = timer->data;

	if (a->calling.ending || (a->held == 0 && a->ringing == 0))
		uv_timer_stop(timer);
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
	uv_timer_start(&a->look, on_look, CROSSING_LOOK_MS, CROSSING_LOOK_MS);
	decide_held(a);
}

// A first message may be an old one that somebody has kept; what comes in the session cannot.
static void proven(struct answering *a)
{
	if (a->caller.noted)
		return;
	a->caller.noted = true;
	calling_note_place(&a->calling, a->caller.identity_key, &a->caller.peer);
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
	char seen[64], key[64];

	if (number >= PHONE_CORES_MAX)
		return;
	a->registered[number] = true;
	a->silence[number].told = false;
	session_transport_text(&inner->registered.observed, seen, sizeof(seen));
	if (strcmp(seen, a->seen_as[number]) == 0)
		return;
	memcpy(a->seen_as[number], seen, sizeof(seen));
	sodium_bin2base64(key, sizeof(key), inner->registered.relay_key, ENDPOINT_KEY_SIZE,
		sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	call_view_event(&a->view, "registered", NULL,
		a->view.json ? json_pack("{s:s,s:s,s:s,s:I,s:s}", "relay", relay_text(a, number),
				       "by", way_words_name(phone_driver_way(a->calling.driver)),
				       "seen_as", seen, "lifetime",
				       (json_int_t)inner->registered.lifetime, "relay_key", key)
			     : NULL);
	call_view_line(&a->view, "registered at %s, seen as %s, for %u s at a time",
		relay_text(a, number), seen, inner->registered.lifetime);
}

static void silent(struct answering *a, size_t number)
{
	char way[WAY_WORDS_SIZE];

	way_words_trouble(phone_driver_way(a->calling.driver), way);
	if (number >= PHONE_CORES_MAX || !way_words_is_news(&a->silence[number], way))
		return;
	a->seen_as[number][0] = 0; // so that people are told when the relay is back
	call_view_clear(&a->view);
	relaycall_fail(0, "no answer from relay %s%s; trying on", relay_text(a, number), way);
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
	call_view_clear(&a->view);
	// The next epoch's address can wait where one is held already, and one relay of two is
	// enough.
	bool hopeless = refusal_tell(relay, inner) && !refusal_may_pass(inner);
	for (unsigned i = 0; i < PHONE_CORES_MAX; i++)
		any = any || a->registered[i];
	if (hopeless && !any && a->calling.relay_count == 1)
		calling_finish(&a->calling, RELAYCALL_UNREACHABLE);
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
		call_view_event(&a->view, "answered", &a->conversation.record, NULL);
		call_view_line(&a->view, "talking with %s; Ctrl-C hangs up and ends",
			a->conversation.record.name);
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
	default: // lines and files are for `listen`, another device of the same address
		break;
	}
}

static void on_way(struct calling *calling, const struct relay_way_news *news)
{
	struct answering *a = calling->context;
	call_view_clear(&a->view);
	way_words_tell(news);
}

static void on_interrupted(struct calling *calling)
{
	struct answering *a = calling->context;

	hang_up(a);
	calling_finish(calling, conversation_code(&a->conversation, RELAYCALL_OK));
}

static void on_ended(struct calling *calling)
{
	struct answering *a = calling->context;

	questions_end(&a->questions);
	ringer_end(&a->ringer);
	uv_close((uv_handle_t *)&a->look, NULL);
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
	bool made;

	if (relaycall_identity(a->calling.options, &identity, &made) != RELAYCALL_OK)
		return;
	(void)mail_watch_begin(&a->letters, &a->calling.loop, a->calling.options, &identity, false,
		letter_came, a);
	identity_wipe(&identity);
}

static int run(struct answering *a, const struct relaycall_options *options)
{
	a->calling.context = a;
	a->calling.event = on_event;
	a->calling.way = on_way;
	a->calling.interrupted = on_interrupted;
	a->calling.ended = on_ended;
	int code = calling_begin(&a->calling, true);
	if (code != RELAYCALL_OK)
		return code;
	call_view_begin(&a->view, options);
	conversation_begin(
		&a->conversation, options, &a->calling.loop, a->calling.phone, &a->view, over, a);
	a->shown = presence_show(options->identity, PRESENCE_ANSWERS);
	ringer_begin(&a->ringer, &a->calling.loop, options);
	uv_timer_init(&a->calling.loop, &a->look);
	a->look.data = a;
	if (!options->automatic)
		questions_begin(&a->questions, &a->calling.loop, on_answer, a);
	begin_letters(a);
	if (conversation_check(&a->conversation))
		phone_listen(a->calling.phone, phone_driver_now());
	else
		calling_finish(&a->calling, RELAYCALL_FAILED);
	return calling_run(&a->calling);
}

int relaycall_answer(const struct relaycall_options *options)
{
	static struct answering a = {.shown = -1};

	if (sodium_init() < 0)
		return relaycall_fail(RELAYCALL_FAILED, "there is no randomness");
	if (!options->automatic && !options->ask && !isatty(STDIN_FILENO))
		return relaycall_fail(RELAYCALL_USAGE,
			"there is no terminal to ask at: --auto answers every call, --ask reads y "
			"or n from the input");
	int code = call_record_begin(options->stats);
	if (code == RELAYCALL_OK)
		code = calling_prepare(&a.calling, options);
	if (code != RELAYCALL_OK)
		return code;
	code = run(&a, options);
	presence_hide(&a.shown);
	contacts_free(&a.calling.contacts);
	return code;
}
