// SPDX-License-Identifier: BSD-3-Clause
// relaycall call: calls a contact and talks until one of both hangs up.
#include "endpoint/phone/hiding.h"
#include "endpoint/phone/ringing.h"
#include "endpoint/relaycall/call_words.h"
#include "endpoint/relaycall/calling.h"
#include "endpoint/relaycall/conversation.h"
#include "endpoint/relaycall/crossing.h"
#include "endpoint/relaycall/hiding_words.h"
#include "endpoint/relaycall/presence.h"
#include "endpoint/relaycall/question.h"
#include "endpoint/relaycall/refusal.h"
#include "endpoint/relaycall/way_words.h"

#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct outgoing {
	struct calling calling;
	struct call_view view;
	struct conversation conversation;
	struct phone_contact contact;
	struct endpoint_contact card;
	char name[CALLING_NAME_SIZE];
	uint64_t call;
	unsigned silent;            // a bit for each relay of the contact that does not answer us
	struct questions questions; // --cover: whether to call
	unsigned calls;
	bool hasty; // --hidden: as struct hiding_way says

	// While nobody has answered (crossing.h).
	uv_timer_t look;
	int shown;       // to `answer`, that we call; -1: not
	uint64_t theirs; // the contact's call to us, which rings here; 0: none
	struct crossing crossing;
};

static void ask(struct outgoing *o);

static void stop_waiting(struct outgoing *o)
{
	uv_timer_stop(&o->look);
	presence_hide(&o->shown);
	if (o->theirs != 0)
		phone_busy(o->calling.phone, o->theirs, phone_driver_now());
	o->theirs = 0;
}

static void finish(struct outgoing *o, struct call_end end)
{
	bool answered = o->conversation.record.answered_ms != 0;

	o->call = 0;
	stop_waiting(o);
	o->conversation.record.relay_by = way_words_name(phone_driver_way(o->calling.driver));
	conversation_end(&o->conversation, end.word, end.text);
	if (!answered && end.code != RELAYCALL_INTERRUPTED)
		relaycall_fail(0, "%s", end.text);
	if (o->calling.options->cover) // which goes on
		ask(o);
	else
		calling_finish(&o->calling, conversation_code(&o->conversation, end.code));
}

static void hang_up(struct outgoing *o)
{
	bool answered = o->conversation.record.answered_ms != 0;

	phone_hangup(o->calling.phone, o->call, phone_driver_now());
	finish(o, answered ? (struct call_end){"by_self", "hung up", RELAYCALL_OK}
			   : (struct call_end){"interrupted", "", RELAYCALL_INTERRUPTED});
}

static void over(void *context)
{
	hang_up(context);
}

// ---- the contact calls us, too ----

static const struct call_end crossed = {
	"crossed", "you talk with the contact already, in your other relaycall", RELAYCALL_OK};

static bool talks_elsewhere(const struct outgoing *o)
{
	return o->shown >= 0 && presence_seen(o->calling.options->identity,
					presence_with(PRESENCE_HEARS, o->card.identity_key));
}

// Goes on with the contact's call in the place of ours.
static void take_theirs(struct outgoing *o)
{
	phone_hangup(o->calling.phone, o->call, phone_driver_now());
	o->call = o->theirs;
	o->theirs = 0;
	if (phone_answer(o->calling.phone, o->call, phone_driver_now()) != 0)
		finish(o, call_words_end(PHONE_END_CANCELLED));
}

static void on_look(uv_timer_t *timer)
{
	struct outgoing *o = timer->data;
	const enum crossing_verdict verdict =
		crossing_judge(&o->crossing, o->calling.identity_key, o->card.identity_key,
			o->theirs != 0, talks_elsewhere(o), phone_driver_now().monotonic_ms);

	if (o->calling.ending)
		return;
	if (verdict == CROSSING_ANSWER) {
		take_theirs(o);
	} else if (verdict == CROSSING_BUSY) {
		phone_hangup(o->calling.phone, o->call, phone_driver_now());
		finish(o, crossed);
	}
}

// A hidden call takes no part: answering the contact's call would tell where we are.
static void begin_waiting(struct outgoing *o)
{
	if (o->calling.options->hidden ||
		memcmp(o->calling.identity_key, o->card.identity_key, ENDPOINT_KEY_SIZE) == 0)
		return;
	// Of two programs that take one call, the caller may hear the one that has lost it.
	if (!presence_seen(o->calling.options->identity, PRESENCE_ANSWERS))
		phone_take_crossing(o->calling.phone);
	o->shown = presence_show(
		o->calling.options->identity, presence_with(PRESENCE_CALLS, o->card.identity_key));
	uv_timer_start(&o->look, on_look, CROSSING_LOOK_MS, CROSSING_LOOK_MS);
}

static void incoming(struct outgoing *o, const struct phone_event *event)
{
	if (o->theirs != 0 || !uv_is_active((uv_handle_t *)&o->look) ||
		memcmp(event->incoming.identity_key, o->card.identity_key, ENDPOINT_KEY_SIZE) !=
			0) {
		phone_busy(o->calling.phone, event->call, phone_driver_now());
		return;
	}
	o->theirs = event->call;
	on_look(&o->look);
}

// ---- hooks ----

// Which of the contact's relays that is; -1: it is our own, which passes calls on.
static int relay_of_contact(const struct outgoing *o, const struct phone_relay *relay)
{
	const struct endpoint_transport *at = &relay->addresses[0];

	for (size_t i = 0; i < o->contact.relay_count; i++) {
		const struct endpoint_transport *its = &o->contact.relays[i].addresses[0];
		if (its->family == at->family && its->port == at->port &&
			memcmp(its->address, at->address, sizeof(at->address)) == 0)
			return (int)i;
	}
	return -1;
}

static const char *relay_text(const struct outgoing *o, int number, char *text, size_t size)
{
	size_t known = (size_t)number < o->card.relay_count ? (size_t)number : 0;
	return endpoint_contact_address_format(&o->card.relays[known].addresses[0], text, size);
}

// If it is our own relay that does not register us, or not answer, the phone goes to the contact's.
static void trouble(struct outgoing *o, const struct phone_event *event)
{
	char text[ENDPOINT_CONTACT_NAME_MAX + 8], way[WAY_WORDS_SIZE];
	int number = relay_of_contact(o, event->relay.is);

	if (number < 0)
		return;
	relay_text(o, number, text, sizeof(text));
	call_view_clear(&o->view);
	const struct endpoint_event *inner = event->relay.inner;
	if (inner->type == ENDPOINT_REFUSED) {
		bool lasts = refusal_tell(text, inner) &&
			     (inner->refused.reason == ENDPOINT_REFUSED_EPOCH ||
				     !refusal_may_pass(inner));
		// `call` does not wait for a clock to be set. A second relay may take us.
		if (lasts && o->call != 0 && o->contact.relay_count == 1 &&
			o->conversation.record.answered_ms == 0) {
			phone_hangup(o->calling.phone, o->call, phone_driver_now());
			finish(o, call_words_end(PHONE_END_RELAY));
		}
		return;
	}
	o->silent |= 1u << number;
	relaycall_fail(0, "no answer from relay %s%s; trying on", text,
		way_words_trouble(phone_driver_way(o->calling.driver), way));
}

static bool relay_answers(const struct outgoing *o)
{
	struct endpoint_usage usage = {0};

	for (size_t i = 0; i < PHONE_CORES_MAX && !usage.connected; i++)
		if (phone_core(o->calling.phone, i) != NULL)
			endpoint_usage(phone_core(o->calling.phone, i), &usage);
	return usage.connected && o->silent != (1u << o->contact.relay_count) - 1;
}

static void ended(struct outgoing *o, enum phone_end why)
{
	struct call_end end = call_words_end(why);
	char way[WAY_WORDS_SIZE], text[WAY_WORDS_SIZE + 40];

	if (why == PHONE_END_BUSY && talks_elsewhere(o)) {
		end = crossed;
	} else if (why == PHONE_END_UNREACHABLE && o->theirs != 0) {
		take_theirs(o);
		return;
	} else if (why == PHONE_END_UNREACHABLE && !relay_answers(o)) {
		way_words_trouble(phone_driver_way(o->calling.driver), way);
		snprintf(text, sizeof(text), "no relay of the contact answers%s",
			way[0] != 0 ? way : ": does UDP get there and back?");
		end = (struct call_end){"relay_silent", text, RELAYCALL_UNREACHABLE};
	}
	finish(o, end);
}

static void on_event(struct calling *calling, const struct phone_event *event)
{
	struct outgoing *o = calling->context;
	struct conversation *c = &o->conversation;

	if (event->type == PHONE_TROUBLE)
		trouble(o, event);
	else if (event->type == PHONE_INCOMING)
		incoming(o, event);
	else if (event->type == PHONE_ENDED && event->call == o->theirs)
		o->theirs = 0;
	if (o->call == 0 || event->call != o->call)
		return;
	switch (event->type) {
	case PHONE_RINGING:
		c->record.ringing_ms = phone_driver_now().monotonic_ms;
		call_view_event(&o->view, "ringing", &c->record, NULL);
		call_view_line(&o->view, "it rings");
		break;
	case PHONE_ANSWERED:
		conversation_start(c, o->call);
		stop_waiting(o);
		call_view_event(&o->view, "answered", &c->record, NULL);
		call_view_line(&o->view, "answered; Ctrl-C hangs up");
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

static void on_way(struct calling *calling, const struct relay_way_news *news)
{
	struct outgoing *o = calling->context;
	call_view_clear(&o->view);
	way_words_tell(news);
}

static void on_interrupted(struct calling *calling)
{
	struct outgoing *o = calling->context;

	if (o->call != 0 || !o->calling.options->cover)
		hang_up(o);
	else
		calling_finish(calling, conversation_code(&o->conversation, RELAYCALL_OK));
}

static void on_ended(struct calling *calling)
{
	struct outgoing *o = calling->context;
	conversation_close(&o->conversation);
	questions_end(&o->questions);
	uv_close((uv_handle_t *)&o->look, NULL);
}

// ---- the beginning ----

static int find_contact(struct outgoing *o, const char *word)
{
	char error[CONTACTS_ERROR_SIZE];
	const char *name = NULL;

	int result = contacts_meant(&o->calling.contacts, word, &o->card, &name, error);
	if (result != 0)
		return relaycall_fail(
			result == -EKEYREJECTED ? RELAYCALL_FAILED : RELAYCALL_USAGE, "%s", error);
	if (name != NULL)
		snprintf(o->name, sizeof(o->name), "%s", name);
	else
		calling_name(&o->calling, o->card.identity_key, o->name);
	if (name == NULL)
		relaycall_tell_own(o->calling.options, &o->card);
	return RELAYCALL_OK;
}

static void record(struct outgoing *o)
{
	const struct contacts_entry *entry =
		contacts_find_identity(&o->calling.contacts, o->card.identity_key);

	conversation_record(&o->conversation, false, o->card.identity_key, o->name, entry != NULL);
}

static int dial(struct outgoing *o)
{
	struct conversation *c = &o->conversation;
	int result = phone_call(o->calling.phone, &o->contact, &o->call, phone_driver_now());
	if (result != 0)
		return relaycall_fail(RELAYCALL_FAILED, "cannot call: %s", strerror(-result));
	begin_waiting(o);
	call_view_event(&o->view, "calling", &c->record, NULL);
	call_view_line(&o->view, "calling %s", o->name);
	return RELAYCALL_OK;
}

// ---- --cover ----

// Cells pass all the time; only the user knows when one of them has a call inside.
static void ask(struct outgoing *o)
{
	char text[CALLING_NAME_SIZE + 64];

	snprintf(text, sizeof(text), "The way to %s is covered.", o->name);
	if (!questions_ask(&o->questions, ++o->calls, text))
		calling_finish(&o->calling,
			o->calls > 1 ? conversation_code(&o->conversation, RELAYCALL_OK)
				     : relaycall_fail(RELAYCALL_USAGE,
					       "--cover always waits for your word to call, and "
					       "there is no terminal to ask on"));
}

static void on_answer(void *context, uint64_t number, bool yes)
{
	struct outgoing *o = context;

	(void)number;
	if (o->calling.ending)
		return;
	if (yes && conversation_open(&o->conversation, o->calls)) {
		record(o);
		if (dial(o) == RELAYCALL_OK)
			return;
	}
	ask(o);
}

// ---- --hidden ----

static void on_hidden(void *context, enum hidden_event event)
{
	struct outgoing *o = context;
	const struct hidden *hidden = phone_driver_hidden(o->calling.driver);
	char text[HIDING_TEXT_SIZE];
	int code = RELAYCALL_OK;

	if (o->calling.ending)
		return;
	if (event != HIDDEN_EVENT_FAILED) {
		const char *path = hiding_path(hidden, text);
		if (o->calling.options->verbose)
			call_view_line(&o->view, "hidden by way of %s", path);
		call_view_event(&o->view, "hidden", &o->conversation.record, hiding_json(hidden));
		if (event == HIDDEN_EVENT_READY && o->calling.options->cover)
			ask(o);
		else if (event == HIDDEN_EVENT_READY)
			code = dial(o);
	} else if (o->call == 0) {
		code = hiding_failed(hidden);
	}
	if (code != RELAYCALL_OK)
		calling_finish(&o->calling, code);
}

// The phone calls once there is a way.
static int hide(struct outgoing *o)
{
	const struct phone_relay *own = &o->calling.own, *to = &o->contact.relays[0];
	struct hidden_config config;

	int code = hiding_config(&config, own->addresses, own->address_count,
		own->has_key ? own->key : NULL, to->addresses, to->address_count, to->key);
	if (code != RELAYCALL_OK)
		return code;
	config.voice = true;
	config.hasty = o->hasty;
	config.cover = o->calling.options->cover;
	int result = phone_driver_hide(o->calling.driver, &config, on_hidden, o);
	return result == 0 ? RELAYCALL_OK
			   : relaycall_fail(RELAYCALL_FAILED, "cannot hide: %s", strerror(-result));
}

static int run(struct outgoing *o, const struct relaycall_options *options)
{
	o->calling.context = o;
	o->calling.event = on_event;
	o->calling.way = on_way;
	o->calling.interrupted = on_interrupted;
	o->calling.ended = on_ended;
	int code = calling_begin(&o->calling, false);
	if (code != RELAYCALL_OK)
		return code;
	uv_timer_init(&o->calling.loop, &o->look);
	o->look.data = o;
	o->shown = -1;
	call_view_begin(&o->view, options);
	conversation_begin(
		&o->conversation, options, &o->calling.loop, o->calling.phone, &o->view, over, o);
	if (options->cover) {
		o->questions.asks = "Call now?";
		questions_begin(&o->questions, &o->calling.loop, on_answer, o);
	}
	if (options->cover ? conversation_check(&o->conversation)
			   : conversation_open(&o->conversation, 1)) {
		record(o);
		code = options->hidden ? hide(o) : dial(o);
	} else {
		code = RELAYCALL_FAILED;
	}
	if (code != RELAYCALL_OK)
		calling_finish(&o->calling, code);
	return calling_run(&o->calling);
}

// Calls by way of one relay of ours to one of the contact's. Nothing of an earlier try stays.
static int try_way(void *context, struct hiding_way way)
{
	struct outgoing o = *(const struct outgoing *)context;
	struct endpoint_contact card = o.card;

	card.relays[0] = card.relays[way.its];
	card.relay_count = 1;
	hiding_unname(&card.relays[0]);
	o.calling.first_own = way.own;
	o.hasty = way.hasty;
	int code = calling_resolve(&card, &o.contact);
	if (code == RELAYCALL_OK)
		code = calling_prepare(&o.calling, o.calling.options);
	if (code != RELAYCALL_OK)
		return code;
	code = run(&o, o.calling.options);
	contacts_free(&o.calling.contacts);
	return code;
}

int relaycall_call(const struct relaycall_options *options)
{
	static struct outgoing o;

	if (sodium_init() < 0)
		return relaycall_fail(RELAYCALL_FAILED, "there is no randomness");
	int code = calling_prepare(&o.calling, options);
	if (code != RELAYCALL_OK)
		return code;
	code = find_contact(&o, options->operand[0]);
	struct relaycall_options mine = *options;
	const struct contacts_entry *entry =
		contacts_find_identity(&o.calling.contacts, o.card.identity_key);
	mine.hidden |= entry != NULL && entry->hidden;
	mine.cover |= entry != NULL && entry->covered;
	options = o.calling.options = &mine;
	if (code == RELAYCALL_OK && !mine.hidden)
		code = calling_resolve(&o.card, &o.contact);
	if (code == RELAYCALL_OK)
		code = call_record_begin(options->stats);
	if (code == RELAYCALL_OK)
		code = mine.hidden ? hiding_try_ways(options, &o.card, try_way, &o)
				   : run(&o, options);
	contacts_free(&o.calling.contacts);
	return code;
}
