// SPDX-License-Identifier: BSD-3-Clause
// [names]: names that lead to contact cards.

#include "lib/config/parser.h"
#include "lib/config/printer.h"
#include "lib/wire/names.h"

#include <stdio.h>

static void add_app(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	uint64_t tag;
	if (!app_tag_parse(value, &tag))
		config_fail(parser,
			"\"%.64s\" is not a valid app id; expected one like org.example.chat, or "
			"default",
			value);
	else if (config->names.last_writer_count == CONFIG_NAMES_APPS_MAX)
		config_fail(parser, "too many; expected at most %d", CONFIG_NAMES_APPS_MAX);
	else
		snprintf(config->names.last_writer[config->names.last_writer_count++],
			APP_ID_MAX + 1, "%s", value);
}

static void parse_apps(struct config_parser *parser, const char *value)
{
	config_each_range(parser, value, add_app);
}

static void print_app(const struct config *config, unsigned item, struct config_printer *out)
{
	out->text(out, config->names.last_writer[item]);
}

static const struct config_key keys[] = {
	{
		.name = "enabled",
		CONFIG_CHOICE(names.enabled, config_yes_no),
		.usual = "yes",
		.help = "Whether `relay-services` serves [user names](../users/names.md) such as "
			"`@alice`. With `no`, stored names stay until they expire.",
	},
	{
		.name = "asks",
		CONFIG_NUMBER(names.asks, 1, 10000000),
		.usual = "600",
		.help = "How many names one source network may look up in an hour. The limit slows "
			"down guessing.",
	},
	{
		.name = "puzzle",
		CONFIG_NUMBER(names.puzzle, 0, NAMES_PUZZLE_MAX),
		.usual = "20",
		.help = "Difficulty, in bits, of the puzzle that a client solves to claim a new "
			"name. Each bit doubles the client's work.",
	},
	{
		.name = "last-writer",
		CONFIG_LIST(names.last_writer, names.last_writer_count),
		.repeatable = true,
		.parse = parse_apps,
		.print = print_app,
		.values = "app id, or `default` for users without one",
		.example = "org.example.chat",
		.help = "Applications in which any user may take a name from its owner.",
	},
};

const struct config_section config_section_names = CONFIG_SECTION("names", keys);
