// SPDX-License-Identifier: BSD-3-Clause
// See send_queue.h.
#include "endpoint/client/send_queue.h"

#include "endpoint/client/mail_file.h"

#include <string.h>
#include <time.h>

// Names what would keep a later round of letters from sending the message, or returns NULL.
static const char *obstacle(
	const struct operation *op, const char *text, const struct contacts *book)
{
	const struct contacts_entry *entry = contacts_find_identity(book, op->contact.identity_key);

	if (text == NULL)
		return "only a text message can be queued: leave out --queue";
	if (strlen(text) > MAIL_TEXT_MAX)
		return "the text is too long for a letter: shorten it, or leave out --queue";
	if ((op->flags & (BR_NOW | BR_BY_ADDRESS)) != 0)
		return "a queued text is sent as a letter: leave out --now and --by-address, or "
		       "leave out --queue";
	if (entry == NULL || entry != contacts_find_delivery(book, op->contact.peer.delivery_key))
		return "a text can be queued only for a stored contact: run relaycall contacts add "
		       "NAME CARD";
	if (entry->blocked)
		return "no text is queued for a blocked contact: run relaycall contacts unblock "
		       "NAME";
	if (contacts_entry_card(entry).relay_count == 0)
		return "the contact's card names no relay: ask the contact for a new card";
	if (op->self.relay_count == 0)
		return "sending a queued text needs your own relay: run relaycall id --relay "
		       "ADDRESS";
	return NULL;
}

int send_queue_check(struct operation *op, const char *text)
{
	const struct contacts *book;
	const int code = operation_contacts(op, &book);

	if (code != BR_OK)
		return code;
	const char *wrong = obstacle(op, text, book);
	contacts_release(book);
	return wrong == NULL ? BR_OK : operation_fail(op, BR_INVALID, "%s", wrong);
}

bool send_queue_has_earlier(struct sending *s)
{
	const struct mail_person to = mail_person_of(&s->op.contact);
	struct mail_file file = {.op = &s->op};

	if (mail_file_read(&file) != 0)
		return false;
	const bool has_earlier = mail_has_queued(&file.state, &to);
	return mail_file_close(&file) == 0 && has_earlier;
}

// Returns true if a relay has taken our prekeys, or has served those of a contact.
static bool has_used_letters(struct sending *s)
{
	struct mail_file file = {.op = &s->op};

	if (mail_file_read(&file) != 0)
		return false;
	const bool has_used = file.state.pile_count > 0 || file.state.writer_count > 0;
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

int send_queue_add(struct sending *s, const char *reason)
{
	const struct mail_person to = mail_person_of(&s->op.contact);
	struct mail_file file = {.op = &s->op};
	uint32_t until = 0;

	if (mail_file_open(&file) != 0)
		return BR_ERROR;
	const int result =
		mail_queue(&file.state, &to, s->id, s->text, (uint32_t)time(NULL), &until);
	if (mail_file_close(&file) != 0)
		return BR_ERROR;
	if (result != 0)
		return operation_fail(&s->op, BR_ERROR, OPERATION_NO_MEMORY);
	if (s->route.failure != ROUTE_UNREACHABLE && !has_used_letters(s))
		operation_warn(&s->op,
			"this device has never used letters, so the relay may keep none: if the "
			"text stays queued, send it without --queue while the contact listens");
	return sending_succeed(s, BR_QUEUED,
		json_pack("{s:s,s:I,s:s}", "result", "queued", "until", (json_int_t)until,
			"message", reason));
}
