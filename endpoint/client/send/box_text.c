// SPDX-License-Identifier: BSD-3-Clause
// Sends a short hidden text message by a box (endpoint/mesh/box.h). See sending.h. The client is
// registered at its own relay while it waits, because the receipt comes there by another box.

#include "endpoint/io/box_way.h"
#include "endpoint/messages/boxed.h"
#include "endpoint/client/send/sending.h"
#include "endpoint/client/relay/hiding.h"
#include "endpoint/client/relay/session.h"

#include <jansson.h>

#include <string.h>

enum {
	TIMEOUT_S = 40,  // half of it covers the third try, which a restarted relay needs
	TURN_MS = 12000, // two tries, before the contact's other relay has its turn
};

struct boxing {
	struct session session;
	struct sending *sending;
	const struct endpoint_contact *contact;
	struct boxed_text text;
	struct box_way *way;
	size_t number;  // of the contact's relay that the way leads to
	json_t *relays; // of the last box
	uint64_t begun_ms, end_ms;
	bool registered, left;
	bool ready, left_this_way;
};

static int open_way(struct boxing *s);

// ---- by boxes ----

static size_t write_text(void *context, uint8_t *address, uint8_t *payload)
{
	struct boxing *s = context;
	uint8_t message[THREADED_BOX_SIZE];
	struct box_relay own;
	const struct endpoint_time now = endpoint_driver_now();
	const bool has_own = hidden_boxes_own(box_way_boxes(s->way), now.monotonic_ms, &own);

	boxed_text_seal(&s->text, has_own ? &own : NULL, message);
	const int result = endpoint_seal_message(s->session.relays[0].core, &s->contact->peer,
		message, sizeof(message), now, address, payload);
	return result == 0 ? BOX_PAYLOAD_MAX : 0;
}

static void begin(struct boxing *s)
{
	if (s->registered && s->ready && !s->left_this_way)
		hidden_boxes_post(box_way_boxes(s->way), host_now_ms());
}

static void on_box(void *context, enum hidden_boxes_event event)
{
	struct boxing *s = context;
	struct hidden_boxes *boxes = box_way_boxes(s->way);
	char text[HIDING_TEXT_SIZE];

	if (event == HIDDEN_BOXES_READY) {
		s->ready = true;
		begin(s);
	} else if (event == HIDDEN_BOXES_LEFT) {
		s->left = s->left_this_way = true;
		json_decref(s->relays);
		s->relays = hiding_boxes_json(boxes);
		const char *path = hiding_boxes_path(s->session.op, boxes, text);
		if (s->session.op->settings.verbose)
			operation_warn(s->session.op, REASON(BOX_SENT, path));
	} else if (!s->left) {
		if (s->session.op->settings.verbose)
			operation_warn(s->session.op,
				REASON_FROM(reason_make(hidden_boxes_why(boxes), NULL), NO_BOX));
		session_finish(&s->session, ROUTE_UNUSABLE);
	}
}

// ---- the receipt ----

static void confirmed(struct boxing *s)
{
	const double seconds = (double)(host_now_ms() - s->begun_ms) / 1000;

	hidden_boxes_received(box_way_boxes(s->way));
	json_t *fields = json_pack("{s:s,s:f,s:b,s:O,s:b}", "result", "sent", "seconds", seconds,
		"confirmed", true, "relays", s->relays, "post_quantum", true);
	session_finish(&s->session, sending_succeed(s->sending, BR_DELIVERED, fields));
}

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct session *session = relay->session;
	struct boxing *s = session->context;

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
			session_finish(session, ROUTE_UNUSABLE);
		break;
	case ENDPOINT_MESSAGE:
		if (boxed_text_is_confirmed(&s->text, event->data, event->size))
			confirmed(s);
		break;
	default:
		break;
	}
}

static void wake(struct boxing *s, uint64_t now_ms)
{
	const uint64_t third_ms = (s->end_ms - s->begun_ms) / 3;
	const uint64_t turn_ms = now_ms + (third_ms < TURN_MS ? third_ms : TURN_MS);
	const bool has_other =
		s->contact->relay_count > 1 && s->contact->relays[!s->number].has_key;

	session_wake(&s->session, has_other && turn_ms < s->end_ms ? turn_ms : s->end_ms);
}

// Sends the text to the contact's other relay. It keeps its id, so the contact shows it once.
static void turn(struct boxing *s)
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
	struct boxing *s = session->context;
	const uint64_t now_ms = host_now_ms();

	if (now_ms < s->end_ms) {
		if (s->left)
			turn(s);
		wake(s, now_ms);
	} else {
		session_finish(session, s->left ? ROUTE_SILENT : ROUTE_UNUSABLE);
	}
}

static void on_interrupted(struct session *session)
{
	struct boxing *s = session->context;

	s->sending->may_have_arrived = s->left;
	session_finish(session, sending_fail(s->sending, BR_STOPPED, "interrupted",
					s->left ? REASON_FROM(REASON(INTERRUPTED), SENT_UNCONFIRMED)
						: REASON_FROM(REASON(INTERRUPTED), NOTHING_SENT)));
}

static void on_ended(struct session *session)
{
	struct boxing *s = session->context;

	box_way_close(s->way);
	s->way = NULL;
	json_decref(s->relays);
	s->relays = NULL;
}

// ---- the beginning ----

static int open_way(struct boxing *s)
{
	const struct endpoint_config *config = &s->session.relays[0].config;
	const struct hidden_boxes_calls calls = {
		.context = s, .event = on_box, .write = write_text};
	struct hidden_boxes_config boxes = {.own_count = config->relay_count,
		.own_pinned = config->relay_key_pinned,
		.relay_key = s->contact->relays[s->number].key};

	memcpy(boxes.own, config->relays, sizeof(boxes.own));
	memcpy(boxes.own_key, config->relay_key, sizeof(boxes.own_key));
	return box_way_open(&s->way, s->session.op->host->loop, &boxes, &calls);
}

static void begin_stage(struct operation *op)
{
	struct sending *sending = (struct sending *)op;
	struct boxing *s = sending->stage;
	const unsigned timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;

	*s = (struct boxing){.session = {.context = s,
				     .event = on_event,
				     .due = on_due,
				     .interrupted = on_interrupted,
				     .ended = on_ended},
		.sending = sending,
		.contact = &op->contact,
		.number = sending->route.its};
	memcpy(s->text.text, sending->text, sending->offer.size);
	memcpy(s->text.key, sending->thread_key, sizeof(s->text.key));
	memcpy(s->text.id, sending->id, sizeof(s->text.id));
	if (!session_begin(&s->session, op, sending->route.own, 1))
		return;
	s->begun_ms = host_now_ms();
	s->end_ms = s->begun_ms + timeout_s * UINT64_C(1000) / 2; // a session gets the other half
	wake(s, s->begun_ms);
	if (open_way(s) == 0)
		endpoint_register(s->session.relays[0].core, endpoint_driver_now());
	else
		session_finish(&s->session, ROUTE_UNUSABLE);
}

const struct sending_transport send_by_box = {sizeof(struct boxing), begin_stage};
