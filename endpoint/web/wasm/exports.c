// SPDX-License-Identifier: BSD-3-Clause
// The functions of client.h that take callbacks, with those of imports.h filled in.
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/mailbox/outbox.h"
#include "endpoint/client/base/private.h"
#include "endpoint/web/wasm/imports.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static_assert(BR_PROGRESS == 15 && BR_BYTES == 21 && BR_DEVICE == 25 && BR_INBOX == 29 &&
		      BR_DEQUEUED == 33,
	"src/events.ts has these numbers");

static int read_record(void *context, const char *name, void **data, size_t *size)
{
	const int found = host_record_read(name, NULL, 0);

	(void)context;
	if (found < 0)
		return found == -1 ? -ENOENT : -EAGAIN;
	*size = (size_t)found;
	*data = malloc(*size + 1);
	if (*data == NULL)
		return -ENOMEM;
	host_record_read(name, *data, *size);
	return 0;
}

static int write_record(void *context, const char *name, const void *data, size_t size)
{
	(void)context;
	host_record_write(name, data, size);
	return 0;
}

static bool record_changed(void *context, const char *name)
{
	(void)context;
	return host_record_changed(name);
}

static bool on_event(void *context, const struct br_event *event)
{
	(void)context;
	if (br_event_type(event) == BR_PART) {
		host_part((double)br_event_id(event), br_event_data(event),
			(size_t)br_event_number(event, "bytes"));
		return true;
	}
	char *json = br_event_json(event);
	if (json == NULL)
		return false;
	host_event((int)br_event_type(event), (double)br_event_id(event), json,
		br_event_text(event, "description"));
	sodium_memzero(json, strlen(json));
	free(json);
	return true;
}

// Returns a client, or NULL. Its storage has no locks, because JavaScript locks around each call.
struct br *EXPORT(web_open)(void)
{
	const struct br_storage storage = {.read = read_record, .write = write_record};
	struct br *br;

	if (br_open_storage(&br, &storage, on_event, NULL) == BR_OK)
		br_watch_storage(br, record_changed);
	return br;
}

// Emits a BR_ITEM for the user's card.
int EXPORT(web_card)(struct br *br)
{
	return br_card(br) != NULL ? br_identity(br, on_event, NULL) : BR_ERROR;
}

int EXPORT(web_contacts)(struct br *br)
{
	return br_contacts(br, on_event, NULL);
}

int EXPORT(web_contact)(struct br *br, const char *name)
{
	return br_contact(br, name, on_event, NULL);
}

int EXPORT(web_export)(struct br *br, int new_code)
{
	return br_export(br, new_code != 0, on_event, NULL);
}

int EXPORT(web_inbox)(struct br *br)
{
	return br_inbox(br, on_event, NULL);
}

int EXPORT(web_files)(struct br *br)
{
	return br_files(br, on_event, NULL);
}

int EXPORT(web_hurry)(struct br *br)
{
	client_fetch_now(br);
	return BR_OK;
}

// These two make the files of one engine pause for the letters of another.
double EXPORT(web_letters_until)(const struct br *br)
{
	return (double)br->letters_until_ms;
}

void EXPORT(web_pause_files)(struct br *br, double until_ms)
{
	br->letters_until_ms = (uint64_t)until_ms;
}

int EXPORT(web_stop_all)(struct br *br)
{
	client_stop_all(br);
	return BR_OK;
}

// Takes over the record "confirmed" of release 0.3. names: with spaces between.
int EXPORT(web_confirm)(struct br *br, const char *names)
{
	struct reason why;

	return contacts_confirm(br->base.contacts, names, &why) == 0
		       ? BR_OK
		       : operation_fail(&br->base, BR_ERROR, why);
}

// Passes the fields that sent() returns. JSON would take most of its time.
static bool on_sent(void *context, const struct contacts *book, const struct mail_sent *sent)
{
	const struct arrival_from to = {
		.delivery_key = sent->to.delivery, .identity_key = sent->to.identity};
	char words[4 * MAIL_ID_SIZE + ARRIVAL_NAME_SIZE], *at = words + 2 * sizeof(sent->id);

	(void)context;
	sodium_bin2hex(words, sizeof(words), sent->id, sizeof(sent->id));
	*at++ = '\n';
	at = stpcpy(at, outbox_state(sent));
	*at++ = '\n';
	arrival_name_in(book, &to, at);
	host_sent(words, sent->expiry);
	return true;
}

int EXPORT(web_outbox)(struct br *br)
{
	return outbox_list(br, on_sent, NULL);
}

int EXPORT(web_names)(struct br *br)
{
	return br_names(br, on_event, NULL);
}
