// SPDX-License-Identifier: BSD-3-Clause
// See box_text.h. We are registered at our own relay while we wait, because the receipt comes
// there.
#include "endpoint/relaycall/box_text.h"

#include "endpoint/io/box_way.h"
#include "endpoint/mesh/hidden_text.h"
#include "endpoint/relaycall/admission.h"
#include "endpoint/relaycall/hiding_words.h"
#include "endpoint/relaycall/session.h"

#include <jansson.h>
#include <sodium.h>

#include <stdio.h>
#include <string.h>

enum {
	TIMEOUT_S = 60,
	TURN_MS = 12000, // two tries, before the contact's other relay has its turn
};

struct sending {
	struct session session;
	const struct endpoint_contact *contact;
	struct hidden_text text;
	struct box_way *way;
	struct endpoint_contact_relay own;
	size_t number;  // of the contact's relay that the way leads to
	json_t *relays; // of the last box
	uint64_t begun_ms, end_ms;
	bool registered, left;
	bool ready, left_this_way;
};

static int open_way(struct sending *s);

// ---- by boxes ----

static size_t write_text(void *context, uint8_t *address, uint8_t *payload)
{
	struct sending *s = context;
	uint8_t message[HIDDEN_TEXT_HEADER + HIDDEN_TEXT_MAX];
	const struct endpoint_time now = session_now();

	s->text.wants_receipt =
		hidden_boxes_own(box_way_boxes(s->way), now.monotonic_ms, &s->text.relay);
	const size_t size = hidden_text_build(message, &s->text);
	const int result = endpoint_seal_message(
		s->session.relays[0].core, &s->contact->peer, message, size, now, address, payload);
	sodium_memzero(message, sizeof(message));
	return result == 0 ? size + SEALED_MESSAGE_OVERHEAD : 0;
}

static void begin(struct sending *s)
{
	if (s->registered && s->ready && !s->left_this_way)
		hidden_boxes_post(box_way_boxes(s->way), session_now().monotonic_ms);
}

static void on_box(void *context, enum hidden_boxes_event event)
{
	struct sending *s = context;
	struct hidden_boxes *boxes = box_way_boxes(s->way);
	char text[HIDING_TEXT_SIZE];

	if (event == HIDDEN_BOXES_READY) {
		s->ready = true;
		begin(s);
	} else if (event == HIDDEN_BOXES_LEFT) {
		s->left = s->left_this_way = true;
		json_decref(s->relays);
		s->relays = hiding_boxes_json(boxes);
		const char *path = hiding_boxes_path(boxes, text);
		if (s->session.options->verbose)
			relaycall_fail(0, "sent by way of %s", path);
	} else if (!s->left) {
		if (s->session.options->verbose)
			relaycall_fail(0, "not by a box: %s", hidden_boxes_why(boxes));
		session_finish(&s->session, BOX_TEXT_NO_WAY);
	}
}

// ---- the receipt ----

static void confirmed(struct sending *s)
{
	const double seconds = (double)(session_now().monotonic_ms - s->begun_ms) / 1000;

	hidden_boxes_received(box_way_boxes(s->way));
	admission_warn(s->session.options, "for both, add --post-quantum");
	if (s->session.options->json)
		session_print_json(json_pack("{s:s,s:I,s:f,s:b,s:O,s:b}", "result", "sent", "bytes",
			(json_int_t)s->text.size, "seconds", seconds, "confirmed", true, "relays",
			s->relays, "post_quantum", false));
	else
		printf("sent a text, %zu bytes in %.1f s; the contact has it\n", s->text.size,
			seconds);
	session_finish(&s->session, RELAYCALL_OK);
}

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct session *session = relay->session;
	struct sending *s = session->context;

	switch (event->type) {
	case ENDPOINT_REGISTERED:
		s->registered = true;
		begin(s);
		if (s->way != NULL)
			box_way_wake(s->way);
		break;
	case ENDPOINT_REFUSED:
	case ENDPOINT_UNREACHABLE:
		if (!s->left)
			session_finish(session, BOX_TEXT_NO_WAY);
		break;
	case ENDPOINT_MESSAGE:
		if (event->message.sealed &&
			memcmp(event->message.from, &s->contact->peer, sizeof(s->contact->peer)) ==
				0 &&
			hidden_receipt_is(event->data, event->size, s->text.id))
			confirmed(s);
		break;
	default:
		break;
	}
}

static void give_up(struct sending *s, int code, const char *result, const char *text)
{
	if (s->session.options->json)
		session_print_json(json_pack("{s:s,s:s}", "result", result, "message", text));
	relaycall_fail(code, "%s", text);
	session_finish(&s->session, code);
}

static void wake(struct sending *s, uint64_t now_ms)
{
	const uint64_t third_ms = (s->end_ms - s->begun_ms) / 3;
	const uint64_t turn_ms = now_ms + (third_ms < TURN_MS ? third_ms : TURN_MS);
	const bool has_other =
		s->contact->relay_count > 1 && s->contact->relays[!s->number].has_key;

	session_wake(&s->session, has_other && turn_ms < s->end_ms ? turn_ms : s->end_ms);
}

// Sends the text to the contact's other relay. It keeps its id, so the contact shows it once.
static void turn(struct sending *s)
{
	struct box_way *old = s->way;

	s->number = !s->number;
	s->way = NULL;
	if (open_way(s) != 0) {
		s->number = !s->number;
		s->way = old;
		return;
	}
	box_way_close(old);
	s->ready = s->left_this_way = false;
}

static void on_due(struct session *session)
{
	struct sending *s = session->context;
	const uint64_t now_ms = session_now().monotonic_ms;

	if (now_ms < s->end_ms) {
		if (s->left)
			turn(s);
		wake(s, now_ms);
	} else if (s->left) {
		give_up(s, RELAYCALL_PEER, "no answer",
			"no receipt has come in the time given: the contact may be away");
	} else {
		session_finish(session, BOX_TEXT_NO_WAY);
	}
}

static void on_interrupted(struct session *session)
{
	struct sending *s = session->context;

	give_up(s, RELAYCALL_INTERRUPTED, "interrupted",
		s->left ? "interrupted; the text has left, and no receipt has come"
			: "interrupted; nothing has left");
}

static void on_ended(struct session *session)
{
	struct sending *s = session->context;

	box_way_close(s->way);
	s->way = NULL;
	json_decref(s->relays);
	s->relays = NULL;
}

// ---- the beginning ----

static int open_way(struct sending *s)
{
	const struct endpoint_config *config = &s->session.relays[0].config;
	const struct hidden_boxes_calls calls = {
		.context = s, .event = on_box, .write = write_text};
	struct hidden_boxes_config boxes = {.own_count = config->relay_count,
		.own_pinned = s->own.has_key,
		.relay_key = s->contact->relays[s->number].key};

	memcpy(boxes.own, config->relays, sizeof(boxes.own));
	memcpy(boxes.own_key, s->own.key, sizeof(boxes.own_key));
	return box_way_open(&s->way, &s->session.loop, &boxes, &calls);
}

int box_text_send(const struct relaycall_options *options, const struct endpoint_contact *contact,
	size_t first, size_t number, const char *text)
{
	static struct sending s;
	struct identity identity;
	bool made;

	int code = relaycall_identity(options, &identity, &made);
	if (code != RELAYCALL_OK)
		return code;
	const struct endpoint_contact_relay own = identity.relays[first];
	if (identity.relay_count == 0) {
		identity_wipe(&identity);
		return BOX_TEXT_NO_WAY;
	}
	s = (struct sending){.session = {.context = &s,
				     .event = on_event,
				     .due = on_due,
				     .interrupted = on_interrupted,
				     .ended = on_ended},
		.contact = contact,
		.own = own,
		.number = number,
		.text = {.text = text, .size = strlen(text)}};
	randombytes_buf(s.text.id, sizeof(s.text.id));
	code = session_begin(&s.session, options, &identity, &own, 1);
	identity_wipe(&identity);
	if (code != RELAYCALL_OK)
		return code;
	s.begun_ms = session_now().monotonic_ms;
	s.end_ms = s.begun_ms +
		   (options->timeout_s > 0 ? options->timeout_s : TIMEOUT_S) * UINT64_C(1000);
	wake(&s, s.begun_ms);
	if (open_way(&s) == 0)
		endpoint_register(s.session.relays[0].core, session_now());
	else
		session_finish(&s.session, BOX_TEXT_NO_WAY);
	return session_run(&s.session);
}
