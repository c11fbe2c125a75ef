// SPDX-License-Identifier: BSD-3-Clause
// See send_queue.h.
#include "endpoint/client/send/send_queue.h"

#include "endpoint/client/store/arrival.h"
#include "endpoint/client/identity/introduction.h"
#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/client/base/private.h"

#include <sodium.h>
#include <string.h>
#include <time.h>

// Names what would keep a later round of letters from sending the message, or returns UNSPECIFIED.
static struct reason obstacle(
	const struct operation *op, const char *text, uint64_t size, const struct contacts *book)
{
	const struct contacts_entry *entry = contacts_find_identity(book, op->contact.identity_key);

	if (text == NULL)
		return REASON(QUEUE_NO_FILES);
	if (size > MAIL_TEXT_MAX)
		return REASON(QUEUE_TEXT_TOO_LONG);
	if ((op->flags & (BR_NOW | BR_BY_ADDRESS)) != 0)
		return REASON(QUEUE_BAD_FLAGS);
	if (entry == NULL || entry != contacts_find_delivery(book, op->contact.peer.delivery_key))
		return REASON(QUEUE_NEEDS_CONTACT);
	if (entry->blocked)
		return REASON(QUEUE_BLOCKED);
	if (contacts_entry_card(entry).relay_count == 0)
		return REASON(QUEUE_NEEDS_FAR_RELAY);
	if (op->self.relay_count == 0)
		return REASON(NO_RELAY);
	return REASON(UNSPECIFIED);
}

int send_queue_check(struct sending *s, const char *text)
{
	struct operation *op = &s->op;
	const struct contacts *book;
	int code = introduction_store(op);

	if (code == BR_OK)
		code = operation_contacts(op, &book);
	if (code != BR_OK)
		return code;
	const struct reason wrong = obstacle(op, text, s->offer.size, book);
	contacts_release(book);
	s->is_queueable = wrong.code == REASON_UNSPECIFIED;
	return s->is_queueable ? BR_OK : operation_fail(op, BR_INVALID, wrong);
}

bool send_queue_has_earlier(struct sending *s)
{
	const struct mail_person to = mail_person_of(&s->op.contact);
	struct mail_file file = {.op = &s->op};

	if (mail_file_read(&file) != 0)
		return false;
	const bool has_earlier = mail_has_unexpired_queued(&file.state, &to, (uint32_t)time(NULL));
	return mail_file_close(&file) == 0 && has_earlier;
}

// Returns true if a relay has taken our prekeys, or has served those of a contact.
static bool has_used_letters(struct sending *s)
{
	struct mail_file file = {.op = &s->op};

	if (mail_file_read(&file) != 0)
		return false;
	const bool has_used = file.state.prekey_batch_count > 0 || file.state.writer_count > 0;
	return mail_file_close(&file) == 0 && has_used;
}

bool send_queue_takes(struct sending *s, const struct mailing_result *result)
{
	if ((s->op.flags & BR_QUEUE) == 0 || result->code == BR_STOPPED)
		return false;
	// A relay that answers calls and declines letters will not take the text later. A closed
	// TCP port may be an outage.
	if (!result->reached && !result->has_outage && s->route.failure != ROUTE_UNREACHABLE &&
		s->route.failure != ROUTE_DEVICES)
		return false;
	switch (result->trouble) {
	case MAIL_NO_TROUBLE:
		return result->code == BR_UNREACHABLE;
	case MAIL_BUSY:
	case MAIL_QUEUE_FULL:
	case MAIL_SHARE_FULL:
	case MAIL_FLOODED:
	case MAIL_DISK_FULL:
		return true;
	default:
		return false;
	}
}

// Queues the user's card, if the contact needs it for an answer.
static void introduce(struct operation *op, struct mail_state *state, const struct mail_person *to)
{
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	const struct contacts *book;
	uint8_t id[MAIL_ID_SIZE];
	uint32_t until;

	if (!op->settings.introduce || operation_contacts(op, &book) != BR_OK)
		return;
	const bool is_due = introduction_is_due(op, book);
	contacts_release(book);
	if (!is_due || endpoint_contact_format(&op->self, card) != 0)
		return;
	randombytes_buf(id, sizeof(id));
	const struct letter_content content = {.kind = 'c',
		.time = (uint32_t)time(NULL),
		.data = (const uint8_t *)card,
		.size = strlen(card),
		.id = id};
	if (mail_queue(state, to, &content, &until) == 0)
		introduction_note(op);
}

int send_queue_add(struct sending *s, struct reason why)
{
	const struct mail_person to = mail_person_of(&s->op.contact);
	struct mail_file file = {.op = &s->op};
	char text[REASON_SIZE], name[ARRIVAL_NAME_SIZE];
	uint32_t until = 0;
	const struct letter_content content = {.kind = s->kind,
		.time = (uint32_t)time(NULL),
		.data = (const uint8_t *)s->text,
		.size = (size_t)s->offer.size,
		.id = s->id};

	s->is_queueable = false;
	if (mail_file_open(&file) != 0)
		return BR_ERROR;
	introduce(&s->op, &file.state, &to);
	const int result = mail_queue(&file.state, &to, &content, &until);
	if (mail_file_close(&file) != 0)
		return BR_ERROR;
	if (result != 0)
		return operation_fail(&s->op, BR_ERROR, REASON(NO_MEMORY));
	if (s->route.failure != ROUTE_UNREACHABLE && !has_used_letters(s))
		operation_warn(&s->op, REASON(QUEUE_UNTRIED));
	(void)br_accept(s->op.br, s->op.br->receiver); // the relay may be back
	return sending_succeed(s, BR_QUEUED,
		json_pack("{s:s,s:I,s:s,s:s,s:s}", "result", "queued", "until", (json_int_t)until,
			"message", operation_describe(&s->op, &why, text), "reason",
			reason_name(why.code), "to",
			arrival_name(&s->op, &(struct arrival_from){.identity_key = to.identity},
				name)));
}
