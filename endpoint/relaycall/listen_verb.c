// SPDX-License-Identifier: BSD-3-Clause
// relaycall listen: is reachable, shows lines and keeps files that others send, until it is told to
// stop.
#include "endpoint/relaycall/admission.h"
#include "endpoint/relaycall/direct_inbox.h"
#include "endpoint/relaycall/incoming.h"
#include "endpoint/relaycall/mail_watch.h"
#include "endpoint/relaycall/question.h"
#include "endpoint/relaycall/receipts.h"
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
	struct questions questions;
	struct receipts receipts;
	struct mail_watch letters;
	struct direct_inbox direct;
	struct handshake_identity self;
	char seen_as[ENDPOINT_CONTACT_RELAYS_MAX][64];
	uint64_t stop_at; // --once: when the last repetitions have been answered
	int code;         // --once: what has come of the one thing
};

// Finds what comes by a call at that relay. NULL and 0 find a free place.
static struct incoming *incoming_of(
	struct listening *l, const struct session_relay *relay, uint64_t call)
{
	for (unsigned i = 0; i < INCOMING_MAX; i++)
		if (l->incoming[i].relay == relay && l->incoming[i].call == call)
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
		session_finish(&l->session, l->code);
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

// With --once, ends the run in a moment. The sender has still to hear what became of its thing.
static void came(void *context, bool kept)
{
	struct listening *l = context;

	if (!l->session.options->once || l->stop_at != ENDPOINT_NEVER)
		return;
	l->code = kept ? RELAYCALL_OK : RELAYCALL_FAILED;
	l->stop_at = session_now().monotonic_ms + LINGER_MS;
	tick_all(l);
}

// The same at once, for what has no sender that waits.
static void came_unconfirmed(void *context, bool kept)
{
	struct listening *l = context;

	came(l, kept);
	if (l->session.options->once)
		session_finish(&l->session, l->code);
}

// ---- calls ----

static void tell_full(const struct listening *l, const struct endpoint_peer *from)
{
	const struct shown_from shown = {.delivery_key = from->delivery_key};
	char name[SHOWN_NAME_SIZE];

	relaycall_fail(0,
		"declined a text or file of %s, because %d transfers are running or waiting for an "
		"answer: ask for it again later",
		shown_name(l->session.options, &shown, name), INCOMING_MAX);
}

static void on_answer(void *context, uint64_t number, bool yes)
{
	struct listening *l = context;

	if (l->session.ending)
		return;
	incoming_answer(&l->incoming[number], yes);
	session_wake(&l->session, 0);
}

static void invited(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	const struct relaycall_options *options = l->session.options;
	struct endpoint_offer offer;

	if (endpoint_offer_is_voice(event->data, event->size))
		return; // for `answer`, another device of the same address
	if (direct_inbox_takes(&l->direct, event->data, event->size))
		return;
	const bool wanted = endpoint_offer_parse(event->data, event->size, &offer) &&
			    !direct_inbox_has_refused(&l->direct, event->invite.caller, &offer) &&
			    admission_of_invitation(options, event->invite.caller);
	struct incoming *in = incoming_of(l, NULL, 0);
	if (wanted && in == NULL)
		tell_full(l, event->invite.caller);
	if (!wanted || in == NULL) {
		endpoint_decline(relay->core, event->call, session_now());
		return;
	}
	*in = (struct incoming){.relay = relay,
		.questions = options->ask ? &l->questions : NULL,
		.number = (unsigned)(in - l->incoming)};
	incoming_begin(in, &l->self, event);
	session_wake(&l->session, 0); // the sender may never send anything
}

static void received(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	struct incoming *in = incoming_of(l, relay, event->call);

	if (in == NULL)
		return;
	if (incoming_receive(in, event->data, event->size))
		came(l, incoming_is_kept(in));
	tick_all(l);
}

static void ended(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	struct incoming *in = incoming_of(l, relay, event->call);

	if (in == NULL)
		return;
	const bool told = in->told;
	incoming_end(in);
	if (told && l->session.options->once)
		session_finish(&l->session, l->code);
}

static void message(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	char text[ENDPOINT_TEXT_MAX + 1];
	struct hidden_text hidden = {0};

	// What is not proven to come from somebody is not shown.
	if (!event->message.sealed)
		return;
	const bool by_box = hidden_text_parse(event->data, event->size, &hidden);
	const int length =
		by_box ? (int)hidden.size : endpoint_read_text(event->data, event->size, text);
	if (length < 0 || !admission_of_datagram(l->session.options, event->message.from))
		return;
	if (by_box && receipts_seen(&l->receipts, &hidden)) {
		receipts_confirm(&l->receipts, relay, event->message.from, &hidden);
		return;
	}
	if (by_box)
		memcpy(text, hidden.text, hidden.size);
	const struct shown_from from = {.delivery_key = event->message.from->delivery_key};
	const bool shown = shown_text(l->session.options, &from, text, (size_t)length);
	if (by_box && shown) {
		receipts_confirm(&l->receipts, relay, event->message.from, &hidden);
		came(l, true);
	} else {
		came_unconfirmed(l, shown);
	}
}

// ---- the registration ----

static void registered(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	char seen[64], key[64], *seen_as = l->seen_as[relay - l->session.relays];

	session_transport_text(&event->registered.observed, seen, sizeof(seen));
	bool moved = strcmp(seen_as, seen) != 0;
	if (!moved && (event->registered.renewed || !l->session.options->json))
		return;
	memcpy(seen_as, seen, sizeof(seen));
	if (l->session.options->json) {
		sodium_bin2base64(key, sizeof(key), event->registered.relay_key, ENDPOINT_KEY_SIZE,
			sodium_base64_VARIANT_URLSAFE_NO_PADDING);
		session_print_json(json_pack("{s:s,s:s,s:s,s:s,s:I,s:I,s:s}", "event", "registered",
			"relay", relay->text, "by",
			way_words_name(endpoint_driver_way(relay->driver)), "seen_as", seen,
			"lifetime", (json_int_t)event->registered.lifetime, "epoch",
			(json_int_t)event->registered.epoch, "relay_key", key));
		return;
	}
	printf("registered at %s, seen as %s, for %u s at a time\n", relay->text, seen,
		event->registered.lifetime);
	fflush(stdout);
}

// ---- hooks ----

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct listening *l = relay->session->context;

	if (session_trouble(relay, event, true))
		return;
	switch (event->type) {
	case ENDPOINT_UNREACHABLE:
		// so that people are told when the relay is back
		l->seen_as[relay - l->session.relays][0] = 0;
		break;
	case ENDPOINT_REGISTERED:
		registered(l, relay, event);
		break;
	case ENDPOINT_MESSAGE:
		message(l, relay, event);
		break;
	case ENDPOINT_INVITE:
		invited(l, relay, event);
		break;
	case ENDPOINT_DATA:
		received(l, relay, event);
		break;
	case ENDPOINT_ENDED:
		ended(l, relay, event);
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
	const struct listening *l = session->context;

	fputs("relaycall: leaving\n", stderr);
	session_finish(session, l->code);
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
	struct endpoint_contact_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	const size_t count = relaycall_relays(options, &identity, relays);
	if (count == 0)
		code = relaycall_fail(RELAYCALL_USAGE,
			"no relay is known: relaycall id --relay ADDRESS[:PORT], once");
	handshake_identity_make(&l.self, identity.identity_seed);
	l.session.context = &l;
	l.session.event = on_event;
	l.session.due = on_due;
	l.session.interrupted = on_interrupted;
	l.session.leave = on_leave;
	l.session.ended = on_ended;
	l.session.patient = true;
	l.stop_at = ENDPOINT_NEVER;
	if (code == RELAYCALL_OK)
		code = session_begin(&l.session, options, &identity, relays, count);
	if (code == RELAYCALL_OK && !mail_watch_begin(&l.letters, &l.session.loop, options,
					    &identity, true, came_unconfirmed, &l))
		session_finish(&l.session, RELAYCALL_FAILED);
	if (code == RELAYCALL_OK && options->directory != NULL && !options->ask)
		direct_inbox_begin(&l.direct, &l.session, &identity, came, &l);
	identity_wipe(&identity);
	if (code != RELAYCALL_OK)
		return code;
	if (options->ask)
		questions_begin(&l.questions, &l.session.loop, on_answer, &l);
	for (size_t i = 0; i < l.session.relay_count; i++)
		endpoint_register(l.session.relays[i].core, session_now());
	code = session_run(&l.session);
	for (unsigned i = 0; i < INCOMING_MAX; i++)
		incoming_end(&l.incoming[i]);
	handshake_identity_wipe(&l.self);
	return code;
}
