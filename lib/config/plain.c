// SPDX-License-Identifier: BSD-3-Clause
// Parses a value as the type, range and unit of its row say, and stores it in the row's place.

#include "lib/config/parser.h"
#include "lib/config/typed.h"

#include <assert.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

static void store(void *place, size_t size, unsigned number)
{
	const uint8_t byte = (uint8_t)number;
	const uint16_t half = (uint16_t)number;

	if (size == sizeof(byte))
		memcpy(place, &byte, sizeof(byte));
	else if (size == sizeof(half))
		memcpy(place, &half, sizeof(half));
	else
		memcpy(place, &number, sizeof(number));
}

static void fail_choice(
	struct config_parser *parser, const struct config_choice *choices, const char *value)
{
	char list[CONFIG_ERROR_SIZE] = "";
	unsigned left = 0;

	for (unsigned i = 0; choices[i].name != NULL; i++)
		left += !config_choice_is_synonym(choices, i);
	for (unsigned i = 0; choices[i].name != NULL; i++) {
		if (config_choice_is_synonym(choices, i))
			continue;
		if (choices[i].remark != NULL)
			config_list_add(
				list, --left, "%s (%s)", choices[i].name, choices[i].remark);
		else
			config_list_add(list, --left, "%s", choices[i].name);
	}
	config_fail(parser, "\"%.40s\" is not known; expected %s", value, list);
}

const struct config_choice *config_choice_find(
	const struct config_choice *choices, const char *word)
{
	for (; choices->name != NULL; choices++)
		if (typed_same_name(choices->name, word, strlen(word)))
			return choices;
	return NULL;
}

void config_parse_plain(struct config_parser *parser, const char *value)
{
	const struct config_key *row = config_key_row(parser->key_id);
	char *place = (char *)parser->config + row->value.offset;
	const struct config_choice *choice;
	unsigned number;

	switch (row->type) {
	case CONFIG_TYPE_NUMBER:
		if (config_number_of(parser, value, row->unit, row->least, row->most, &number))
			store(place, row->value.size, number);
		break;
	case CONFIG_TYPE_CHOICE:
		choice = config_choice_find(row->choices, value);
		if (choice != NULL)
			store(place, row->value.size, choice->value);
		else
			fail_choice(parser, row->choices, value);
		break;
	case CONFIG_TYPE_WORD:
		config_word(parser, value, place, row->most + 1, row->name);
		break;
	case CONFIG_TYPE_PATH:
		config_path(parser, value, place, row->most + 1);
		break;
	case CONFIG_TYPE_OWN:
		assert(!"a row of its own type without a parse function");
	}
}
