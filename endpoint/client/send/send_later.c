// SPDX-License-Identifier: BSD-3-Clause
// Sends a message as a letter, which the contact's relay keeps. See sending.h.
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/identity/introduction.h"
#include "endpoint/client/mailbox/mail_round.h"
#include "endpoint/client/base/online.h"
#include "endpoint/client/send/send_queue.h"

#include <sodium.h>
#include <string.h>

enum { TIMEOUT_S = 60 };

struct letter_stage {
	struct mail_round round;
	char card[ENDPOINT_CONTACT_TEXT_SIZE]; // the user's, if this stage leaves it; else empty
};

static int report_stored(struct sending *s, uint32_t until)
{
	const struct arrival_from to = {.identity_key = s->op.contact.identity_key};
	const char *why = s->route.failure == ROUTE_UNREACHABLE || s->route.failure == ROUTE_DEVICES
				  ? NULL
			  : s->route.failure == ROUTE_ABSENT ? "absent"
							     : "silent";
	char name[ARRIVAL_NAME_SIZE];

	return sending_succeed(s, BR_STORED,
		json_pack("{s:s,s:I,s:s,s:s*}", "result", "kept", "until", (json_int_t)until, "to",
			arrival_name(&s->op, &to, name), "why", why));
}

// The letter has left all the same: a first device that is restored from a backup also lists too
// few devices, and contacts accept those.
static int report_removed(struct sending *s, const struct mailing_result *result)
{
	if (result->is_displaced)
		operation_warn(&s->op, REASON(DEVICE_DISPLACED));
	operation_warn(&s->op, REASON(SENDER_REMOVED));
	s->may_have_arrived = true;
	return sending_fail_as_noticed(s, BR_ERROR, "removed");
}

static int on_done(struct operation *op, const struct mailing_result *result)
{
	struct sending *s = (struct sending *)op;

	if (result->kept_until != 0)
		return result->is_removed || result->is_displaced
			       ? report_removed(s, result)
			       : report_stored(s, result->kept_until);
	if (result->code == BR_OK) // a notice has the reason
		return BR_ERROR;
	s->may_have_arrived |= result->unsure;
	if (send_queue_takes(s, result))
		return send_queue_add(s, result->why);
	if (s->route.failure == ROUTE_DEVICES && !result->unsure && result->code != BR_STOPPED &&
		result->trouble != MAIL_BAD_KEYS) {
		operation_warn(op, REASON_FROM(result->why, FIRST_DEVICE_ONLY));
		return ROUTE_UNUSABLE;
	}
	if ((op->flags & BR_LATER) == 0 && !result->reached) {
		if (s->route.failure != ROUTE_UNREACHABLE &&
			!exposure_allows(op->privacy, EXPOSURE_ITS_RELAY))
			operation_warn(op, REASON_FROM(result->why, LETTER_NOT_STORED));
		return ROUTE_UNUSABLE;
	}
	return sending_fail(s, result->code,
		result->code == BR_STOPPED ? "interrupted" : "not kept", result->why);
}

static int on_introduced(struct operation *op, const struct mailing_result *result)
{
	struct mailing_result of_message = *result;

	((struct sending *)op)->introduced = true;
	if (result->kept_until != 0)
		introduction_note(op);
	if (result->kept_until != 0 || result->code == BR_PEER) // the message has its own result
		return BR_RUNNING;
	of_message.unsure = false;
	return on_done(op, &of_message);
}

// Applies the changes of the contact since the message began to wait, and fills in stage->card.
static int prepare(struct sending *s, struct letter_stage *stage)
{
	struct operation *op = &s->op;
	const struct contacts *book;

	if (operation_contacts(op, &book) != BR_OK)
		return BR_ERROR;
	const struct contacts_entry *entry = contacts_find_identity(book, op->contact.identity_key);
	const bool is_removed = entry == NULL && op->settings.introduce;
	if (operation_privacy(op, entry) > op->privacy)
		op->privacy = operation_privacy(op, entry);
	if (entry != NULL && op->settings.introduce)
		op->contact = contacts_entry_card(entry);
	if (!s->introduced && s->kind != 'c' && introduction_is_due(op, book))
		(void)endpoint_contact_format(&op->self, stage->card); // fails without a relay
	contacts_release(book);
	return is_removed ? operation_fail(op, BR_INVALID, REASON(UNKNOWN_IDENTITY)) : BR_OK;
}

static void on_progress(struct operation *op, uint64_t bytes)
{
	sending_progress((struct sending *)op, "to the relay", bytes);
}

static void begin(struct operation *op)
{
	struct sending *s = (struct sending *)op;
	struct letter_stage *stage = s->stage;
	struct mail_round *round = &stage->round;
	const unsigned timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;
	// After a call, the relay has just answered or is silent, so one try is enough.
	// The same holds if the outbox can wait in our place.
	const bool waits = (op->flags & BR_LATER) != 0 &&
			   ((op->flags & BR_QUEUE) == 0 || op->settings.timeout_s > 0);
	const unsigned patience_ms = waits ? timeout_s * 1000 : 1;
	const int code = prepare(s, stage);

	if (code != BR_OK) {
		operation_resume(op, code);
		return;
	}
	if ((op->flags & BR_QUEUE) != 0 && online_is_lost(op)) {
		operation_resume(op, send_queue_add(s, REASON(OFFLINE)));
		return;
	}
	*round = (struct mail_round){.op = op, .done = on_done};
	if (!mail_round_begin(round))
		return;
	if (stage->card[0] != 0) {
		uint8_t id[MAIL_ID_SIZE];
		randombytes_buf(id, sizeof(id));
		round->done = on_introduced;
		mailing_leave_text(round->mailing, id, &op->contact, 'c', stage->card,
			strlen(stage->card), patience_ms);
	} else if (s->text != NULL) {
		mailing_leave_text(round->mailing, s->id, &op->contact, s->kind, s->text,
			(size_t)s->offer.size, patience_ms);
	} else {
		round->progress = on_progress;
		mailing_leave_file(round->mailing, s->id, &op->contact, s->offer.name, &s->file,
			s->offer.size, patience_ms);
	}
}

const struct sending_transport send_letter = {sizeof(struct letter_stage), begin};
