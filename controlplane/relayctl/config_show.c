// SPDX-License-Identifier: BSD-3-Clause
// See config_show.h. Values are written as the file would have them; lists become arrays.

#include "controlplane/relayctl/config_show.h"

#include "lib/config/printer.h"

#include <string.h>

// Puts what one key prints into the object of its section.
struct json_printer {
	struct config_printer printer; // first, so that its functions find the rest
	const struct config_key *row;
	json_t *section;
};

static void put(struct config_printer *out, json_t *value)
{
	const struct json_printer *json = (struct json_printer *)out;

	if (json->row->repeatable)
		json_array_append_new(json_object_get(json->section, json->row->name), value);
	else
		json_object_set_new(json->section, json->row->name, value);
}

static void put_text(struct config_printer *out, const char *text)
{
	put(out, json_string(text));
}

static void put_number(struct config_printer *out, unsigned number)
{
	put(out, json_integer(number));
}

static void put_secret(struct config_printer *out, const char *user, size_t bytes)
{
	put(out, bytes == 0 ? json_pack("{s:s*,s:b}", "name", user, "hashed", 1)
			    : json_pack("{s:s*,s:I}", "name", user, "bytes", (json_int_t)bytes));
}

static void add_key(json_t *section, const struct config_key *row, const struct config *config)
{
	struct json_printer json = {
		.printer = {put_text, put_number, put_secret, net_address_format,
			net_endpoint_format},
		.row = row,
		.section = section,
	};

	if (row->repeatable)
		json_object_set_new(section, row->name, json_array());
	config_print_key(row, config, &json.printer);
}

// Returns the row that asks to be shown behind this one, or NULL.
static const struct config_key *follower_of(
	const struct config_section *section, const struct config_key *row)
{
	for (unsigned k = 0; k < section->key_count; k++)
		if (section->keys[k].shown_behind != NULL &&
			strcmp(section->keys[k].shown_behind, row->name) == 0)
			return &section->keys[k];
	return NULL;
}

static json_t *section_json(const struct config_section *section, const struct config *config)
{
	json_t *object = json_object();

	for (unsigned k = 0; k < section->key_count; k++) {
		const struct config_key *row = &section->keys[k];
		if (row->shown_behind != NULL)
			continue;
		for (; row != NULL; row = follower_of(section, row))
			add_key(object, row, config);
	}
	return object;
}

json_t *config_show_json(const struct config *config)
{
	json_t *shown = json_object();

	for (unsigned s = 0; s < config_sections(); s++) {
		const struct config_section *section = config_section_at(s);
		if (json_object_set_new(shown, section->name, section_json(section, config)) < 0) {
			json_decref(shown);
			return NULL;
		}
	}
	return shown;
}

// ---- as a file ----

static void print_value(const char *key, json_t *value, FILE *out)
{
	json_t *bytes = json_object_get(value, "bytes"), *name = json_object_get(value, "name");

	if (json_is_integer(value)) {
		fprintf(out, "%s = %lld\n", key, (long long)json_integer_value(value));
	} else if (json_is_string(value)) {
		if (*json_string_value(value) != 0)
			fprintf(out, "%s = %s\n", key, json_string_value(value));
	} else {
		// A comment: as a value it would be taken for the secret itself.
		fprintf(out, "# %s = ", key);
		if (name != NULL)
			fprintf(out, "%s:", json_string_value(name));
		if (bytes != NULL)
			fprintf(out, "(not shown, %lld bytes)\n",
				(long long)json_integer_value(bytes));
		else
			fputs("(not shown, hashed)\n", out);
	}
}

void config_show_print(json_t *shown, FILE *out)
{
	const char *section, *key;
	json_t *keys, *value, *item;
	size_t index;

	json_object_foreach(shown, section, keys)
	{
		fprintf(out, "%s[%s]\n", keys == json_object_get(shown, "node") ? "" : "\n",
			section);
		json_object_foreach(keys, key, value) if (json_is_array(value))
			json_array_foreach(value, index, item) print_value(key, item, out);
		else print_value(key, value, out);
	}
}
