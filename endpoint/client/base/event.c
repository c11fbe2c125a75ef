// SPDX-License-Identifier: BSD-3-Clause
// Events: how operations emit them, and how an application reads them.
#include "endpoint/client/base/private.h"
#include "endpoint/transfer.h"
#include "lib/crypto/blake3.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TOLD_MAX = 1000 };

char *operation_describe(
	const struct operation *op, const struct reason *why, char text[static REASON_SIZE])
{
	endpoint_printable(reason_format(why, op->br->reworded, text), true);
	return text;
}

// Adds a field, unless the event has one of that name.
static void add_field(void *fields, const char *field, const char *value)
{
	char text[REASON_SIZE];

	snprintf(text, sizeof(text), "%s", value);
	endpoint_printable(text, true);
	if (json_object_get(fields, field) == NULL)
		json_object_set_new(fields, field, json_string(text));
}

static json_t *add_reason(json_t *fields, const struct reason *why)
{
	if (fields == NULL)
		fields = json_object();
	add_field(fields, "reason", reason_name(why->code));
	if (why->effect_count > 0)
		add_field(fields, "effect", reason_name(why->effects[why->effect_count - 1]));
	reason_each_field(why, add_field, fields);
	return fields;
}

void operation_explain(
	const struct operation *op, struct br_event *event, char text[static REASON_SIZE])
{
	if (event->why == NULL)
		return;
	event->fields = add_reason(event->fields, event->why);
	event->description = operation_describe(op, event->why, text);
}

// Returns true if the client has emitted an event with these fields before, and notes it.
static bool was_told(struct br *br, const json_t *fields)
{
	char *text = json_dumps(fields, JSON_COMPACT);
	uint8_t hash[BLAKE3_HASH_LENGTH];

	if (text == NULL)
		return false;
	blake3_hash(text, strlen(text), hash);
	free(text);
	if (id_set_has(&br->told, hash))
		return true;
	if (++br->told_count % TOLD_MAX == 0)
		id_set_clear(&br->told);
	id_set_add(&br->told, hash);
	return false;
}

static bool deliver(struct br *br, const struct br_event *event)
{
	const bool may_nest = call_loop_allow(br, br->calls.may_nest && event->type == BR_INBOX);

	br->depth++;
	const bool taken = br->event != NULL && br->event(br->context, event);
	br->depth--;
	call_loop_allow(br, may_nest);
	return taken;
}

static void deliver_held(void *context)
{
	struct br *br = context;

	for (json_t *held; (held = json_incref(json_array_get(br->held_events, 0))) != NULL;) {
		json_array_remove(br->held_events, 0);
		(void)deliver(
			br, &(struct br_event){.type = (enum br_event_type)json_integer_value(
						       json_array_get(held, 0)),
				    .id = (br_id)json_integer_value(json_array_get(held, 1)),
				    .fields = json_array_get(held, 2),
				    .description = json_string_value(json_array_get(held, 3))});
		json_decref(held);
	}
}

// Keeps an event of a nested turn (call_loop.h), which has no text. Returns false without memory.
static bool hold(struct br *br, const struct br_event *event)
{
	if (br->held_events == NULL)
		br->held_events = json_array();
	timer_start(&br->held_timer, deliver_held, 0);
	return json_array_append_new(br->held_events,
		       json_pack("[i,I,o,o*]", event->type, (json_int_t)event->id,
			       event->fields != NULL ? json_incref(event->fields) : json_object(),
			       json_string_nocheck(event->description))) == 0;
}

bool operation_emit(struct operation *op, struct br_event event)
{
	struct br *br = op->br;
	char text[REASON_SIZE];

	operation_explain(op, &event, text);
	if (event.id == 0)
		event.id = op->id;
	const bool repeats = op->tells_once && event.why != NULL && event.type != BR_DONE &&
			     was_told(br, event.fields);
	if (!br->calls.is_nested)
		deliver_held(br);
	const bool taken =
		!repeats && ((br->calls.is_nested && hold(br, &event)) || deliver(br, &event));
	json_decref(event.fields);
	return taken;
}

void operation_emit_reason(
	struct operation *op, enum br_event_type type, json_t *fields, struct reason why)
{
	operation_emit(op, (struct br_event){.type = type, .fields = fields, .why = &why});
}

int operation_fail(struct operation *op, int code, struct reason why)
{
	// A callback may answer a notice with a function that fails again.
	if (!op->br->in_notice && !op->quiet) {
		op->br->in_notice = true;
		operation_emit_reason(op, BR_NOTICE, NULL, why);
		op->br->in_notice = false;
	}
	if (code != BR_OK || !reason_is_aside(&why) || op->notice.code == REASON_UNSPECIFIED)
		op->notice = why;
	return op->id == 0 ? client_set_error(op->br, code, why) : code;
}

int operation_check_storage(struct operation *op, int result, const char *error)
{
	return result == 0 ? BR_OK : operation_fail(op, BR_ERROR, reason_of_storage(result, error));
}

bool client_item(br_event_fn *each, void *context, json_t *fields)
{
	const bool more = each(context, &(struct br_event){.type = BR_ITEM, .fields = fields});

	json_decref(fields);
	return more;
}

int client_refuse_null(struct br *br, const char *what)
{
	return operation_fail(&br->base, BR_INVALID, REASON(NULL_ARGUMENT, what));
}

json_t *event_key(const uint8_t key[ENDPOINT_KEY_SIZE])
{
	char text[MARK_VALUE_SIZE];

	return json_string(marks_key(key, text));
}

json_t *event_hex(const uint8_t *bytes, size_t size)
{
	char text[2 * ENDPOINT_KEY_SIZE + 1];

	return json_string(sodium_bin2hex(text, sizeof(text), bytes, size));
}

enum br_event_type br_event_type(const struct br_event *event)
{
	return event->type;
}

br_id br_event_id(const struct br_event *event)
{
	return event->id;
}

const char *br_event_text(const struct br_event *event, const char *field)
{
	if (strcmp(field, "description") == 0)
		return event->description != NULL ? event->description : "";
	if (event->type == BR_TEXT && strcmp(field, "text") == 0)
		return event->text;
	return json_string_value(json_object_get(event->fields, field));
}

const void *br_event_data(const struct br_event *event)
{
	return event->text;
}

int64_t br_event_number(const struct br_event *event, const char *field)
{
	const json_t *value = json_object_get(event->fields, field);

	return json_is_true(value) ? 1 : json_integer_value(value);
}

// Adds a message, as base64 if it is no text in UTF-8.
static bool add_text(json_t *object, bool is_text, const char *text, size_t size)
{
	if (is_text && json_object_set_new(object, "text", json_stringn(text, size)) == 0)
		return true;
	const size_t capacity = sodium_base64_encoded_len(size, sodium_base64_VARIANT_ORIGINAL);
	char *coded = malloc(capacity);
	if (coded != NULL)
		sodium_bin2base64(coded, capacity, (const uint8_t *)text, size,
			sodium_base64_VARIANT_ORIGINAL);
	const int result = json_object_set_new(object, "base64", json_string(coded));
	free(coded);
	return result == 0;
}

json_t *event_fields(const struct br_event *event)
{
	json_t *object = event->fields != NULL ? json_copy(event->fields) : json_object();

	// A path need not be UTF-8.
	if (json_object_set_new(object, "path", json_string(br_event_text(event, "path"))) != 0)
		json_object_del(object, "path");
	if (event->text == NULL || add_text(object, event->type == BR_TEXT, event->text,
					   (size_t)br_event_number(event, "bytes")))
		return object;
	json_decref(object);
	return NULL;
}

char *br_event_json(const struct br_event *event)
{
	json_t *object = event_fields(event);
	char *text = json_dumps(object, JSON_COMPACT);

	json_decref(object);
	return text;
}
