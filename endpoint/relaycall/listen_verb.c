// SPDX-License-Identifier: BSD-3-Clause
// relaycall listen: is reachable, shows lines and keeps files that others send, until it is told to
// stop.
#include "endpoint/relaycall/direct_inbox.h"
#include "endpoint/relaycall/incoming.h"
#include "endpoint/relaycall/mail_watch.h"
#include "endpoint/relaycall/question.h"
#include "endpoint/relaycall/receipts.h"
#include "endpoint/relaycall/ringer.h"
#include "endpoint/relaycall/shown.h"
#include "endpoint/relaycall/way_words.h"

#include <jansson.h>
#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { INCOMING_MAX = 16, LINGER_MS = 2000, RECEIPT_MS = 6000 };

struct listening {
	struct session session;
	struct incoming incoming[INCOMING_MAX];
	struct { // asked about, not answered
		uint64_t call;
		struct endpoint_peer from;
		struct endpoint_offer offer;
	} asked[QUESTIONS_MAX];
	struct questions questions;
	struct receipts receipts;
	struct mail_watch letters;
	struct direct_inbox direct;
	char seen_as[64];
	uint64_t stop_at; // --once: when the last repetitions have been answered
};

static struct incoming *incoming_of(struct listening *l, uint64_t call)
{
	for (unsigned i = 0; i < INCOMING_MAX; i++)
		if (l->incoming[i].call == call)
			return &l->incoming[i];
	return NULL;
}

// Receipts leave once our relay has told which others there are, which takes some round trips.
static uint64_t stop_time(const struct listening *l)
{
	const uint64_t answered = l->receipts.left_ms + LINGER_MS;

	if (l->stop_at == ENDPOINT_NEVER)
		return ENDPOINT_NEVER;
	if (l->receipts.owed_count > 0)
		return l->stop_at + RECEIPT_MS;
	return answered > l->stop_at ? answered : l->stop_at;
}

static void tick_all(struct listening *l)
{
	uint64_t next = stop_time(l);

	if (session_now().monotonic_ms >= next) {
		session_finish(&l->session, RELAYCALL_OK);
		return;
	}
	for (unsigned i = 0; i < INCOMING_MAX; i++) {
		if (l->incoming[i].call == 0)
			continue;
		uint64_t at = incoming_tick(&l->incoming[i]);
		next = at < next ? at : next;
	}
	session_wake(&l->session, next);
}

// ---- calls ----

static void accept_call(struct listening *l, uint64_t call, const struct endpoint_peer *from,
	const struct endpoint_offer *offer)
{
	const uint8_t answer[] = {1}; // version
	struct incoming *in = incoming_of(l, 0);

	if (in == NULL || !incoming_begin(in, &l->session, call, from, offer)) {
		endpoint_decline(l->session.core, call, session_now());
		return;
	}
	if (endpoint_accept(l->session.core, call, answer, sizeof(answer), session_now()) != 0)
		incoming_end(in);
}

static void on_answer(void *context, uint64_t call, bool yes)
{
	struct listening *l = context;

	for (unsigned i = 0; i < QUESTIONS_MAX; i++) {
		if (l->asked[i].call != call)
			continue;
		l->asked[i].call = 0;
		if (yes)
			accept_call(l, call, &l->asked[i].from, &l->asked[i].offer);
		else
			endpoint_decline(l->session.core, call, session_now());
		return;
	}
}

static bool ask(struct listening *l, uint64_t call, const struct endpoint_peer *from,
	const struct endpoint_offer *offer)
{
	const struct shown_from shown = {.delivery_key = from->delivery_key};
	char text[QUESTION_SIZE], name[SHOWN_NAME_SIZE];
	unsigned i = 0;

	while (i < QUESTIONS_MAX && l->asked[i].call != 0)
		i++;
	if (i == QUESTIONS_MAX)
		return false;
	if (offer->kind == ENDPOINT_OFFER_TEXT)
		snprintf(text, sizeof(text), "%s has a text of %llu bytes.",
			shown_name(l->session.options, &shown, name),
			(unsigned long long)offer->size);
	else
		snprintf(text, sizeof(text), "%s has a file \"%s\" of %llu bytes.",
			shown_name(l->session.options, &shown, name), offer->name,
			(unsigned long long)offer->size);
	l->asked[i].call = call;
	l->asked[i].from = *from;
	l->asked[i].offer = *offer;
	if (questions_ask(&l->questions, call, text)) {
		ringer_bell(l->session.options);
		return true;
	}
	l->asked[i].call = 0;
	return false;
}

static void invited(struct listening *l, const struct endpoint_event *event)
{
	const struct relaycall_options *options = l->session.options;
	struct endpoint_offer offer;

	if (endpoint_offer_is_voice(event->data, event->size))
		return; // for `answer`, another device of the same address
	if (direct_inbox_takes(&l->direct, event->data, event->size))
		return;
	bool wanted = endpoint_offer_parse(event->data, event->size, &offer);
	// A file that cannot be taken needs no question; incoming_begin says why.
	if (wanted && options->ask && !incoming_takes(&l->session, &offer))
		accept_call(l, event->call, event->invite.caller, &offer);
	else if (wanted && options->ask)
		wanted = ask(l, event->call, event->invite.caller, &offer);
	else if (wanted)
		accept_call(l, event->call, event->invite.caller, &offer);
	if (!wanted)
		endpoint_decline(l->session.core, event->call, session_now());
}

static void received(struct listening *l, const struct endpoint_event *event)
{
	struct incoming *in = incoming_of(l, event->call);

	if (in == NULL)
		return;
	if (incoming_receive(in, event->data, event->size) && l->session.options->once &&
		l->stop_at == ENDPOINT_NEVER)
		l->stop_at = session_now().monotonic_ms + LINGER_MS;
	tick_all(l);
}

static void ended(struct listening *l, const struct endpoint_event *event)
{
	struct incoming *in = incoming_of(l, event->call);

	if (in != NULL) {
		bool told = in->told && !in->refused;
		in->told = in->told || event->ended.why == ENDPOINT_END_TAKEN;
		incoming_end(in);
		if (told && l->session.options->once)
			session_finish(&l->session, RELAYCALL_OK);
	}
	questions_forget(&l->questions, event->call);
	for (unsigned i = 0; i < QUESTIONS_MAX; i++)
		if (l->asked[i].call == event->call)
			l->asked[i].call = 0;
}

static void message(struct listening *l, const struct endpoint_event *event)
{
	char text[ENDPOINT_TEXT_MAX + 1];
	struct hidden_text hidden = {0};

	// What is not proven to come from somebody is not shown.
	if (!event->message.sealed)
		return;
	const bool by_box = hidden_text_parse(event->data, event->size, &hidden);
	int length = (int)hidden.size;
	if (!by_box)
		length = endpoint_read_text(event->data, event->size, text);
	else if (receipts_take(&l->receipts, &l->session, event->message.from, &hidden))
		memcpy(text, hidden.text, hidden.size);
	else
		return; // it was shown
	if (length < 0)
		return;
	const struct shown_from from = {.delivery_key = event->message.from->delivery_key};
	(void)shown_text(l->session.options, &from, text, (size_t)length);
	if (l->session.options->once && !by_box) {
		session_finish(&l->session, RELAYCALL_OK);
	} else if (l->session.options->once && l->stop_at == ENDPOINT_NEVER) {
		l->stop_at = session_now().monotonic_ms + LINGER_MS;
		tick_all(l);
	}
}

// ---- the registration ----

static void registered(struct listening *l, const struct endpoint_event *event)
{
	char seen[64], key[64];

	session_transport_text(&event->registered.observed, seen, sizeof(seen));
	bool moved = strcmp(l->seen_as, seen) != 0;
	if (!moved && (event->registered.renewed || !l->session.options->json))
		return;
	memcpy(l->seen_as, seen, sizeof(seen));
	if (l->session.options->json) {
		sodium_bin2base64(key, sizeof(key), event->registered.relay_key, ENDPOINT_KEY_SIZE,
			sodium_base64_VARIANT_URLSAFE_NO_PADDING);
		session_print_json(json_pack("{s:s,s:s,s:s,s:s,s:I,s:I,s:s}", "event", "registered",
			"relay", l->session.relay_text, "by",
			way_words_name(endpoint_driver_way(l->session.driver)), "seen_as", seen,
			"lifetime", (json_int_t)event->registered.lifetime, "epoch",
			(json_int_t)event->registered.epoch, "relay_key", key));
		return;
	}
	printf("registered at %s, seen as %s, for %u s at a time\n", l->session.relay_text, seen,
		event->registered.lifetime);
	fflush(stdout);
}

// ---- hooks ----

static void on_event(struct session *session, const struct endpoint_event *event)
{
	struct listening *l = session->context;

	if (session_trouble(session, event, true))
		return;
	switch (event->type) {
	case ENDPOINT_UNREACHABLE:
		l->seen_as[0] = 0; // so that people are told when the relay is back
		break;
	case ENDPOINT_REGISTERED:
		registered(l, event);
		break;
	case ENDPOINT_MESSAGE:
		message(l, event);
		break;
	case ENDPOINT_INVITE:
		invited(l, event);
		break;
	case ENDPOINT_DATA:
		received(l, event);
		break;
	case ENDPOINT_ENDED:
		ended(l, event);
		break;
	case ENDPOINT_CONNECTED:
		mail_watch_connected(&l->letters);
		break;
	case ENDPOINT_MAIL:
		mail_watch_notice(&l->letters);
		break;
	default:
		break;
	}
}

static void on_due(struct session *session)
{
	tick_all(session->context);
}

// To end is what listening is meant for.
static void on_interrupted(struct session *session)
{
	fputs("relaycall: leaving\n", stderr);
	session_finish(session, RELAYCALL_OK);
}

static bool on_leave(struct session *session)
{
	struct listening *l = session->context;
	return direct_inbox_leave(&l->direct);
}

static void on_ended(struct session *session)
{
	struct listening *l = session->context;
	questions_end(&l->questions);
	receipts_end(&l->receipts);
	mail_watch_end(&l->letters);
	direct_inbox_end(&l->direct);
}

static void letter_came(void *context)
{
	struct listening *l = context;

	if (l->session.options->once)
		session_finish(&l->session, RELAYCALL_OK);
}

// The sender has still to hear that the file was kept.
static void file_came(void *context)
{
	struct listening *l = context;

	if (!l->session.options->once || l->stop_at != ENDPOINT_NEVER)
		return;
	l->stop_at = session_now().monotonic_ms + LINGER_MS;
	tick_all(l);
}

int relaycall_listen(const struct relaycall_options *options)
{
	static struct listening l;
	struct identity identity;
	struct contacts contacts;
	bool made;

	int code = options->directory != NULL ? inbox_check(options->directory) : RELAYCALL_OK;
	if (code != RELAYCALL_OK)
		return code;
	// Callers are looked up in it: better said now than when somebody calls.
	code = relaycall_contacts_load(options, &contacts);
	if (code != RELAYCALL_OK)
		return code;
	contacts_free(&contacts);
	code = relaycall_identity(options, &identity, &made);
	if (code != RELAYCALL_OK)
		return code;
	// Of the command line, else the noted one.
	struct endpoint_contact_relay relay =
		options->relays[0].address_count > 0 ? options->relays[0] : identity.relays[0];
	if (options->relays[0].has_key) {
		relay.has_key = true;
		memcpy(relay.key, options->relays[0].key, ENDPOINT_KEY_SIZE);
	}
	if (relay.address_count == 0)
		code = relaycall_fail(RELAYCALL_USAGE,
			"no relay is known: relaycall id --relay ADDRESS[:PORT], once");
	l.session.context = &l;
	l.session.event = on_event;
	l.session.due = on_due;
	l.session.interrupted = on_interrupted;
	l.session.leave = on_leave;
	l.session.ended = on_ended;
	l.session.patient = true;
	l.stop_at = ENDPOINT_NEVER;
	if (code == RELAYCALL_OK)
		code = session_begin(&l.session, options, &identity, &relay);
	if (code == RELAYCALL_OK && !mail_watch_begin(&l.letters, &l.session.loop, options,
					    &identity, true, letter_came, &l))
		session_finish(&l.session, RELAYCALL_FAILED);
	if (code == RELAYCALL_OK && options->directory != NULL && !options->ask)
		direct_inbox_begin(&l.direct, &l.session, &identity, file_came, &l);
	identity_wipe(&identity);
	if (code != RELAYCALL_OK)
		return code;
	if (options->ask)
		questions_begin(&l.questions, &l.session.loop, on_answer, &l);
	endpoint_register(l.session.core, session_now());
	code = session_run(&l.session);
	for (unsigned i = 0; i < INCOMING_MAX; i++)
		incoming_end(&l.incoming[i]);
	return code;
}
