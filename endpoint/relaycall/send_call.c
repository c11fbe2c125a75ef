// SPDX-License-Identifier: BSD-3-Clause
// See send_call.h.
#include "endpoint/relaycall/send_call.h"

#include "endpoint/relaycall/admission.h"
#include "endpoint/relaycall/presence.h"

#include <jansson.h>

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
	return s->at != NULL && s->offer.size > 0 && now - s->opened_ms >= NARROW_MS &&
	       sending_status(s).arrived == 0;
}

static bool is_too_old(const struct sending *s, uint64_t now)
{
	return s->hidden && live_status(s->live).identity_key == NULL &&
	       s->offer.size > ENDPOINT_TRANSFER_NARROW && now - s->opened_ms >= TOO_OLD_MS &&
	       sending_status(s).arrived == 0;
}

// A call of the same user has the first right to the line.
static bool somebody_talks(struct sending *s, uint64_t now)
{
	s->look_ms = now + PRESENCE_LOOK_MS;
	return presence_seen(s->session.options->identity, PRESENCE_TALKS);
}

static void follow_transfer(struct sending *s, uint64_t now, uint64_t at)
{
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

static void fail(struct sending *s, int code, const char *result, const char *text)
{
	session_finish(&s->session, sending_show_failure(s, code, result, text));
}

static void give_up(struct sending *s)
{
	if (send_may_leave(s))
		session_finish(&s->session, SEND_SILENT);
	else
		fail(s, RELAYCALL_PEER, "no answer",
			"the contact does not answer in the time given");
}

static void look_after(struct sending *s)
{
	const uint64_t now = session_now().monotonic_ms;

	if (now >= s->look_ms)
		live_yield(s->live, somebody_talks(s, now), session_now());
	const uint64_t at = live_tick(s->live, session_now());
	const struct live_status status = live_status(s->live);
	if (status.identity_key != NULL && !s->shown_hybrid) {
		s->shown_hybrid = true;
		admission_note_hybrid(s->session.options, status.identity_key);
	}
	// Without the file's name, the contact accepts the call before it decides.
	s->open = s->open || !status.name_withheld || status.state == LIVE_TRANSFER;
	switch (status.state) {
	case LIVE_TRANSFER:
		s->opened_ms = s->opened_ms != 0 ? s->opened_ms : now;
		follow_transfer(s, now, at);
		break;
	case LIVE_DECLINED:
		fail(s, RELAYCALL_PEER, "declined", "the contact has declined");
		break;
	case LIVE_WRONG_IDENTITY:
		fail(s, RELAYCALL_PEER, "forged", SENDING_NOT_CONTACT);
		break;
	case LIVE_NOT_HYBRID:
		fail(s, RELAYCALL_PEER, "not post-quantum",
			s->session.options->post_quantum
				? "the contact's program has no post-quantum handshake, and got no "
				  "content: ask the contact to upgrade, or use --later"
				: "a program without the contact's usual post-quantum handshake "
				  "has answered, and got no content: " ADMISSION_DOWNGRADE_ADVICE);
		break;
	case LIVE_SILENT:
		fail(s, RELAYCALL_PEER, "silent", "the contact has stopped answering");
		break;
	case LIVE_FAILED:
		fail(s, RELAYCALL_FAILED, "failed",
			"memory is short, or the file is too large for the relay: free some, or "
			"split it");
		break;
	default:
		if (!s->open && now >= s->give_up_ms)
			give_up(s);
		else
			session_wake(
				&s->session, s->open || at < s->give_up_ms ? at : s->give_up_ms);
		break;
	}
}

static bool is_accepted(const struct sending *s)
{
	return s->live != NULL && live_status(s->live).state != LIVE_INVITED;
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
	fail(s, RELAYCALL_PEER, result, why);
}

static int open_call(struct sending *s)
{
	uint8_t offer[ENDPOINT_OFFER_SIZE];
	struct live_config config = {.self = &s->self,
		.receiver = s->contact.peer,
		.output = {.context = s, .send = send_frame, .read = read_bytes},
		.hybrid_only = s->shown_hybrid || s->session.options->post_quantum,
		.narrow = s->hidden};

	endpoint_self(s->session.relays[0].core, &config.sender);
	memcpy(config.receiver_identity, s->contact.identity_key, ENDPOINT_KEY_SIZE);
	live_free(s->live);
	const int result = live_invite(&s->live, &config, &s->offer, offer);
	if (result < 0)
		return result;
	const size_t size = (size_t)result;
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
		session_print_json(json_pack("{s:s,s:I,s:b,s:b}", "result", "sent", "bytes",
			(json_int_t)length, "confirmed", false, "post_quantum", false));
	else
		printf("sent a text, %zu bytes; nobody confirms what is sent by address\n", length);
	admission_warn(s->session.options, "for both, leave out --by-address");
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
		live_yield(s->live, somebody_talks(s, session_now().monotonic_ms), session_now());
		live_opened(s->live, event->data, event->size, session_now());
		look_after(s);
		break;
	case ENDPOINT_DATA:
		if (!is_accepted(s))
			break;
		live_data(s->live, event->data, event->size, session_now());
		look_after(s);
		break;
	case ENDPOINT_PATH_CHANGED:
		if (!is_accepted(s))
			break;
		live_path_changed(s->live, session_now());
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

	if (is_accepted(s)) {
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
	give_up(s);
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
	handshake_identity_make(&s->self, identity->identity_seed);
	identity_wipe(identity);
	return code;
}

void send_anew(struct sending *s)
{
	live_free(s->live);
	s->live = NULL;
	s->at = NULL;
	s->call = s->opened_ms = 0;
	s->open = s->passes = false;
}
