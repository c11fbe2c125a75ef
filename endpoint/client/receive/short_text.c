// SPDX-License-Identifier: BSD-3-Clause
// See short_text.h.
#include "endpoint/client/receive/short_text.h"

#include "endpoint/client/base/admission.h"
#include "endpoint/client/store/arrival.h"
#include "endpoint/core/sealed_message.h"

#include <sodium.h>

#include <string.h>

struct opened {
	const struct endpoint_peer *from;
	const struct threads_entry *thread; // NULL: X25519 alone
	struct threaded plain;
	const uint8_t *content;
	size_t size;
	char text[ENDPOINT_TEXT_MAX + 1];
};

static bool open_threaded(struct operation *op, const struct threads *threads, struct opened *m)
{
	const struct arrival_from from = {.delivery_key = m->from->delivery_key};
	char name[ARRIVAL_NAME_SIZE];

	for (size_t i = 0; i < threads->count; i++) {
		const struct threads_entry *entry = &threads->entries[i];
		if (threads_receives(entry, op->self.identity_key, m->from) &&
			threaded_open(entry->key, m->content, m->size, &m->plain)) {
			m->thread = entry;
			m->content = m->plain.content;
			m->size = m->plain.size;
			return true;
		}
	}
	// A box may be a receipt for a sender with our identity. If it is a text, its sender
	// notices.
	if (!threaded_is_box(m->content, m->size) && admission_of_invitation(op, m->from))
		operation_warn(op, REASON(SHORT_TEXT_KEY_LOST, arrival_name(op, &from, name)));
	return false;
}

static struct receipt make_receipt(struct opened *m, const struct hidden_text *box)
{
	struct receipt receipt = {.to = *m->from, .relay = box->relay};

	hidden_receipt_build(m->plain.content, box->id);
	m->plain.size = HIDDEN_RECEIPT_SIZE;
	threaded_seal_box(m->thread->key, &m->plain, receipt.message);
	return receipt;
}

static enum short_text take(
	struct receipts *receipts, struct session_relay *relay, struct opened *m)
{
	struct operation *op = relay->session->op;
	struct hidden_text box = {0};
	const bool by_box = hidden_text_parse(m->content, m->size, &box);
	const int length =
		by_box ? (int)box.size : endpoint_read_text(m->content, m->size, m->text);
	const struct arrival_from from = {.delivery_key = m->from->delivery_key,
		.identity_key = m->thread != NULL ? m->thread->identity_key : NULL,
		.id = m->plain.id,
		.live = true};
	char name[ARRIVAL_NAME_SIZE];

	if (by_box && m->thread == nullptr) {
		if (admission_of_invitation(op, m->from))
			operation_warn(op, REASON(SENDER_TOO_OLD, arrival_name(op, &from, name)));
		return SHORT_TEXT_DROPPED;
	}
	if (length < 0 || !admission_of_message(op, from.identity_key, m->from))
		return SHORT_TEXT_DROPPED;
	if (by_box)
		memcpy(m->text, box.text, box.size);
	if (m->thread == NULL)
		memcpy(m->plain.id, endpoint_message_id(relay->core), sizeof(m->plain.id));
	const bool repeat = arrival_is_repeat(op, &from);
	if (!repeat && !arrival_text(op, &from, m->text, (size_t)length))
		return SHORT_TEXT_NOT_TAKEN;
	if (box.wants_receipt) {
		const struct receipt receipt = make_receipt(m, &box);
		receipts_confirm(receipts, relay, &receipt, repeat);
	}
	if (repeat)
		return SHORT_TEXT_DROPPED;
	return by_box ? SHORT_TEXT_CONFIRMING : SHORT_TEXT_TAKEN;
}

enum short_text short_text_receive(
	struct receipts *receipts, struct session_relay *relay, const struct endpoint_event *event)
{
	struct operation *op = relay->session->op;
	struct opened m = {
		.from = event->message.from, .content = event->data, .size = event->size};
	const bool threaded = threaded_is(m.content, m.size);
	enum short_text result = SHORT_TEXT_DROPPED;
	struct threads threads = {0};

	if (!event->message.sealed)
		return result;
	// A box would reach this device alone. Its sender goes on with a session, and learns of the
	// others.
	if (threaded && threaded_is_box(m.content, m.size) && operation_has_devices(op))
		return result;
	if (threaded)
		threads_load(&threads, op->storage, endpoint_driver_now().wall_s);
	if (!threaded || open_threaded(op, &threads, &m))
		result = take(receipts, relay, &m);
	threads_free(&threads);
	sodium_memzero(&m, sizeof(m));
	return result;
}
