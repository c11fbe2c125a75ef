// SPDX-License-Identifier: BSD-3-Clause
// See send_call.h.
#include "endpoint/relaycall/send_call.h"

#include "endpoint/relaycall/direct_send.h"
#include "endpoint/relaycall/identity_proof.h"
#include "endpoint/relaycall/presence.h"
#include "endpoint/transfer/yielding.h"

#include <jansson.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum {
	TIMEOUT_S = 60,
	ANSWER_S = 5,      // then the relay keeps it for the contact
	CONNECT_MS = 5000, // for a relay, if the contact has another one
	NARROW_MS = 5000,
	TOO_OLD_MS = 10000, // a contact that takes nothing through circuits
};

static bool read_bytes(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	struct sending *s = context;

	if (s->file == NULL) {
		memcpy(out, s->session.options->text + offset, size);
		return true;
	}
	return sent_file_read(s->file, offset, out, size);
}

static void send_frame(void *context, const uint8_t *data, size_t size)
{
	struct sending *s = context;
	endpoint_send(s->session.relays[0].core, s->call, data, size, session_now());
}

// ---- the transfer ----

// A trunk over a narrow path carries no whole packets of a file, though all else.
static bool is_too_narrow(const struct sending *s, uint64_t now)
{
	return s->at != NULL && now - s->opened_ms >= NARROW_MS && sending_status(s).arrived == 0;
}

static bool is_too_old(const struct sending *s, uint64_t now)
{
	return s->hidden && s->offer.size > ENDPOINT_TRANSFER_NARROW &&
	       now - s->opened_ms >= TOO_OLD_MS && sending_status(s).arrived == 0;
}

// A call of the same user has the first right to the line.
static bool somebody_talks(struct sending *s, uint64_t now)
{
	s->look_ms = now + PRESENCE_LOOK_MS;
	return presence_seen(s->session.options->identity, PRESENCE_TALKS);
}

static void look_after(struct sending *s)
{
	uint64_t now = session_now().monotonic_ms;
	if (now >= s->look_ms)
		transfer_yield(s->transfer, somebody_talks(s, now), session_now());
	uint64_t at = endpoint_transfer_tick(s->transfer, session_now());
	struct sending_end end;
	int code;

	switch (sending_status(s).state) {
	case ENDPOINT_TRANSFER_RUNNING:
		if (is_too_narrow(s, now)) {
			session_finish(&s->session, SEND_NOT_PASSED_ON);
			return;
		}
		if (is_too_old(s, now)) {
			code = sending_show_failure(s, RELAYCALL_PEER, "silent",
				"nothing arrives: a relaycall as old as the contact's takes only "
				"short texts through circuits; ask for a newer one there");
			break;
		}
		progress_show(&s->progress, "by the relay", sending_status(s).arrived, now);
		session_wake(&s->session, at);
		return;
	case ENDPOINT_TRANSFER_DONE:
		progress_show(&s->progress, "by the relay", s->offer.size, now);
		code = sending_show_result(s);
		break;
	default:
		end = sending_end(sending_status(s).state, s->file);
		code = sending_show_failure(s, end.code, end.result, end.text);
		break;
	}
	session_finish(&s->session, code);
}

// Returns false, and ends the attempt, if another identity than the contact's has accepted the
// call.
static bool check_identity(struct sending *s, const struct endpoint_event *event)
{
	const int result = identity_proof_check(event->data, event->size, &s->contact);

	if (result == -EBADMSG)
		session_finish(&s->session,
			sending_show_failure(s, RELAYCALL_PEER, "forged", SENDING_NOT_CONTACT));
	else if (result != 0 && s->offer.size >= DIRECT_LEAST)
		relaycall_fail(0,
			"the contact's program does not prove its identity, so the file goes to "
			"the delivery key of its card: ask the contact to upgrade");
	return result != -EBADMSG;
}

static void opened(struct sending *s)
{
	const struct endpoint_transfer_output output = {
		.context = s, .send = send_frame, .read = read_bytes};
	s->open = true;
	s->opened_ms = session_now().monotonic_ms;
	int result = transfer_send_yielding(&s->transfer, &output, s->offer.size, s->hidden,
		somebody_talks(s, s->opened_ms), session_now());
	if (result == 0)
		look_after(s);
	else
		session_finish(&s->session,
			sending_show_failure(s, RELAYCALL_FAILED, "failed", strerror(-result)));
}

// Whether the relay can keep it for a contact that is away.
bool send_may_leave(const struct sending *s)
{
	const struct relaycall_options *options = s->session.options;
	return !options->now && !options->by_address && !s->hidden && !s->waits && !s->open;
}

static void ended(struct sending *s, const struct endpoint_event *event)
{
	char text[128];
	const char *result = "failed", *why = text;

	if (!s->open && s->has_other &&
		(event->ended.why == ENDPOINT_END_DRAINING ||
			event->ended.why == ENDPOINT_END_REFUSED)) {
		session_finish(&s->session, RELAYCALL_UNREACHABLE);
		return;
	}
	switch (event->ended.why) {
	case ENDPOINT_END_NO_ADDRESS:
		session_finish(&s->session, SEND_ABSENT);
		return;
	case ENDPOINT_END_NO_ANSWER:
		result = "no answer";
		why = "the contact does not answer";
		break;
	case ENDPOINT_END_DECLINED:
		result = "declined";
		why = "the contact has declined";
		break;
	case ENDPOINT_END_NOT_SEALED:
		result = "forged";
		why = "somebody else than the contact has answered";
		break;
	case ENDPOINT_END_DRAINING:
		why = "the relay is being emptied";
		break;
	case ENDPOINT_END_REFUSED:
		snprintf(text, sizeof(text), "the relay refuses the call (reason %u)",
			event->ended.reason);
		break;
	default:
		result = "broken off";
		snprintf(text, sizeof(text), "the call has ended after %llu of %llu bytes",
			(unsigned long long)sending_status(s).arrived,
			(unsigned long long)s->offer.size);
		break;
	}
	session_finish(&s->session, sending_show_failure(s, RELAYCALL_PEER, result, why));
}

static int open_call(struct sending *s)
{
	uint8_t offer[ENDPOINT_OFFER_SIZE];
	size_t size = endpoint_offer_build(offer, &s->offer);

	endpoint_register(s->session.relays[0].core, session_now());
	if (s->at != NULL)
		return endpoint_open_at(s->session.relays[0].core, &s->contact.peer, s->at, offer,
			size, &s->call, session_now());
	return endpoint_open(
		s->session.relays[0].core, &s->contact.peer, offer, size, &s->call, session_now());
}

// ---- a line by address ----

static void send_message(struct sending *s)
{
	const char *text = s->session.options->text;
	size_t length = strlen(text);
	int result = s->at != NULL ? endpoint_send_text_at(s->session.relays[0].core,
					     &s->contact.peer, s->at, text, session_now())
				   : endpoint_send_text(s->session.relays[0].core, &s->contact.peer,
					     text, session_now());

	if (result != 0) {
		session_finish(&s->session,
			relaycall_fail(RELAYCALL_FAILED, "cannot send: %s", strerror(-result)));
		return;
	}
	if (s->session.options->json)
		session_print_json(json_pack("{s:s,s:I,s:b}", "result", "sent", "bytes",
			(json_int_t)length, "confirmed", false));
	else
		printf("sent a text, %zu bytes; nobody confirms what is sent by address\n", length);
	session_finish(&s->session, RELAYCALL_OK);
}

// ---- hooks ----

void send_call(struct sending *s)
{
	const uint64_t now = session_now().monotonic_ms;
	unsigned timeout = s->session.options->timeout_s;

	if (timeout == 0)
		timeout = send_may_leave(s) ? ANSWER_S : TIMEOUT_S;
	s->give_up_ms = now + timeout * UINT64_C(1000);
	session_wake(&s->session, s->has_other && now + CONNECT_MS < s->give_up_ms
					  ? now + CONNECT_MS
					  : s->give_up_ms);
	if (s->session.options->by_address) {
		endpoint_connect(s->session.relays[0].core, session_now());
		return;
	}
	int result = open_call(s);
	if (result != 0)
		session_finish(&s->session,
			relaycall_fail(RELAYCALL_FAILED, "cannot call: %s", strerror(-result)));
}

// Our own relay is of no use here: it does not answer, does not register us, or passes nothing on
// to the contact's. True: that was it.
static bool is_not_passed_on(struct sending *s, const struct endpoint_event *event)
{
	bool useless = event->type == ENDPOINT_UNREACHABLE || event->type == ENDPOINT_REFUSED ||
		       (event->type == ENDPOINT_REACHES && event->reaches.reason != 0) ||
		       (event->type == ENDPOINT_ENDED && event->ended.why == ENDPOINT_END_REFUSED &&
			       (event->ended.reason == ENDPOINT_RELAY_UNKNOWN ||
				       event->ended.reason == ENDPOINT_RELAY_SILENT));

	if (s->at == NULL || s->open || !useless)
		return false;
	session_finish(&s->session, SEND_NOT_PASSED_ON);
	return true;
}

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct session *session = relay->session;
	struct sending *s = session->context;

	if (is_not_passed_on(s, event) || session_trouble(relay, event, s->open))
		return;
	if (event->type == ENDPOINT_REACHES) {
		s->passes = true;
		send_call(s);
		if (session->options->by_address)
			send_message(s); // there is contact already
	}
	if (event->type == ENDPOINT_CONNECTED && s->at == NULL && session->options->by_address)
		send_message(s);
	if (event->call == 0 || event->call != s->call)
		return;
	switch (event->type) {
	case ENDPOINT_OPENED:
		if (check_identity(s, event))
			opened(s);
		break;
	case ENDPOINT_DATA:
		if (s->transfer == NULL)
			break;
		endpoint_transfer_data(s->transfer, event->data, event->size, session_now());
		look_after(s);
		break;
	case ENDPOINT_PATH_CHANGED:
		if (s->transfer == NULL)
			break;
		endpoint_transfer_path_changed(s->transfer, session_now());
		look_after(s);
		break;
	case ENDPOINT_ENDED:
		ended(s, event);
		break;
	default:
		break;
	}
}

static void on_due(struct session *session)
{
	struct sending *s = session->context;
	struct endpoint_usage usage;

	if (s->open) {
		look_after(s);
		return;
	}
	if (s->at != NULL && !s->passes) {
		session_finish(session, SEND_NOT_PASSED_ON);
		return;
	}
	endpoint_usage(session->relays[0].core, &usage);
	if (!usage.connected) {
		session_trouble(&session->relays[0],
			&(struct endpoint_event){.type = ENDPOINT_UNREACHABLE}, false);
		return;
	}
	if (session_now().monotonic_ms < s->give_up_ms) {
		session_wake(session, s->give_up_ms);
		return;
	}
	session_finish(session, send_may_leave(s)
					? SEND_SILENT
					: sending_show_failure(s, RELAYCALL_PEER, "no answer",
						  "the contact does not answer in the time given"));
}

static void on_interrupted(struct session *session)
{
	struct sending *s = session->context;
	char text[96];

	snprintf(text, sizeof(text), "interrupted; %llu of %llu bytes had arrived",
		(unsigned long long)sending_status(s).arrived, (unsigned long long)s->offer.size);
	sending_show_failure(s, RELAYCALL_INTERRUPTED, "interrupted", text);
}

// Wipes the identity.
int send_start(struct sending *s, const struct relaycall_options *options,
	struct identity *identity, const struct endpoint_contact_relay *relay)
{
	s->session = (struct session){
		.context = s,
		.event = on_event,
		.due = on_due,
		.interrupted = on_interrupted,
		// The timer of send_call decides how long it rings.
		.open_timeout_ms = (options->timeout_s + 2 * TIMEOUT_S) * 1000,
	};
	int code = session_begin(&s->session, options, identity, relay, 1);
	identity_wipe(identity);
	return code;
}

void send_anew(struct sending *s)
{
	endpoint_transfer_free(s->transfer);
	s->transfer = NULL;
	s->at = NULL;
	s->call = 0;
	s->open = s->passes = false;
}
