// SPDX-License-Identifier: BSD-3-Clause
// br_listen: stays reachable, and takes the text messages, files and letters that others send.
#include "endpoint/client/base/admission.h"
#include "endpoint/io/driver_base.h"
#include "endpoint/client/cover/cover.h"
#include "endpoint/client/receive/direct_inbox.h"
#include "endpoint/client/receive/incoming.h"
#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/receive/mail_watch.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/receive/short_text.h"
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/relay/registration.h"
#include "endpoint/client/base/presence.h"

#include <jansson.h>
#include <sodium.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	INCOMING_MAX = 16,
	LINGER_MS = 2000,
	RECEIPT_MS = 28000, // a sender without a receipt turns to a circuit after 20 s
};

struct listening {
	struct operation op;
	struct session session;
	struct incoming incoming[INCOMING_MAX];
	struct receipts receipts;
	struct cover *cover; // NULL: none
	int cover_socket;    // until the cover traffic begins; negative: none
	struct mail_watch letters;
	struct direct_inbox direct, lan;
	struct handshake_identity self;
	char seen_as[ENDPOINT_CONTACT_RELAYS_MAX][REGISTRATION_SEEN_SIZE];
	uint64_t stop_at; // "once": when the last repetitions have been answered
	int code;         // "once": what has come of the one thing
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

static bool owes_receipt(const struct listening *l)
{
	return l->receipts.owed_count > 0 || l->receipts.unsent;
}

// Receipts leave once our relay has told which others there are, which takes some round trips.
static uint64_t stop_time(const struct listening *l)
{
	const uint64_t answered = l->receipts.left_ms + LINGER_MS;

	if (l->stop_at == ENDPOINT_NEVER)
		return ENDPOINT_NEVER;
	if (owes_receipt(l))
		return l->stop_at + RECEIPT_MS + l->receipts.cover_wait_ms;
	return answered > l->stop_at ? answered : l->stop_at;
}

static void tick_all(struct listening *l)
{
	uint64_t next = stop_time(l);

	if (host_now_ms() >= next) {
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

// With "once", ends the run in a moment. The sender has still to hear what became of its thing.
static void came(void *context, bool kept)
{
	struct listening *l = context;

	if (!l->op.settings.once || l->stop_at != ENDPOINT_NEVER)
		return;
	l->code = kept ? BR_OK : BR_ERROR;
	l->stop_at = host_now_ms() + LINGER_MS;
	tick_all(l);
}

// The same at once, for what has no sender that waits.
static void came_unconfirmed(void *context, bool kept)
{
	struct listening *l = context;

	came(l, kept);
	if (l->op.settings.once)
		session_finish(&l->session, l->code);
}

// ---- calls ----

static void tell_full(struct listening *l, const struct endpoint_peer *from)
{
	const struct arrival_from shown = {.delivery_key = from->delivery_key};
	char name[ARRIVAL_NAME_SIZE];

	operation_warn(&l->op, REASON(TOO_MANY_TRANSFERS, arrival_name(&l->op, &shown, name),
				       REASON_NUMBER(INCOMING_MAX)));
}

static void on_answer(struct operation *op, br_id id, bool yes)
{
	struct listening *l = (struct listening *)op;

	if (yes && id == op->id && op->leader == NULL)
		mail_watch_notice(&l->letters);
	direct_inbox_answer(&l->lan, id, yes);
	for (unsigned i = 0; i < INCOMING_MAX && !l->session.ending; i++) {
		if (l->incoming[i].id != id)
			continue;
		incoming_answer(&l->incoming[i], yes);
		session_wake(&l->session, 0);
	}
}

static void invited(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	struct operation *op = &l->op;
	struct endpoint_offer offer;

	if (endpoint_offer_is_voice(event->data, event->size))
		return; // for `answer`, another device of the same address
	if (direct_inbox_takes(&l->direct, event->data, event->size))
		return;
	const bool wanted = endpoint_offer_parse(event->data, event->size, &offer) &&
			    !direct_inbox_has_refused(&l->direct, event->invite.caller, &offer) &&
			    admission_of_invitation(op, event->invite.caller);
	struct incoming *in = incoming_of(l, NULL, 0);
	if (wanted && in == NULL)
		tell_full(l, event->invite.caller);
	if (!wanted || in == NULL) {
		endpoint_decline(relay->core, event->call, endpoint_driver_now());
		return;
	}
	*in = (struct incoming){.relay = relay};
	incoming_begin(in, &l->self, event);
	session_wake(&l->session, 0); // the sender may never send anything
}

static void received(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	struct incoming *in = incoming_of(l, relay, event->call);

	if (in == NULL)
		return;
	if (incoming_receive(in, event->data, event->size) && !in->repeat)
		came(l, incoming_is_kept(in));
	tick_all(l);
}

static void ended(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	struct incoming *in = incoming_of(l, relay, event->call);

	if (in == NULL)
		return;
	// A session that repeats the text of a box replaces the receipt.
	const bool is_awaited = l->stop_at != ENDPOINT_NEVER && owes_receipt(l);
	const bool told = in->told && (!in->repeat || is_awaited);
	incoming_end(in);
	if (told && l->op.settings.once)
		session_finish(&l->session, l->code);
}

static void message(
	struct listening *l, struct session_relay *relay, const struct endpoint_event *event)
{
	const enum short_text result = short_text_receive(&l->receipts, relay, event);

	if (result == SHORT_TEXT_CONFIRMING)
		came(l, true);
	else if (result != SHORT_TEXT_DROPPED)
		came_unconfirmed(l, result == SHORT_TEXT_TAKEN);
}

static void expire_threads(const struct listening *l)
{
	struct threads threads;

	threads_load(&threads, l->op.storage, endpoint_driver_now().wall_s);
	threads_free(&threads);
}

// ---- hooks ----

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct listening *l = relay->session->context;

	if (cover_event(l->cover, relay, event) || session_trouble(relay, event, true))
		return;
	switch (event->type) {
	case ENDPOINT_UNREACHABLE:
		// so that people are told when the relay is back
		l->seen_as[relay - l->session.relays][0] = 0;
		break;
	case ENDPOINT_REGISTERED:
		expire_threads(l);
		registration_report(&l->op, relay->text, &endpoint_driver_base(relay->driver)->way,
			event, l->seen_as[relay - l->session.relays]);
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
	case ENDPOINT_REFUSED:
		if (event->refused.reason == ENDPOINT_REFUSED_DEVICES)
			mail_watch_unregistered(&l->letters);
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

	session_finish(session, l->code);
}

static bool on_leave(struct session *session)
{
	struct listening *l = session->context;
	cover_end(l->cover);
	l->cover = NULL;
	return direct_inbox_leave(&l->direct);
}

static void on_ended(struct session *session)
{
	struct listening *l = session->context;
	receipts_end(&l->receipts);
	mail_watch_end(&l->letters);
	direct_inbox_end(&l->direct);
	for (unsigned i = 0; i < INCOMING_MAX; i++)
		incoming_end(&l->incoming[i]);
}

static void on_found(struct operation *op)
{
	struct listening *l = (struct listening *)op;
	struct identity identity;

	l->stop_at = ENDPOINT_NEVER;
	l->session = (struct session){.context = l,
		.as_device = true,
		.event = on_event,
		.due = on_due,
		.interrupted = on_interrupted,
		.leave = on_leave,
		.ended = on_ended};
	if (!session_begin(&l->session, op, 0, op->self.relay_count))
		return;
	if (op->settings.cover_always)
		l->cover = cover_begin(&l->session, &l->receipts, &l->cover_socket);
	if (op->leader != NULL)
		mail_watch_join(&l->letters, &((struct listening *)op->leader)->letters);
	if ((l->cover != NULL || !op->settings.cover_always) &&
		operation_keys(op, &identity) == BR_OK &&
		(op->leader != NULL ||
			mail_watch_begin(&l->letters, op, &identity, true, came_unconfirmed, l))) {
		const uint64_t seed = registration_seed(op, l->letters.lock, PRESENCE_LISTENS);
		handshake_identity_make(&l->self, identity.identity_seed);
		if (op->settings.directory != NULL && !op->settings.ask &&
			!devices_are_several(&identity.devices))
			direct_inbox_begin(&l->direct, &l->session, &identity, seed, came, l);
		for (size_t i = 0; i < l->session.relay_count; i++)
			registration_begin(l->session.relays[i].core, seed, i);
	} else {
		session_finish(&l->session, BR_ERROR);
	}
	identity_wipe(&identity);
}

// ---- the LAN, which is served before any relay is found ----

static void stop_without_relay(void *stage)
{
	struct listening *l = stage;

	operation_lookup_cancel(&l->op);
	operation_resume(&l->op, l->code);
}

static void came_by_lan(void *context, bool kept)
{
	struct listening *l = context;

	if (l->session.relay_count > 0) {
		if (!l->session.ending)
			came(l, kept);
	} else if (l->op.settings.once) {
		l->code = kept ? BR_OK : BR_ERROR;
		operation_lookup_cancel(&l->op);
		timer_start(&l->op.timer, stop_without_relay, LINGER_MS);
	}
}

static void start(struct operation *op)
{
	struct listening *l = (struct listening *)op;

	op->br->listener = op->id;
	if (!op->lan) {
		operation_lookup(op, OPERATION_OWN_SET, true, on_found);
		return;
	}
	op->stop = stop_without_relay;
	op->stage = l;
	if (!direct_inbox_begin_lan(&l->lan, op, came_by_lan, l))
		operation_resume(op, BR_ERROR);
	else if (op->self.relay_count > 0)
		operation_lookup_beside(op, OPERATION_OWN_SET, on_found);
}

static void resume(struct operation *op)
{
	direct_inbox_end(&((struct listening *)op)->lan);
	operation_finish(op, op->code);
}

static void destroy(struct operation *op)
{
	const struct listening *l = (struct listening *)op;

	if (op->leader == NULL && l->cover_socket >= 0)
		close(l->cover_socket);
}

int br_listen(struct br *br, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct listening),
		.start = start,
		.resume = resume,
		.answer = on_answer,
		.destroy = destroy};
	struct listening *l = operation_create(br, &kind, id);

	if (l == NULL)
		return BR_ERROR;
	l->cover_socket = -1;
	int code = operation_prepare_listening(&l->op);
	if (code == BR_OK && l->op.settings.cover_always && operation_has_devices(&l->op))
		code = operation_fail(&l->op, BR_INVALID, REASON(COVER_LISTENER_HAS_DEVICES));
	if (code == BR_OK && l->op.settings.cover_always)
		code = cover_reserve(&l->op, &l->cover_socket);
	return operation_submit(&l->op, code, id);
}
