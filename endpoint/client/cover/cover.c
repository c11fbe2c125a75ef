// SPDX-License-Identifier: BSD-3-Clause
// See cover.h.
#include "endpoint/client/cover/cover.h"

#include "endpoint/client/cover/cover_relays.h"
#include "endpoint/client/cover/cover_texts.h"

#include <sodium.h>

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

// A wait is LEAST_MS and a number of mean intervals.
enum {
	LEAST_MS = 4000,
	AGAIN = 10,    // until a text is sent again
	HOLD = 24,     // at the relay, for the next loop; the chance of a longer gap is below e^-12
	READ = 120,    // until the records are read anew
	READ_SOON = 4, // the same while relays are missing
};

// The traffic at one own relay.
struct flow {
	struct cover *cover;
	struct session_relay *relay;
	struct box_way *way;
	uint64_t read_ms; // of the next reading
	bool registered;
	bool runs, failed, not_held; // as last reported
};

struct cover {
	struct session *session;
	struct receipts *receipts;
	struct cover_texts texts;
	struct cover_relays relays;
	struct flow flows[ENDPOINT_CONTACT_RELAYS_MAX];
	struct timer timer;
	double due_ms;
};

struct sealed {
	uint8_t address[ENDPOINT_ADDRESS_SIZE], payload[BOX_PAYLOAD_MAX];
};

static const uint8_t chaff[THREADED_BOX_SIZE];

static uint64_t wait_ms(const struct cover *c, uint64_t intervals)
{
	return LEAST_MS + intervals * c->session->op->settings.cover_interval_ms;
}

// ---- reports ----

static void report_running(struct flow *f)
{
	f->runs = true;
	f->failed = false;
	operation_emit_reason(f->cover->session->op, BR_NOTICE, json_pack("{s:b}", "covered", true),
		REASON(COVER_RUNS, f->relay->text));
}

static void report_failure(struct flow *f, struct reason why)
{
	if (!f->failed)
		operation_warn(
			f->cover->session->op, REASON_FROM(why, COVER_STALLED, f->relay->text));
	f->runs = false;
	f->failed = true;
}

// ---- records ----

static void read_records(struct flow *f)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *contacts;
	const bool loaded = contacts_hold(f->cover->session->op->contacts, &contacts, error) == 0;

	f->read_ms = ENDPOINT_NEVER;
	cover_relays_read(&f->cover->relays, loaded ? contacts : &(struct contacts){0},
		box_way_boxes(f->way), host_now_ms());
	contacts_release(contacts);
	box_way_wake(f->way);
}

static void on_box(void *context, enum hidden_boxes_event event)
{
	struct flow *f = context;
	const struct hidden_boxes *boxes = box_way_boxes(f->way);
	const bool complete = event == HIDDEN_BOXES_READY &&
			      cover_relays_store(&f->cover->relays, boxes, host_now_ms());

	if (event == HIDDEN_BOXES_FAILED)
		report_failure(f, reason_make(hidden_boxes_why(boxes), NULL));
	f->read_ms = host_now_ms() + wait_ms(f->cover, complete && !f->failed ? READ : READ_SOON);
}

// ---- one box ----

static bool seal(const struct flow *f, const struct endpoint_peer *to,
	const uint8_t message[static THREADED_BOX_SIZE], struct sealed *out)
{
	return endpoint_seal_message(f->relay->core, to, message, THREADED_BOX_SIZE,
		       endpoint_driver_now(), out->address, out->payload) == 0;
}

static bool send_to(const struct flow *f, const struct endpoint_peer *to,
	const struct box_relay *relay, const uint8_t message[static THREADED_BOX_SIZE])
{
	struct sealed sealed;

	return seal(f, to, message, &sealed) &&
	       hidden_boxes_send(box_way_boxes(f->way), relay, sealed.address, sealed.payload,
		       BOX_PAYLOAD_MAX, host_now_ms()) == 0;
}

static bool send_chaff(const struct flow *f, bool loop, uint8_t hold_s)
{
	struct hidden_boxes *boxes = box_way_boxes(f->way);
	struct sealed sealed;

	if (!seal(f, &f->cover->session->op->self.peer, chaff, &sealed))
		return false;
	return (loop ? hidden_boxes_loop(
			       boxes, sealed.address, sealed.payload, hold_s, host_now_ms())
		     : hidden_boxes_send_dummy(boxes, sealed.payload, host_now_ms())) == 0;
}

static bool send_receipt(const struct flow *f)
{
	struct receipts *receipts = f->cover->receipts;
	struct receipt receipt;

	if (!receipts_take(receipts, &receipt))
		return false;
	receipts->unsent = !send_to(f, &receipt.to, &receipt.relay, receipt.message);
	return !receipts->unsent;
}

// Sends the text to the contact's relays in turn.
static bool send_text(const struct flow *f, struct cover_text *text, const struct box_relay *own)
{
	const struct hidden_boxes *boxes = box_way_boxes(f->way);
	const struct cover_request *request = &text->request;
	struct cover_reply reply = {.status = COVER_LEFT};
	uint8_t message[THREADED_BOX_SIZE];
	struct box_relay relay;
	bool near;

	boxed_text_seal(&request->text, own, message);
	text->due_ms = host_now_ms() + wait_ms(f->cover, AGAIN);
	for (unsigned i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX; i++) {
		const uint8_t *key =
			request->relays[(text->tries + i) % ENDPOINT_CONTACT_RELAYS_MAX];
		if (!cover_relays_find(&f->cover->relays, boxes, key, host_now_ms(), &relay) ||
			!send_to(f, &request->to, &relay, message))
			continue;
		text->tries++;
		reply.count = (uint8_t)hidden_boxes_path(boxes, reply.names, &near);
		reply.near = near;
		cover_text_reply(text, &reply);
		return true;
	}
	if (text->tries == 0)
		cover_text_reply(text, &(struct cover_reply){.status = COVER_NO_PATH});
	return false;
}

static void send_box(struct flow *f, struct cover_text *text)
{
	const bool loop = !f->runs || randombytes_uniform(2) == 0;
	struct box_relay own;

	if (!f->registered || !hidden_boxes_own(box_way_boxes(f->way), host_now_ms(), &own))
		return;
	if (!loop && (send_receipt(f) || (text != NULL && send_text(f, text, &own))))
		return;
	if (!send_chaff(f, loop, (uint8_t)(wait_ms(f->cover, HOLD) / 1000))) {
		if (!f->failed)
			f->read_ms = host_now_ms() + wait_ms(f->cover, READ_SOON);
		report_failure(f, REASON(BOX_TOO_FEW_RELAYS));
	} else if (!f->runs) {
		report_running(f);
	}
}

// ---- the times ----

static bool all_failed(const struct cover *c)
{
	for (size_t i = 0; i < c->session->relay_count; i++)
		if (!c->flows[i].failed)
			return false;
	return true;
}

// Sends one box. The times are a Poisson process that counts from the last due time, so the work
// for a text moves no later box.
static void on_due(void *context)
{
	struct cover *c = context;
	const uint32_t count = (uint32_t)c->session->relay_count;
	const double chance = (randombytes_random() + 1.0) / 4294967296.0;
	struct flow *f = &c->flows[randombytes_uniform(count)];
	struct cover_text *text = cover_texts_next(&c->texts, host_now_ms());

	send_box(f, text);
	if (text != NULL && text->tries == 0 && all_failed(c))
		cover_text_reply(text, &(struct cover_reply){.status = COVER_NO_PATH});
	if (host_now_ms() >= f->read_ms)
		read_records(f);
	const double now = (double)host_now_ms();
	if (c->due_ms + LEAST_MS < now) // the process was suspended
		c->due_ms = now;
	c->due_ms -= log(chance) * c->session->op->settings.cover_interval_ms / count;
	timer_start_at(&c->timer, on_due, (uint64_t)c->due_ms);
}

// ---- the listener's hooks ----

bool cover_event(
	struct cover *cover, const struct session_relay *relay, const struct endpoint_event *event)
{
	if (cover == NULL)
		return false;
	struct operation *op = cover->session->op;
	struct flow *f = &cover->flows[relay - cover->session->relays];

	if (event->type == ENDPOINT_REGISTERED)
		f->registered = true;
	// The relay may have been restarted, which changes its box keys.
	if (f->runs && (event->type == ENDPOINT_REGISTERED || event->type == ENDPOINT_UNREACHABLE))
		f->read_ms = 0;
	if (event->type != ENDPOINT_MESSAGE || !event->message.sealed)
		return false;
	if (event->size != sizeof(chaff) || !sodium_is_zero(event->data, event->size) ||
		memcmp(event->message.from, &op->self.peer, sizeof(op->self.peer)) != 0)
		return cover_texts_confirm(&cover->texts, event->data, event->size);
	if (!f->not_held)
		operation_warn(op, REASON(COVER_NOT_INCOMING, relay->text));
	f->not_held = true;
	return true;
}

int cover_reserve(struct operation *op, int *socket)
{
	*socket = cover_socket_listen(op);
	if (*socket >= 0)
		return BR_OK;
	return operation_fail(op, BR_ERROR,
		*socket == -EADDRINUSE ? REASON(COVER_RUNS_ELSEWHERE)
				       : REASON(COVER_NOT_STARTED, strerror(-*socket)));
}

struct cover *cover_begin(struct session *session, struct receipts *receipts, int *socket)
{
	struct operation *op = session->op;
	struct cover *c = calloc(1, sizeof(*c));

	if (c == NULL) {
		operation_warn(op, REASON(NO_MEMORY));
		return NULL;
	}
	c->session = session;
	c->receipts = receipts;
	c->texts.listening = *socket;
	*socket = -1;
	timer_init(&c->timer, op->host, c);
	for (size_t i = 0; i < session->relay_count; i++) {
		struct flow *f = &c->flows[i];
		*f = (struct flow){.cover = c, .relay = &session->relays[i]};
		const int result = receipts_open_way(&f->way, f->relay,
			&(struct hidden_boxes_calls){.context = f, .event = on_box});
		if (result != 0) {
			operation_warn(op, REASON(NO_SOCKET, strerror(-result)));
			cover_end(c);
			return NULL;
		}
		read_records(f);
	}
	receipts->cover_wait_ms = wait_ms(c, HOLD);
	timer_start(&c->timer, on_due, 0);
	return c;
}

void cover_end(struct cover *cover)
{
	if (cover == NULL)
		return;
	for (size_t i = 0; i < cover->session->relay_count; i++) {
		if (cover->flows[i].runs)
			(void)send_chaff(&cover->flows[i], true, 0); // ends the holding
		box_way_close(cover->flows[i].way);
	}
	cover_texts_end(&cover->texts);
	timer_close(&cover->timer, free);
}
