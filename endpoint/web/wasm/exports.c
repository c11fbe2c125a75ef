// SPDX-License-Identifier: BSD-3-Clause
// The functions of client.h that take callbacks, with those of imports.h filled in.
#include "endpoint/account/card_json.h"
#include "endpoint/client/private.h"
#include "endpoint/web/wasm/imports.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(
	BR_PROGRESS == 15 && BR_CARD == 22 && BR_DEVICE == 25, "src/events.ts has these numbers");

static int read_record(void *context, const char *name, void **data, size_t *size)
{
	const int found = host_record_read(name, NULL, 0);

	(void)context;
	if (found < 0)
		return -ENOENT;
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
	char *json = br_event_json(event);

	(void)context;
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
		state_open(&br->state, &br->storage, record_changed);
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

// Emits a BR_ITEM for the contact with this name, if there is one. name NULL: with this identity
// key.
int EXPORT(web_contact)(struct br *br, const char *name, const char *identity)
{
	const struct contacts_entry *entry = NULL;
	const struct contacts *book;
	uint8_t key[ENDPOINT_KEY_SIZE];
	const int code = operation_contacts(&br->base, &book);

	if (code != BR_OK)
		return code;
	if (name != NULL)
		entry = contacts_find_name(book, name);
	else if (identity != NULL && identity_key_parse(identity, key))
		entry = contacts_find_identity(book, key);
	if (entry != NULL)
		operation_emit(&br->base,
			(struct br_event){.type = BR_ITEM, .fields = card_json_entry(entry)});
	contacts_release(book);
	return BR_OK;
}

// Emits a BR_ITEM for the recipient of a name or a card. It has a name only if it is a contact.
int EXPORT(web_recipient)(struct br *br, const char *to)
{
	struct operation *op = &br->base;
	struct reason why;
	struct endpoint_contact card;
	const struct contacts *book;
	const char *name;
	int code = operation_contacts(op, &book);

	if (code != BR_OK)
		return code;
	if (contacts_recipient(book, to, &card, &name, &why) == 0) {
		char text[ENDPOINT_CONTACT_TEXT_SIZE];
		endpoint_contact_format(&card, text);
		json_t *fields = card_json(&card, text);
		json_object_set_new(fields, "name", json_string(name));
		operation_emit(op, (struct br_event){.type = BR_ITEM, .fields = fields});
	} else {
		code = operation_fail(op, BR_INVALID, why);
	}
	contacts_release(book);
	return code;
}

// Passes on only the fields that sent() returns, because JSON takes most of its time.
static bool on_sent(void *context, const struct br_event *event)
{
	static const char *const unused[] = {"kind", "bytes", "time", "text", "name", "received"};
	const char *kind = br_event_text(event, "kind");

	if (kind != NULL && strcmp(kind, "card") == 0) // the application has not sent it
		return true;
	for (size_t i = 0; i < sizeof(unused) / sizeof(unused[0]); i++)
		json_object_del(event->fields, unused[i]);
	return on_event(context, event);
}

int EXPORT(web_outbox)(struct br *br)
{
	return br_outbox(br, on_sent, NULL);
}

int EXPORT(web_names)(struct br *br)
{
	return br_names(br, on_event, NULL);
}
