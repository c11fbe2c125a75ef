// SPDX-License-Identifier: BSD-3-Clause
// Makes JSON of an answer. If a key comes twice, the later value counts.
#include "controlplane/relayctl/answer.h"

#include <string.h>

// Sets a value, and makes an object for each part of the key before a dot. Takes the reference.
static void set_nested(json_t *object, const char *key, json_t *value)
{
	for (const char *dot; (dot = strchr(key, '.')) != NULL; key = dot + 1) {
		json_t *inner = json_object_getn(object, key, (size_t)(dot - key));
		if (!json_is_object(inner)) {
			inner = json_object();
			json_object_setn_new(object, key, (size_t)(dot - key), inner);
		}
		object = inner;
	}
	json_object_set_new(object, key, value);
}

static json_t *value_of(const struct admin_field *field)
{
	if (field->kind == ADMIN_FIELD_TEXT || field->kind == ADMIN_FIELD_FIGURE)
		return json_string(field->text);
	if (field->kind == ADMIN_FIELD_FLAG)
		return json_boolean(field->number != 0);
	return json_integer((json_int_t)field->number);
}

static json_t *table_of(const struct admin_field *head, const struct admin_field *end)
{
	json_t *table = head->kind == ADMIN_FIELD_LIST ? json_array() : json_object();
	json_t *row = table;

	for (const struct admin_field *field = head + 1; field < end; field++) {
		if (field->kind == ADMIN_FIELD_ROW) {
			row = json_object();
			if (head->kind == ADMIN_FIELD_LIST)
				json_array_append_new(table, row);
			else
				json_object_set_new(table, field->key, row);
		} else if (field->key[0] != 0) {
			set_nested(row, field->key, value_of(field));
		}
	}
	return table;
}

json_t *relayctl_answer_json(const struct relayctl_answer *answer)
{
	const struct admin_field *fields = answer->fields;

	if (answer->count > 0 && fields[0].key[0] == 0)
		return table_of(fields, fields + answer->count);
	json_t *tables = json_object();
	for (size_t first = 0, end; first < answer->count; first = end) {
		end = relayctl_answer_table_end(answer, first);
		set_nested(tables, fields[first].key, table_of(fields + first, fields + end));
	}
	return tables;
}
