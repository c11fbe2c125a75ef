// SPDX-License-Identifier: BSD-3-Clause
// guard block, allow and remove. Without these words, guard prints the tables of its service.

#include "controlplane/guard/tables.h"
#include "controlplane/relayctl/ask_table.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/relayctl.h"

#include "lib/config/config.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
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

// Says that a change has not reached the other machines, if this one is in a site.
static void warn_in_site(struct relayctl_client *client)
{
	const struct admin_words words = {.service = "site", .verb = "show"};
	struct relayctl_answer answer;

	relayctl_answer_begin(&answer);
	const bool answered = relayctl_ask_table(client, &words, &answer) == 0;
	for (size_t i = 0; answered && i < answer.count; i++)
		if (strcmp(answer.fields[i].key, "usable") == 0)
			fputs("relayctl: guard: this has changed only this machine: run the "
			      "command "
			      "on each machine of the site\n",
				stderr);
	relayctl_answer_free(&answer);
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
	if (rc >= 0)
		warn_in_site(client);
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
		printf("%s %s\n", text,
			rule.action == API_GUARD_BLOCK ? "is blocked" : "is allowed");
	return RELAYCTL_OK;
}

static int explain_user(const struct relayctl_options *options, int error)
{
	switch (error) {
	case -ENXIO:
		return relayctl_complain(
			"guard: there is no such tenant: \"relayctl tenants\" lists them");
	case -ESRCH:
		return relayctl_complain("guard remove: there is no such block: \"relayctl guard "
					 "users\" lists them. To lift one of [turn] block-user, "
					 "delete its line and reload");
	case -EINVAL:
		return relayctl_complain("guard: the name is invalid; expected at most 159 bytes "
					 "for a user, without control characters");
	case -ENOSPC:
		return relayctl_complain(
			"guard: the list of blocked users is full: remove some of them");
	default:
		return relayctl_client_explain(options->socket, "guard", error);
	}
}

static void warn_in_pod(void)
{
	if (getenv("BLINDRELAY_POD") != NULL)
		fputs("relayctl: guard: this changes only this pod; for all present and future "
		      "pods, set the chart's config.guard.block or config.turn.block-user\n",
			stderr);
}

int relayctl_guard_user(const struct relayctl_options *options)
{
	const char *user = options->operand != NULL ? options->operand : "";
	const char *tenant = options->tenant != NULL ? options->tenant : "";
	struct admin_words words = {.service = "turn"};
	struct relayctl_client *client;

	// An empty user would stand for all users of the tenant.
	if ((options->operand != NULL && user[0] == 0) ||
		(options->tenant != NULL && tenant[0] == 0))
		return relayctl_wrong_usage("the name of the user or the tenant is empty", NULL);
	warn_in_pod();
	if (strchr(tenant, ':') != NULL)
		return explain_user(options, -ENXIO);
	snprintf(words.verb, sizeof(words.verb), "%s", options->action);
	if (snprintf(words.argument, sizeof(words.argument), "%s:%s", tenant, user) >=
		(int)sizeof(words.argument))
		return explain_user(options, -EINVAL);
	int rc = relayctl_client_open(options->socket, &client);
	if (rc < 0)
		return relayctl_client_explain(options->socket, NULL, rc);
	rc = relayctl_service_lines(options, client, &words);
	if (rc >= 0)
		warn_in_site(client);
	relayctl_client_close(client);
	return rc < 0 ? explain_user(options, rc) : rc;
}

int relayctl_guard(const struct relayctl_options *options)
{
	return relayctl_service_table(options, "guard", "guard", "show");
}

int relayctl_guard_prefix(const struct relayctl_options *options)
{
	struct net_prefix prefix;

	warn_in_pod();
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
