// SPDX-License-Identifier: BSD-3-Clause
// See outbox.h.
#include "endpoint/client/mailbox/outbox.h"

#include "endpoint/client/store/arrival.h"
#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/client/mailbox/mail_words.h"
#include "endpoint/client/base/private.h"
#include "endpoint/transfer.h"

#include <jansson.h>
#include <sodium.h>

#include <stdio.h>
#include <string.h>
#include <time.h>

static bool is_received(const struct mail_sent *sent)
{
	return sent->state == MAIL_RECEIVED || sent->received != 0;
}

const char *outbox_state(const struct mail_sent *sent)
{
	if (is_received(sent))
		return "received";
	if (sent->state == MAIL_REFUSED)
		return "refused";
	if (sent->state == MAIL_QUEUED) // our clock alone cannot tell that it will never leave
		return "queued";
	if (sent->state == MAIL_EXPIRED || sent->expiry < time(NULL))
		return "expired";
	return sent->state == MAIL_STORED ? "stored" : "unsure";
}

// True: only how it begins is known. A character that was cut in two is left out.
static bool title_of(const struct mail_sent *sent, char title[static MAIL_TITLE_SIZE])
{
	const size_t size = MAIL_TITLE_SIZE - 1;
	size_t last = size - 1;

	memcpy(title, sent->title, MAIL_TITLE_SIZE);
	if (strlen(title) < size)
		return false;
	while (last > size - 4 && ((unsigned char)title[last] & 0xc0) == 0x80)
		last--;
	const unsigned char first = (unsigned char)title[last];
	const size_t whole = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
	if (size - last < whole)
		title[last] = 0;
	return true;
}

json_t *outbox_fields(const struct contacts *book, const struct mail_sent *sent)
{
	const struct arrival_from to = {
		.delivery_key = sent->to.delivery, .identity_key = sent->to.identity};
	char name[ARRIVAL_NAME_SIZE], id[2 * MAIL_ID_SIZE + 1], title[MAIL_TITLE_SIZE];
	json_t *line =
		json_pack("{s:s,s:s,s:s,s:I,s:I,s:I,s:s}", "to", arrival_name_in(book, &to, name),
			"id", sodium_bin2hex(id, sizeof(id), sent->id, sizeof(sent->id)), "kind",
			mail_words_kind(sent->kind), "bytes", (json_int_t)sent->size, "time",
			(json_int_t)sent->time, "until", (json_int_t)sent->expiry, "state",
			outbox_state(sent));

	if (title_of(sent, title))
		json_object_set_new(line, "shortened", json_true());
	json_t *string = json_string(title);
	if (string == NULL) { // no UTF-8
		endpoint_printable(title, false);
		string = json_string(title);
	}
	json_object_set_new(line, sent->kind == 'f' ? "name" : "text", string);
	if (is_received(sent))
		json_object_set_new(line, "received", json_integer(sent->received));
	return line;
}

int outbox_list(struct br *br, outbox_fn *each, void *context)
{
	struct operation *op = &br->base;
	struct mail_file file = {.op = op};
	struct mail_walk walk = {0};
	const struct contacts *book;
	bool more = true;

	if (mail_file_read(&file) != 0)
		return BR_ERROR;
	(void)operation_contacts(op, &book); // without it, each recipient is "unknown"
	for (const struct mail_sent *sent;
		more && (sent = mail_walk_next(&file.state, &walk)) != NULL;) {
		if (sent->is_unlisted || outbox_hides(op, sent->kind))
			continue;
		more = each(context, book, sent);
	}
	contacts_release(book);
	return mail_file_close(&file) == 0 ? BR_OK : BR_ERROR;
}

struct listener {
	br_event_fn *each;
	void *context;
};

static bool emit(void *context, const struct contacts *book, const struct mail_sent *sent)
{
	const struct listener *to = context;

	return client_item(to->each, to->context, outbox_fields(book, sent));
}

int br_outbox(struct br *br, br_event_fn *each, void *context)
{
	return each != NULL ? outbox_list(br, emit, &(struct listener){each, context})
			    : client_refuse_null(br, "the callback");
}
