// SPDX-License-Identifier: BSD-3-Clause
// [node]: what this relay is called and where it keeps its files.

#include "lib/config/schema.h"

#include <syslog.h>

static const struct config_choice levels[] = {
	{.name = "error", .value = LOG_ERR},
	{.name = "warning", .value = LOG_WARNING},
	{.name = "notice", .value = LOG_INFO},
	{.name = "debug", .value = LOG_DEBUG},
	{0},
};

static const struct config_key keys[] = {
	{
		.name = "name",
		CONFIG_WORD(node.name),
		.usual = "relay",
		.help = "Name of this relay, shown by `relayctl` and sent to clients on request.",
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
		.help = "The log level. Each level includes the levels before it.\n\n"
			"At the level `debug`, the relay logs its decisions and their reasons "
			"every ten seconds. No log line names a client. Restart the dataplane to "
			"change its log level.",
	},
};

const struct config_section config_section_node = CONFIG_SECTION("node", keys);
