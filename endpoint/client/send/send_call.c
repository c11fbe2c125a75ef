// SPDX-License-Identifier: BSD-3-Clause
// Sends a message at one relay, perhaps through circuits: in a call, or as a datagram by address.
// See sending.h.

#include "endpoint/client/base/admission.h"
#include "endpoint/client/relay/gate.h"
#include "endpoint/client/relay/gate_words.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/relay/hiding.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/send/sending.h"
#include "endpoint/client/relay/session.h"
#include "endpoint/core/far_probe.h"
#include "endpoint/io/driver_base.h"
#include "endpoint/mail/mail.h"
#include "endpoint/messages/live.h"

#include <jansson.h>
#include <sodium.h>

#include <string.h>

enum {
	TIMEOUT_S = 60,
	ANSWER_S = 5,       // then the relay keeps it for the contact
	LAST_MS = 10000,    // for our last relay, if the gate allows no other
	PROBE_MS = 1000,    // of silence, until the relay behind the trunk is probed
	STALLED_MS = 15000, // of silence in a text's session
};

struct attempt {
	struct session session;
	struct sending *sending;
	const uint8_t *at; // the key of the contact's relay, if ours passes on; NULL: we are there
	bool passes;       // ours has said so
	bool hidden;
	enum admission_hybrid hybrid; // of the contact, as shown now or before
	bool thread_noted;
	uint64_t call;
	uint64_t opened_ms;  // when the transfer began; 0: not yet
	uint64_t heard_ms;   // the contact's last packet
	uint64_t look_ms;    // when to look again whether the user talks
	uint64_t give_up_ms; // if the contact has not answered by then
	struct far_probe probe;
	struct handshake_identity self;
	struct live *live; // NULL: not called yet
};

static bool by_address(const struct attempt *s)
{
	return s->sending->route.datagram;
}

static bool has_other(const struct attempt *s)
{
	return !s->hidden && s->sending->route.has_other;
}

static struct endpoint_transfer_status transfer_of(const struct attempt *s)
{
	return s->live != NULL ? live_status(s->live).transfer
			       : (struct endpoint_transfer_status){0};
}

static void fail(struct attempt *s, int code, const char *result, struct reason why)
{
	session_finish(&s->session, sending_fail(s->sending, code, result, why));
}

static bool read_bytes(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	struct attempt *s = context;

	if (s->sending->text != NULL) {
		memcpy(out, s->sending->text + offset, size);
		return true;
	}
	return sent_file_read(&s->sending->file, offset, out, size);
}

static void send_frame(void *context, const uint8_t *data, size_t size)
{
	struct attempt *s = context;
	endpoint_send(s->session.relays[0].core, s->call, data, size, endpoint_driver_now());
}

static const struct endpoint_event silence = {.type = ENDPOINT_UNREACHABLE};

// Ends the stage, because our relay does not pass the message on. why: as for gate_words_note.
static void leave_own_relay(struct attempt *s, const struct endpoint_event *why)
{
	gate_words_note(s->session.op, s->sending->route.own, why);
	session_finish(&s->session, ROUTE_UNUSABLE);
}

// Returns true if another transport can take the text of a broken session. Only a contact with the
// hybrid handshake drops a repeat.
static bool can_fall_back(const struct attempt *s)
{
	const struct sending *sending = s->sending;

	return sending->accepted && sending->route.may_store && sending->text != NULL &&
	       sending->offer.size <= MAIL_TEXT_MAX &&
	       (s->hybrid == HYBRID_SHOWN || s->opened_ms == 0);
}

static void fall_back(struct attempt *s)
{
	s->sending->was_unconfirmed |= s->opened_ms != 0;
	s->sending->may_have_arrived = false;
	session_finish(&s->session, ROUTE_SILENT);
}

// ---- the transfer ----

// A call of the same user has the first right to the line.
static bool somebody_talks(struct attempt *s, uint64_t now)
{
	s->look_ms = now + PRESENCE_LOOK_MS;
	return presence_seen(s->session.op->settings.identity, PRESENCE_TALKS);
}

// Adds the fields of a box or datagram, because the session may stand in for one.
static void add_short_text_fields(const struct attempt *s, json_t *fields)
{
	if (s->hidden || (s->session.op->flags & BR_BY_ADDRESS) != 0)
		json_object_set_new(fields, "confirmed", json_true());
	if (s->hidden) {
		json_t *path =
			hiding_json(endpoint_driver_base(s->session.relays[0].driver)->hidden);
		json_object_set(fields, "relays", json_object_get(path, "relays"));
		json_decref(path);
	}
}

static void note_thread(struct attempt *s)
{
	if (s->live != NULL && !s->thread_noted)
		(void)admission_keep_thread(
			s->session.op, THREADS_OUTGOING, s->live, &s->session.op->contact.peer);
	s->thread_noted = true;
}

static void follow_transfer(struct attempt *s, uint64_t now, uint64_t at)
{
	const struct endpoint_transfer_status status = transfer_of(s);
	const bool runs = status.state == ENDPOINT_TRANSFER_RUNNING;

	s->sending->may_have_arrived =
		status.arrived == status.size && (runs || status.state == ENDPOINT_TRANSFER_SILENT);
	sending_progress(s->sending, "by the relay",
		status.state == ENDPOINT_TRANSFER_DONE ? status.size : status.arrived);
	if (status.state == ENDPOINT_TRANSFER_DONE) {
		json_t *fields = json_pack("{s:s,s:f,s:o,s:I,s:b}", "result", "sent", "seconds",
			(double)(now - s->opened_ms) / 1000, "blake3",
			event_hex(status.hash, sizeof(status.hash)), "repeated",
			(json_int_t)status.repeated, "post_quantum",
			live_status(s->live).identity_key != NULL);
		add_short_text_fields(s, fields);
		endpoint_close(s->session.relays[0].core, s->call, endpoint_driver_now());
		session_finish(&s->session, sending_succeed(s->sending, BR_DELIVERED, fields));
	} else if (!runs) {
		session_finish(&s->session, sending_fail_transfer(s->sending, status.state));
	} else {
		session_wake(&s->session, at);
	}
}

static void give_up(struct attempt *s)
{
	if (s->sending->route.may_store)
		session_finish(&s->session, ROUTE_SILENT);
	else
		fail(s, BR_PEER, "no answer", REASON(NO_ANSWER));
}

static void look_after(struct attempt *s)
{
	const uint64_t now = host_now_ms();

	if (now >= s->heard_ms + STALLED_MS && can_fall_back(s)) {
		fall_back(s);
		return;
	}
	if (now >= s->look_ms)
		live_yield(s->live, somebody_talks(s, now), endpoint_driver_now());
	const uint64_t at = live_tick(s->live, endpoint_driver_now());
	const struct live_status status = live_status(s->live);
	if (status.identity_key != NULL && s->hybrid != HYBRID_SHOWN) {
		s->hybrid = HYBRID_SHOWN;
		admission_note_hybrid(s->session.op, status.identity_key);
	}
	if (status.thread_kept)
		note_thread(s);
	// Without the file's name, the contact accepts the call before it decides.
	s->sending->accepted =
		s->sending->accepted || !status.name_withheld || status.state == LIVE_TRANSFER;
	switch (status.state) {
	case LIVE_TRANSFER:
		s->opened_ms = s->opened_ms != 0 ? s->opened_ms : now;
		follow_transfer(s, now, at);
		break;
	case LIVE_DECLINED:
		fail(s, BR_PEER, "declined", REASON(DECLINED));
		break;
	case LIVE_WRONG_IDENTITY:
		fail(s, BR_PEER, "forged", REASON(WRONG_IDENTITY));
		break;
	case LIVE_NOT_HYBRID:
	case LIVE_OUTDATED:
		fail(s, BR_PEER, "not post-quantum",
			status.state == LIVE_OUTDATED || s->session.op->settings.post_quantum
				? REASON(NOT_POST_QUANTUM)
				: REASON(DOWNGRADE));
		break;
	case LIVE_SILENT:
		fail(s, BR_PEER, "silent", REASON(CONTACT_SILENT));
		break;
	case LIVE_FAILED:
		fail(s, BR_ERROR, "failed", REASON(TRANSFER_TOO_LARGE));
		break;
	default:
		if (!s->sending->accepted && now >= s->give_up_ms)
			give_up(s);
		else
			session_wake(&s->session,
				s->sending->accepted || at < s->give_up_ms ? at : s->give_up_ms);
		break;
	}
}

static bool is_accepted(const struct attempt *s)
{
	return s->live != NULL && live_status(s->live).state != LIVE_INVITED;
}

static void ended(struct attempt *s, const struct endpoint_event *event)
{
	const char *result = "failed";
	struct reason why;

	if (!s->sending->accepted && (event->ended.why == ENDPOINT_END_DRAINING ||
					     event->ended.why == ENDPOINT_END_REFUSED)) {
		session_finish(&s->session,
			operation_fail(s->session.op, BR_UNREACHABLE,
				REASON_FROM(
					gate_words_refused(event->ended.why == ENDPOINT_END_DRAINING
								   ? ENDPOINT_REFUSED_DRAINING
								   : (enum endpoint_refusal)
									     event->ended.reason),
					FAR_RELAY_REFUSES,
					s->session.op->relays[OPERATION_ITS + s->sending->route.its]
						.text)));
		return;
	}
	switch (event->ended.why) {
	case ENDPOINT_END_NO_ADDRESS:
		session_finish(&s->session, ROUTE_ABSENT);
		return;
	case ENDPOINT_END_NO_ANSWER:
		result = "no answer";
		why = REASON(NO_ANSWER);
		break;
	case ENDPOINT_END_DECLINED:
		result = "declined";
		why = REASON(DECLINED);
		break;
	case ENDPOINT_END_NOT_SEALED:
		result = "forged";
		why = REASON(FORGED_ANSWER);
		break;
	case ENDPOINT_END_DRAINING:
		why = REASON(TRANSFER_DRAINED);
		break;
	case ENDPOINT_END_REFUSED:
		why = REASON(TRANSFER_REFUSED, REASON_NUMBER(event->ended.reason));
		break;
	default:
		if (can_fall_back(s)) {
			fall_back(s);
			return;
		}
		result = "broken off";
		why = REASON(TRANSFER_BROKEN, REASON_NUMBER(transfer_of(s).arrived),
			REASON_NUMBER(s->sending->offer.size));
		break;
	}
	fail(s, BR_PEER, result, why);
}

// Shows our card and a name in the first session with a receiver, which may not have them.
static void add_card(const struct attempt *s, struct live_config *config)
{
	const struct operation *op = s->session.op;
	char card[ENDPOINT_CONTACT_TEXT_SIZE];

	if (s->hidden || s->hybrid == HYBRID_SHOWN || endpoint_contact_format(&op->self, card) != 0)
		return;
	const size_t size = strlen(card) + 1;
	if (size <= sizeof(config->card))
		memcpy(config->card, card, size);
	if (size + sizeof(struct name_proof) < sizeof(config->card) &&
		names_own_proof(op, &op->contact, (void *)(config->card + size)))
		config->proof_size = sizeof(struct name_proof);
}

static int open_call(struct attempt *s)
{
	uint8_t offer[ENDPOINT_OFFER_SIZE];
	struct live_config config = {.self = &s->self,
		.receiver = s->session.op->contact.peer,
		.output = {.context = s, .send = send_frame, .read = read_bytes},
		.hybrid_only = s->hybrid != HYBRID_UNKNOWN || s->session.op->settings.post_quantum,
		.narrow = s->hidden};

	add_card(s, &config);
	endpoint_self(s->session.relays[0].core, &config.sender);
	memcpy(config.id, s->sending->id, sizeof(config.id));
	memcpy(config.receiver_identity, s->session.op->contact.identity_key, ENDPOINT_KEY_SIZE);
	live_free(s->live);
	const int result = live_invite(&s->live, &config, &s->sending->offer, offer);
	if (result < 0)
		return result;
	const size_t size = (size_t)result;
	endpoint_register(s->session.relays[0].core, endpoint_driver_now());
	if (s->at != NULL)
		return endpoint_open_at(s->session.relays[0].core, &s->session.op->contact.peer,
			s->at, offer, size, &s->call, endpoint_driver_now());
	return endpoint_open(s->session.relays[0].core, &s->session.op->contact.peer, offer, size,
		&s->call, endpoint_driver_now());
}

// ---- a text message by address ----

static int send_datagram(const struct attempt *s)
{
	const struct sending *sending = s->sending;
	const struct endpoint_peer *to = &sending->op.contact.peer;
	const struct endpoint_time now = endpoint_driver_now();
	struct endpoint *core = s->session.relays[0].core;
	uint8_t sealed[ENDPOINT_MESSAGE_MAX];
	struct threaded plain;

	if (!sending->message.has_thread)
		return s->at != NULL ? endpoint_send_text_at(core, to, s->at, sending->text, now)
				     : endpoint_send_text(core, to, sending->text, now);
	const size_t header = endpoint_offer_build(plain.content, &sending->offer);
	memcpy(plain.id, sending->id, sizeof(plain.id));
	memcpy(plain.content + header, sending->text, sending->offer.size);
	plain.size = header + sending->offer.size;
	const size_t size = threaded_seal(sending->thread_key, &plain, sealed);
	sodium_memzero(&plain, sizeof(plain));
	return s->at != NULL ? endpoint_send_to_peer_at(core, to, s->at, sealed, size, now)
			     : endpoint_send_to_peer(core, to, sealed, size, now);
}

static void send_message(struct attempt *s)
{
	const int result = send_datagram(s);

	if (result != 0) {
		session_finish(&s->session, operation_fail(s->session.op, BR_ERROR,
						    REASON(CANNOT_SEND, strerror(-result))));
		return;
	}
	json_t *fields = json_pack("{s:s,s:b,s:b}", "result", "sent", "confirmed", false,
		"post_quantum", s->sending->message.has_thread);
	session_finish(&s->session, sending_succeed(s->sending, BR_SENT, fields));
}

// ---- hooks ----

static void send_call(struct attempt *s)
{
	const uint64_t now = host_now_ms();
	const unsigned answer_s = s->hidden ? 2 * ANSWER_S : ANSWER_S;
	const unsigned usual_s = s->sending->route.may_store ? answer_s : TIMEOUT_S;
	const uint64_t wait_ms = sending_wait_ms(s->sending, usual_s * UINT64_C(1000));
	uint64_t look_ms = has_other(s) ? gate_patience_ms(s->session.op) : wait_ms;

	if (s->at != NULL)
		look_ms = wait_ms / 2 < PROBE_MS ? wait_ms / 2 : PROBE_MS;
	s->give_up_ms = now + wait_ms;
	session_wake(&s->session, now + (look_ms < wait_ms ? look_ms : wait_ms));
	if (by_address(s)) {
		endpoint_connect(s->session.relays[0].core, endpoint_driver_now());
		return;
	}
	int result = open_call(s);
	if (result != 0)
		session_finish(&s->session, operation_fail(s->session.op, BR_ERROR,
						    REASON(CANNOT_CALL, strerror(-result))));
}

// Our own relay is of no use here: it does not answer, does not register us, or passes nothing on
// to the contact's. True: that was it.
static bool is_not_passed_on(struct attempt *s, const struct endpoint_event *event)
{
	bool useless = event->type == ENDPOINT_UNREACHABLE || event->type == ENDPOINT_REFUSED ||
		       (event->type == ENDPOINT_REACHES && event->reaches.reason != 0) ||
		       (event->type == ENDPOINT_ENDED && event->ended.why == ENDPOINT_END_REFUSED &&
			       (event->ended.reason == ENDPOINT_RELAY_UNKNOWN ||
				       event->ended.reason == ENDPOINT_RELAY_SILENT));

	if (s->at == NULL || s->sending->accepted || !useless)
		return false;
	leave_own_relay(s, event);
	return true;
}

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct session *session = relay->session;
	struct attempt *s = session->context;

	far_probe_event(&s->probe, event);
	if (is_not_passed_on(s, event) || session_trouble(relay, event, s->sending->accepted))
		return;
	if (event->type == ENDPOINT_CONNECTED && s->at != NULL && !s->passes)
		session_wake(session, host_now_ms() + gate_patience_ms(session->op));
	if (event->type == ENDPOINT_REACHES) {
		s->passes = true;
		send_call(s);
		if (by_address(s))
			send_message(s); // there is contact already
	}
	if (event->type == ENDPOINT_CONNECTED && s->at == NULL && by_address(s))
		send_message(s);
	if (event->call == 0 || event->call != s->call)
		return;
	if (event->type == ENDPOINT_OPENED || event->type == ENDPOINT_DATA)
		s->heard_ms = host_now_ms();
	switch (event->type) {
	case ENDPOINT_OPENED:
		if (s->sending->route.may_store && event->size >= sizeof(LIVE_ANSWER_DEVICES) &&
			memcmp(event->data, LIVE_ANSWER_DEVICES, sizeof(LIVE_ANSWER_DEVICES)) ==
				0) {
			session_finish(session, ROUTE_DEVICES);
			break;
		}
		live_yield(s->live, somebody_talks(s, host_now_ms()), endpoint_driver_now());
		live_opened(s->live, event->data, event->size, endpoint_driver_now());
		look_after(s);
		break;
	case ENDPOINT_DATA:
		if (!is_accepted(s))
			break;
		live_data(s->live, event->data, event->size, endpoint_driver_now());
		look_after(s);
		break;
	case ENDPOINT_PATH_CHANGED:
		if (!is_accepted(s))
			break;
		live_path_changed(s->live, endpoint_driver_now());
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
	struct attempt *s = session->context;
	struct endpoint_usage usage;

	if (is_accepted(s)) {
		look_after(s);
		return;
	}
	if (s->at != NULL && !s->passes) {
		leave_own_relay(s, &silence);
		return;
	}
	endpoint_usage(session->relays[0].core, &usage);
	// Without a lease no invitation has left, so the contact is not to blame.
	if (!usage.connected || link_is_doubtful(session->relays[0].link) ||
		(s->hidden && usage.leases == 0)) {
		session_trouble(&session->relays[0], &silence, false);
		return;
	}
	if (host_now_ms() < s->give_up_ms) {
		if (s->at != NULL)
			far_probe_ask(
				&s->probe, session->relays[0].core, s->at, endpoint_driver_now());
		session_wake(session, s->give_up_ms);
	} else if (far_probe_is_silent(&s->probe)) {
		session_finish(session,
			operation_fail(session->op, BR_UNREACHABLE, REASON(FAR_RELAY_TIMEOUT)));
	} else {
		give_up(s);
	}
}

static void on_interrupted(struct session *session)
{
	struct attempt *s = session->context;

	fail(s, BR_STOPPED, "interrupted",
		REASON_FROM(REASON(INTERRUPTED), PARTLY_ARRIVED,
			REASON_NUMBER(transfer_of(s).arrived),
			REASON_NUMBER(s->sending->offer.size)));
}

static void on_ended(struct session *session)
{
	struct attempt *s = session->context;

	note_thread(s); // an unconfirmed thread ends the one before
	live_free(s->live);
}

// ---- the beginning ----

// Begins the session at op->relays[relay]. Returns NULL if the stage has failed.
static struct attempt *begin_at(struct sending *sending, size_t relay)
{
	struct operation *op = &sending->op;
	struct attempt *s = sending->stage;
	struct identity identity;

	if (admission_of_receiver(op, &op->contact, &s->hybrid) != BR_OK ||
		operation_keys(op, &identity) != BR_OK) {
		operation_resume(op, BR_ERROR);
		return NULL;
	}
	handshake_identity_make(&s->self, identity.identity_seed);
	identity_wipe(&identity);
	s->sending = sending;
	s->session = (struct session){.context = s,
		.event = on_event,
		.due = on_due,
		.interrupted = on_interrupted,
		.ended = on_ended,
		.shares_link = sending->route.transport == ROUTE_RELAY && sending->text != NULL &&
			       !by_address(s) && !op->relays[relay].foreign &&
			       op->br->borrower == NULL,
		// The timer of send_call decides how long it rings.
		.open_timeout_ms = (op->settings.timeout_s + 2 * TIMEOUT_S) * 1000};
	return session_begin(&s->session, op, relay, 1) ? s : NULL;
}

static void begin(struct operation *op)
{
	struct sending *sending = (struct sending *)op;
	const struct route *route = &sending->route;
	const bool passed_on = route->own != ROUTE_NO_RELAY;
	const bool is_last = route->own + 1 == op->self.relay_count &&
			     !exposure_allows(op->privacy, EXPOSURE_ITS_RELAY);

	if (passed_on && (op->relays[route->own].found.address_count == 0 ||
				 (op->relays[route->own].silent && !is_last))) {
		operation_resume(op, ROUTE_UNUSABLE);
		return;
	}
	if (!passed_on)
		gate_words_expose(op, route->its);
	struct attempt *s = begin_at(sending, passed_on ? route->own : OPERATION_ITS + route->its);
	if (s != NULL && passed_on) {
		s->at = op->contact.relays[route->its].key;
		endpoint_connect(s->session.relays[0].core, endpoint_driver_now());
		endpoint_ask_reach(s->session.relays[0].core, s->at, endpoint_driver_now());
		session_wake(
			&s->session, host_now_ms() + (is_last ? sending_wait_ms(sending, LAST_MS)
							      : gate_patience_ms(op)));
	} else if (s != NULL) {
		send_call(s);
	}
}

static void on_hidden(void *context, enum hidden_event event)
{
	struct attempt *s = context;
	char text[HIDING_TEXT_SIZE];

	if (s->session.ending)
		return;
	const struct hidden *hidden = endpoint_driver_base(s->session.relays[0].driver)->hidden;
	if (event == HIDDEN_EVENT_READY) {
		(void)hiding_path(s->session.op, hidden, text);
		send_call(s);
	} else if (event == HIDDEN_EVENT_FAILED && !s->sending->accepted) {
		session_finish(&s->session, hiding_failed(s->session.op, hidden));
	}
}

static void begin_hidden(struct operation *op)
{
	struct sending *sending = (struct sending *)op;
	struct hidden_config config;

	if (!hiding_config(op, &sending->route, &config))
		return;
	struct attempt *s = begin_at(sending, OPERATION_ITS + sending->route.its);
	if (s == NULL)
		return;
	s->hidden = true;
	if (driver_base_hide(
		    endpoint_driver_base(s->session.relays[0].driver), &config, on_hidden, s) != 0)
		fail(s, BR_ERROR, "failed", REASON(NO_MEMORY));
}

const struct sending_transport send_by_relay = {sizeof(struct attempt), begin};
const struct sending_transport send_by_circuit = {sizeof(struct attempt), begin_hidden};
