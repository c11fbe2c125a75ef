// SPDX-License-Identifier: BSD-3-Clause
// See arrival.h.
#include "endpoint/client/store/arrival.h"

#include "endpoint/account/name_label.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/rooms.h"
#include "endpoint/contact/app.h"
#include "endpoint/transfer.h"

#include <jansson.h>
#include <sodium.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const struct contacts_entry *find(
	const struct contacts *book, const struct arrival_from *from)
{
	if (book == NULL)
		return NULL;
	return from->identity_key != NULL ? contacts_find_identity(book, from->identity_key)
					  : contacts_find_delivery(book, from->delivery_key);
}

const char *arrival_name_in(
	const struct contacts *book, const struct arrival_from *from, char text[ARRIVAL_NAME_SIZE])
{
	const struct contacts_entry *entry = find(book, from);
	char whole[MARK_VALUE_SIZE];

	if (entry != NULL)
		return memcpy(text, entry->name, ARRIVAL_NAME_SIZE);
	snprintf(text, ARRIVAL_NAME_SIZE, "unknown %.10s",
		marks_key(from->identity_key != NULL && !from->live ? from->identity_key
								    : from->delivery_key,
			whole));
	return text;
}

const char *arrival_name(
	struct operation *op, const struct arrival_from *from, char text[ARRIVAL_NAME_SIZE])
{
	const struct contacts *book;

	(void)operation_contacts(op, &book);
	arrival_name_in(book, from, text);
	contacts_release(book);
	return text;
}

// Returns true if a card is the sender's. The parser skips foreign characters, so `text` gets the
// card formatted anew.
static bool check_card(const struct operation *op, const struct arrival_from *from,
	const char *shown, size_t size, char text[static ENDPOINT_CONTACT_TEXT_SIZE])
{
	struct endpoint_contact card;

	snprintf(text, ENDPOINT_CONTACT_TEXT_SIZE, "%.*s", (int)size, shown);
	return from->identity_key != NULL && endpoint_contact_parse(text, &card) == 0 &&
	       endpoint_contact_format(&card, text) == 0 &&
	       memcmp(card.identity_key, from->identity_key, ENDPOINT_KEY_SIZE) == 0 &&
	       app_tag(card.peer.namespace_id) == app_tag(op->self.peer.namespace_id);
}

// Returns the name that a stranger has proven, or NULL. Only a name at our first relay has no key.
static json_t *proven_name(const struct operation *op, const struct arrival_from *from)
{
	char label[CONTACTS_NAME_MAX + 1];
	struct name_address name;

	if (from->proof == NULL || from->identity_key == NULL ||
		!name_proof_check(from->proof, from->identity_key,
			app_tag(op->self.peer.namespace_id), (uint32_t)time(NULL), &name))
		return NULL;
	name.relay.has_key = !op->self.relays[0].has_key ||
			     memcmp(name.relay.key, op->self.relays[0].key, ENDPOINT_KEY_SIZE) != 0;
	name_label(&name, &op->self, label);
	return json_string(label);
}

// "from" is a delivery key that was proven, or that is noted with the identity that was.
json_t *arrival_fields(struct operation *op, const char *event, const struct arrival_from *from)
{
	const struct contacts *book;
	char name[ARRIVAL_NAME_SIZE], card[ENDPOINT_CONTACT_TEXT_SIZE];
	json_t *object = json_pack("{s:s}", "event", event);

	(void)operation_contacts(op, &book);
	const struct contacts_entry *entry = find(book, from);
	if (from->identity_key == NULL || from->live)
		json_object_set_new(object, "from", event_key(from->delivery_key));
	else if (entry != NULL)
		json_object_set_new(object, "from", event_key(entry->peer.delivery_key));
	if (entry != NULL)
		json_object_set_new(object, "name", json_string(entry->name));
	else if (from->card != NULL && check_card(op, from, from->card, strlen(from->card), card))
		json_object_set_new(object, "card", json_string(card));
	if (entry == NULL)
		json_object_set_new(object, "proven_name", proven_name(op, from));
	if (from->identity_key != NULL)
		json_object_set_new(object, "identity_key", event_key(from->identity_key));
	json_object_set_new(object, "post_quantum", json_boolean(from->identity_key != NULL));
	json_object_set_new(object, "sender", json_string(arrival_name_in(book, from, name)));
	contacts_release(book);
	if (from->id != NULL && from->identity_key != NULL)
		json_object_set_new(object, "id", event_hex(from->id, MESSAGE_ID_SIZE));
	if (from->written != 0)
		json_object_set_new(object, "written", json_integer(from->written));
	if (from->media_type != NULL && from->media_type[0] != 0)
		json_object_set_new(object, "media_type", json_string(from->media_type));
	return object;
}

static const uint8_t *proven_key(const struct arrival_from *from)
{
	return from->identity_key != NULL ? from->identity_key : from->delivery_key;
}

bool arrival_is_repeat(struct operation *op, const struct arrival_from *from)
{
	return from->id != NULL && seen_has(&op->br->seen, op->storage, proven_key(from), from->id);
}

// Emits a message, and notes its id if it is taken. A file is always taken.
static bool emit(struct operation *op, const struct arrival_from *from, struct br_event event)
{
	const bool of_contact = json_object_get(event.fields, "name") != NULL;

	event.id = from->offer;
	const bool taken = arrival_deliver(op, event) || event.type == BR_FILE;

	if (!taken && !op->settings.inbox)
		op->notice = REASON(NOT_TAKEN);
	// The state of letters stores a letter's id, unless that write fails.
	if (taken && from->id != NULL)
		seen_add(&op->br->seen, from->letter ? NULL : op->storage, proven_key(from),
			from->id, of_contact);
	return taken;
}

bool arrival_text(struct operation *op, const struct arrival_from *from, char *text, size_t size)
{
	json_t *fields = arrival_fields(op, "text", from);

	text[size] = 0;
	const char *shown = strlen(text) == size ? rooms_take_invitation(op, text, fields) : text;
	size -= (size_t)(shown - text);
	json_object_set_new(fields, "bytes", json_integer((json_int_t)size));
	return fields != NULL &&
	       emit(op, from, (struct br_event){.type = BR_TEXT, .fields = fields, .text = shown});
}

bool arrival_bytes(
	struct operation *op, const struct arrival_from *from, const uint8_t *data, size_t size)
{
	json_t *fields = arrival_fields(op, "bytes", from);

	json_object_set_new(fields, "bytes", json_integer((json_int_t)size));
	return fields != NULL &&
	       emit(op, from,
		       (struct br_event){
			       .type = BR_BYTES, .fields = fields, .text = (const char *)data});
}

bool arrival_card(
	struct operation *op, const struct arrival_from *from, const uint8_t *data, size_t size)
{
	char text[ENDPOINT_CONTACT_TEXT_SIZE];

	if (!check_card(op, from, (const char *)data, size, text))
		return true;
	json_t *fields = arrival_fields(op, "card", from);
	if (json_object_get(fields, "name") != NULL) { // a contact
		json_decref(fields);
		return true;
	}
	return json_object_set_new(fields, "card", json_string(text)) == 0 &&
	       emit(op, from, (struct br_event){.type = BR_CARD, .fields = fields});
}

void arrival_file(struct operation *op, const struct arrival_from *from, const char *path,
	uint64_t size, const uint8_t hash[32])
{
	json_t *fields = arrival_fields(op, "file", from);

	json_object_set_new(fields, "path", json_string_nocheck(path));
	json_object_set_new(fields, "bytes", json_integer((json_int_t)size));
	json_object_set_new(fields, "blake3", event_hex(hash, ENDPOINT_TRANSFER_HASH_SIZE));
	emit(op, from, (struct br_event){.type = BR_FILE, .fields = fields});
}

br_id arrival_offer(
	struct operation *op, const struct arrival_from *from, const struct endpoint_offer *offer)
{
	const bool is_file = offer->kind == ENDPOINT_OFFER_FILE;
	const unsigned long long size = offer->size;
	const br_id id = operation_new_id(op);
	char text[OPERATION_TEXT_SIZE], name[ARRIVAL_NAME_SIZE];

	arrival_name(op, from, name);
	if (is_file)
		snprintf(text, sizeof(text), "%s has a file \"%s\" of %llu bytes for you.", name,
			offer->name, size);
	else
		snprintf(text, sizeof(text), "%s has a text of %llu bytes.", name, size);
	operation_emit(
		op, (struct br_event){.type = BR_OFFER,
			    .id = id,
			    .description = text,
			    .fields = json_pack("{s:s,s:s,s:I,s:s*}", "kind",
				    is_file ? "file" : "text", "sender", name, "bytes",
				    (json_int_t)size, "file", is_file ? offer->name : NULL)});
	return id;
}

void arrival_declined(struct operation *op, const struct arrival_from *from, const char *name,
	uint64_t size, struct reason why)
{
	char who[ARRIVAL_NAME_SIZE];

	operation_warn(op, REASON_FROM(why, FILE_DECLINED, arrival_name(op, from, who), name,
				   REASON_NUMBER(size)));
}
