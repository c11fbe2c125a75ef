// SPDX-License-Identifier: BSD-3-Clause
// Prints the table of configuration keys as JSON, for scripts/config-pages: an object of sections,
// each with an array of its rows. A member that a row lacks is null.

#include "lib/config/schema.h"

#include <jansson.h>

#include <stdio.h>

static json_t *choices_json(const struct config_choice *choices)
{
	json_t *list = json_array();

	for (unsigned i = 0; choices != NULL && choices[i].name != NULL; i++)
		json_array_append_new(list, json_pack("{s:s,s:s?,s:b}", "name", choices[i].name,
						    "remark", choices[i].remark, "synonym",
						    config_choice_is_synonym(choices, i)));
	return list;
}

static json_t *multiples_json(const struct config_unit *unit)
{
	json_t *list = json_array();

	for (unsigned i = 0; unit != NULL && unit->multiples[i].factor != 0; i++)
		json_array_append_new(list, json_string(unit->multiples[i].names[0]));
	return list;
}

static const char *restart_name(unsigned restart)
{
	switch (restart) {
	case 0:
		return NULL;
	case CONFIG_RESTART_DATAPLANE:
		return "dataplane";
	case CONFIG_RESTART_CONTROLPLANE:
		return "controlplane";
	case CONFIG_RESTART_BOTH:
		return "both";
	case CONFIG_RESTART_FRONT:
		return "front";
	default:
		return "unknown";
	}
}

static void set_text(json_t *object, const char *name, const char *text)
{
	json_object_set_new(object, name, text != NULL ? json_string(text) : json_null());
}

static json_t *row_json(const struct config_key *row)
{
	static const char *const types[] = {
		[CONFIG_TYPE_NUMBER] = "number",
		[CONFIG_TYPE_CHOICE] = "choice",
		[CONFIG_TYPE_WORD] = "word",
		[CONFIG_TYPE_PATH] = "path",
		[CONFIG_TYPE_OWN] = "own",
	};
	json_t *object = json_object();

	set_text(object, "name", row->name);
	set_text(object, "type", types[row->type]);
	set_text(object, "restart", restart_name(row->restart));
	set_text(object, "unit", row->unit != NULL ? row->unit->name : NULL);
	set_text(object, "usual", row->usual);
	set_text(object, "help", row->help);
	set_text(object, "details", row->details);
	set_text(object, "values", row->values);
	set_text(object, "without", row->without);
	set_text(object, "example", row->example);
	json_object_set_new(object, "least", json_integer(row->least));
	json_object_set_new(object, "most", json_integer(row->most));
	json_object_set_new(object, "choices", choices_json(row->choices));
	json_object_set_new(object, "multiples", multiples_json(row->unit));
	json_object_set_new(object, "repeatable", json_boolean(row->repeatable));
	json_object_set_new(object, "secret", json_boolean(row->secret));
	json_object_set_new(object, "required", json_boolean(row->required));
	json_object_set_new(object, "sample_sets", json_boolean(row->sample_sets));
	return object;
}

int main(void)
{
	json_t *table = json_object();

	for (unsigned s = 0; s < config_sections(); s++) {
		const struct config_section *section = config_section_at(s);
		json_t *rows = json_array();
		for (unsigned k = 0; k < section->key_count; k++)
			json_array_append_new(rows, row_json(&section->keys[k]));
		json_object_set_new(table, section->name, rows);
	}
	const int result = json_dumpf(table, stdout, JSON_INDENT(2));
	json_decref(table);
	return result < 0;
}
