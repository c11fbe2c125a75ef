// SPDX-License-Identifier: BSD-3-Clause
// Lists the lines in which the new file differs from the replaced one; see setup.h.
#include "controlplane/relayctl/setup/setup.h"

#include "controlplane/relayctl/print.h"
#include "lib/config/schema.h"

#include <string.h>

static bool has_line(const struct draft *draft, const struct draft_line *line)
{
	for (size_t i = 0; i < draft->count; i++)
		if (draft->lines[i].section == line->section && draft->lines[i].text != NULL &&
			strcmp(draft->lines[i].text, line->text) == 0)
			return true;
	return false;
}

static void add_missing(
	json_t *list, const char *verb, const struct draft *from, const struct draft *other)
{
	char text[CONFIG_ERROR_SIZE];

	for (size_t i = 0; i < from->count; i++) {
		const struct draft_line *line = &from->lines[i];
		if (line->key == NULL || line->text == NULL || has_line(other, line))
			continue;
		snprintf(text, sizeof(text), "%s: [%s] %s", verb, line->section,
			config_key_named(line->key, strlen(line->key))->secret ? line->key
									       : line->text);
		relayctl_clean_text(text, sizeof(text));
		json_array_append_new(list, json_string(text));
	}
}

json_t *relayctl_setup_changes(const struct setup *setup)
{
	json_t *list = json_array();
	struct draft after = {0};

	if (setup->replaces)
		draft_read(&after, setup->text);
	add_missing(list, "removed", &setup->before, &after);
	add_missing(list, "added", &after, &setup->before);
	draft_free(&after);
	return list;
}
