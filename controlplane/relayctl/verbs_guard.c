// SPDX-License-Identifier: BSD-3-Clause
// guard block, allow and remove. Without these words, guard prints the tables of its service.

#include "controlplane/guard/tables.h"
#include "controlplane/relayctl/control_socket.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/relayctl.h"

#include "lib/config/config.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static int explain_change(const struct relayctl_options *options, const char *text, int error)
{
	switch (error) {
	case -ENOENT:
		return relayctl_complain(
			"guard remove: there is no rule for %s: \"relayctl guard\" lists the rules",
			text);
	case -ENOSPC:
		return relayctl_complain("guard: the limit of %d rules is reached: remove some "
					 "rules, or merge prefixes",
			API_GUARD_RULES_MAX);
	default:
		return relayctl_client_explain(options->socket, "guard", error);
	}
}

static int change(const struct relayctl_options *options, const struct net_prefix *prefix)
{
	struct api_guard_rule rule = {
		.prefix = *prefix,
		.action = strcmp(options->action, "block") == 0 ? API_GUARD_BLOCK : API_GUARD_ALLOW,
		.origin = API_GUARD_ADDED,
	};
	bool remove = strcmp(options->action, "remove") == 0;
	char text[GUARD_PREFIX_TEXT_SIZE];
	struct relayctl_client *client;
	int rc = relayctl_client_open(options->socket, &client);

	if (rc < 0)
		return relayctl_client_explain(options->socket, NULL, rc);
	if (remove)
		rc = relayctl_client_ask(
			client, ADMIN_GUARD_REMOVE, prefix, sizeof(*prefix), NULL, 0);
	else
		rc = relayctl_client_ask(client, ADMIN_GUARD_SET, &rule, sizeof(rule), NULL, 0);
	relayctl_client_close(client);
	guard_prefix_text(prefix, text);
	if (rc < 0)
		return explain_change(options, text, rc);
	if (options->json)
		return relayctl_json_print(json_pack("{s:s,s:s}", "prefix", text, "rule",
						   remove ? "none" : options->action),
			       0, stdout) < 0
			       ? RELAYCTL_FAILED
			       : RELAYCTL_OK;
	if (remove)
		printf("%s has no rule any more\n", text);
	else
		printf("%s %s; existing calls end only when their own timers expire\n", text,
			rule.action == API_GUARD_BLOCK ? "is blocked" : "is allowed");
	puts("This change is not saved. To make it permanent, edit [guard] in the configuration "
	     "file.");
	return RELAYCTL_OK;
}

int relayctl_guard(const struct relayctl_options *options)
{
	struct net_prefix prefix;

	if (options->action == NULL)
		return relayctl_service_table(options, "guard", "guard", "show");
	if (net_prefix_parse(options->operand, &prefix) < 0) {
		fprintf(stderr,
			"relayctl: guard %s: \"%.100s\" is not a prefix; expected an address, or a "
			"prefix whose host bits are zero (198.51.100.0/24)\n",
			options->action, options->operand);
		return RELAYCTL_USAGE;
	}
	if (prefix.length == 128 && config_unmap(&prefix.address))
		prefix.length = 32;
	return change(options, &prefix);
}
