// SPDX-License-Identifier: BSD-3-Clause
// [node]: what this relay is called and where it keeps its files.

#include "lib/config/parser.h"

#include <syslog.h>

static void parse_name(struct config_parser *parser, const char *value)
{
	config_word(parser, value, parser->config->node.name, CONFIG_NAME_SIZE, "name");
}

static void parse_region(struct config_parser *parser, const char *value)
{
	config_word(parser, value, parser->config->node.region, CONFIG_REGION_SIZE, "region");
}

static void parse_state(struct config_parser *parser, const char *value)
{
	config_path(parser, value, parser->config->node.state, CONFIG_PATH_SIZE);
}

// Leaves room for the sockets' names in sun_path.
static void parse_run(struct config_parser *parser, const char *value)
{
	config_path(parser, value, parser->config->node.run,
		CONFIG_PATH_SIZE - strlen("/dataplane.sock"));
}

static void parse_log(struct config_parser *parser, const char *value)
{
	static const char *const choices[] = {"error", "warning", "notice", "debug", NULL};
	static const unsigned priorities[] = {LOG_ERR, LOG_WARNING, LOG_INFO, LOG_DEBUG};
	int choice = config_choose(parser, value, choices);
	if (choice >= 0)
		parser->config->node.log = priorities[choice];
}

static const struct config_key keys[] = {
	{"name", CONFIG_KEY_NODE_NAME, false, parse_name},
	{"region", CONFIG_KEY_NODE_REGION, false, parse_region},
	{"state", CONFIG_KEY_NODE_STATE, false, parse_state},
	{"run", CONFIG_KEY_NODE_RUN, false, parse_run},
	{"log", CONFIG_KEY_NODE_LOG, false, parse_log},
};

const struct config_section config_section_node = {"node", keys, sizeof(keys) / sizeof(keys[0])};
