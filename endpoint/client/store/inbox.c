// SPDX-License-Identifier: BSD-3-Clause
// Turns events into messages of the durable inbox (engine/mailbox.h), and back.
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/base/private.h"
#include "endpoint/engine/mailbox.h"
#include "lib/wire/base64.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static bool store(struct operation *op, const struct br_event *event)
{
	json_t *message = event_fields(event);
	char error[RECORD_ERROR_SIZE];

	if (event->type == BR_FILE && json_object_get(message, "path") == NULL) { // no UTF-8
		json_decref(message);
		return false;
	}
	json_object_update_missing_new(
		message, json_pack("{s:i,s:I}", "type", event->type, "written",
				 (json_int_t)endpoint_driver_now().wall_s));
	const int result = event->type == BR_CARD ? mailbox_add_card(op->storage, message, error)
						  : mailbox_add(op->storage, message, error);
	if (result != 0)
		operation_warn(op, reason_of_storage(result, error));
	else if (event->type != BR_CARD)
		operation_emit(op, (struct br_event){.type = BR_INBOX,
					   .fields = json_pack("{s:O,s:O*}", "number",
						   json_object_get(message, "number"), "path",
						   json_object_get(message, "path"))});
	json_decref(message);
	return result == 0;
}

bool arrival_deliver(struct operation *op, struct br_event event)
{
	op->has_arrivals = true;
	if (!op->settings.inbox)
		return operation_emit(op, event);
	const bool stored = store(op, &event);
	// None of these comes again, so the application has to hear of it now.
	if (!stored &&
		(event.type == BR_FILE || event.type == BR_FILE_OFFER || event.type == BR_RECEIPT))
		return operation_emit(op, event);
	json_decref(event.fields);
	return stored;
}

// Names the sender as the contacts do now, because they may have changed since the arrival.
static int name_sender(struct operation *op, const struct br_event *event)
{
	const char *identity = br_event_text(event, "identity_key");
	char name[ARRIVAL_NAME_SIZE];
	uint8_t key[ENDPOINT_KEY_SIZE];
	const struct contacts *book;

	if (identity == NULL || !identity_key_parse(identity, key))
		return BR_OK;
	if (operation_contacts(op, &book) != BR_OK)
		return BR_ERROR;
	const struct contacts_entry *entry = contacts_find_identity(book, key);
	arrival_name_in(book, &(struct arrival_from){.identity_key = key}, name);
	json_object_del(event->fields, "name");
	json_object_update_new(event->fields,
		json_pack("{s:s,s:s*,s:s*}", "sender", name, "name", entry != NULL ? name : NULL,
			"card", entry != NULL ? entry->card : NULL));
	contacts_release(book);
	return BR_OK;
}

// Calls `each` with a text or bytes, whose content the record may hold in base64.
static int pass_content(
	struct operation *op, struct br_event event, br_event_fn *each, void *context)
{
	const json_t *text = json_object_get(event.fields, "text");
	const char *coded = br_event_text(&event, "base64");
	const size_t capacity = coded != NULL ? strlen(coded) : 0;
	size_t size = json_string_length(text);
	uint8_t *decoded = calloc(1, capacity + 1);

	if (decoded == NULL)
		return operation_fail(op, BR_ERROR, REASON(NO_MEMORY));
	event.text = size > 0 ? json_string_value(text) : (const char *)decoded;
	if (size == 0 && coded != NULL)
		(void)base64_decode(
			coded, capacity, sodium_base64_VARIANT_ORIGINAL, decoded, capacity, &size);
	json_object_set_new(event.fields, "bytes", json_integer((json_int_t)size));
	each(context, &event);
	record_free(decoded, capacity);
	return BR_OK;
}

// Calls `each` with a notice in place of a damaged message, which the application then removes like
// any other. So the damage holds up no later message.
static int pass_damaged(struct br *br, json_t *fields, br_event_fn *each, void *context)
{
	const struct reason why = REASON(MESSAGE_DAMAGED);
	struct br_event event = {.type = BR_NOTICE, .fields = fields, .why = &why};
	char text[REASON_SIZE];

	operation_explain(&br->base, &event, text);
	each(context, &event);
	json_decref(fields);
	return BR_OK;
}

int br_inbox(struct br *br, br_event_fn *each, void *context)
{
	char error[RECORD_ERROR_SIZE];
	struct br_event event = {0};

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	const int result = mailbox_first(&br->storage, &event.fields, error);
	if (event.fields == NULL)
		return operation_check_storage(&br->base, result, error);
	if (result == -EBADMSG)
		return pass_damaged(br, event.fields, each, context);
	event.type = (enum br_event_type)br_event_number(&event, "type");
	int code = name_sender(&br->base, &event);
	if (code == BR_OK && (event.type == BR_TEXT || event.type == BR_BYTES))
		code = pass_content(&br->base, event, each, context);
	else if (code == BR_OK)
		each(context, &event);
	json_decref(event.fields);
	return code;
}

int br_inbox_done(struct br *br, int64_t number)
{
	char error[RECORD_ERROR_SIZE];
	const bool may_nest = call_loop_allow(br, br->calls.may_nest || br->depth == 0);
	const int result = mailbox_remove(&br->storage, number, error);

	call_loop_allow(br, may_nest);
	return operation_check_storage(&br->base, result, error);
}
