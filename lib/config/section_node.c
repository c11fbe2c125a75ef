// SPDX-License-Identifier: BSD-3-Clause
// [node]: what this relay is called, where it keeps its files, and how much it may send.

#include "lib/config/schema.h"
#include "lib/config/turn_values.h"

#include <syslog.h>

static const struct config_choice levels[] = {
	{.name = "error", .value = LOG_ERR},
	{.name = "warning", .value = LOG_WARNING},
	{.name = "notice", .value = LOG_INFO},
	{.name = "debug", .value = LOG_DEBUG},
	{0},
};

static void parse_bandwidth(struct config_parser *parser, const char *value)
{
	config_rate_parse(parser, value, &parser->config->node.bandwidth);
}

static void print_bandwidth(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[CONFIG_PRINTED_SIZE] = "";
	(void)item;
	config_rate_append(text, config->node.bandwidth);
	out->text(out, text);
}

static const struct config_key keys[] = {
	{
		.name = "name",
		CONFIG_WORD(node.name),
		.usual = "relay",
		.help = "Name of this relay. Clients get it on request.",
	},
	{
		.name = "region",
		CONFIG_WORD(node.region),
		.example = "eu-west",
		.help = "Where the relay is, in your own words. Clients get this text on request.",
	},
	{
		.name = "state",
		CONFIG_PATH(node.state, 0),
		.usual = "/var/lib/blindrelay",
		.restart = CONFIG_RESTART_CONTROLPLANE,
		.help = "Folder of the relay's key, the store of tokens and other persistent "
			"files.",
	},
	{
		.name = "run",
		CONFIG_PATH(node.run, sizeof("/dataplane.sock") - 1),
		.usual = "/run/blindrelay",
		.restart = CONFIG_RESTART_BOTH,
		.help = "Folder of the sockets, such as `dataplane.sock` and `control.sock`.",
	},
	{
		.name = "log",
		CONFIG_CHOICE(node.log, levels),
		.usual = "notice",
		.help = "The log level.\n\n"
			"At the level `debug`, the relay logs its decisions and their reasons "
			"every ten seconds.",
	},
	{
		.name = "bandwidth",
		CONFIG_OWN(node.bandwidth),
		.parse = parse_bandwidth,
		.print = print_bandwidth,
		.usual = "0",
		.values = "a rate, like `400Mbit` or `10Gbit`",
		.help = "Highest rate at which the relay sends, over [all protocols "
			"together](tenants.md#limit-all-traffic). 0: no limit.",
	},
};

const struct config_section config_section_node = CONFIG_SECTION("node", keys);
