// SPDX-License-Identifier: BSD-3-Clause
// site: whether this machine may have a site's shared addresses, as an exit code for keepalived and
// for scripts. site withdraw needs no control plane, so it works after one has died.

#include "controlplane/machine/entrance.h"
#include "controlplane/relayctl/ask_table.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/relayctl.h"

#include <errno.h>
#include <string.h>

int relayctl_site_withdraw(const struct relayctl_options *options)
{
	// A machine without entrances is no failure, because relay-upgrade runs this on each one.
	const bool had_carrier = entrance_carrier() == 1;
	int rc = had_carrier ? entrance_switch(false) : 0;
	if (rc == 0)
		rc = entrance_drop_ranks(ENTRANCE_RANKS);
	const bool was_on = had_carrier || rc > 0;

	if (rc < 0)
		return relayctl_complain("site withdraw: cannot switch " ENTRANCE_LINK " off: %s%s",
			strerror(-rc), rc == -EPERM ? "; run this as root" : "");
	if (options->json)
		printf("{\"withdrawn\":%s}\n", was_on ? "true" : "false");
	else if (was_on)
		puts("the entrances are withdrawn");
	return RELAYCTL_OK;
}

static int print(const struct relayctl_options *options, const struct relayctl_answer *answer)
{
	json_t *object = relayctl_answer_json(answer);
	const json_int_t faults = json_integer_value(json_object_get(object, "faults"));
	const bool is_fit = json_is_true(json_object_get(object, "fit"));
	const bool is_usable = is_fit || json_is_true(json_object_get(object, "usable"));
	const bool passes =
		options->operand ? is_usable && faults <= options->operand[0] - '0' : is_fit;
	int code = RELAYCTL_OK;

	if (options->json) {
		code = relayctl_json_answer(object);
	} else {
		relayctl_answer_print(answer, stdout);
		json_decref(object);
	}
	return passes ? code : RELAYCTL_FAILED;
}

int relayctl_site(const struct relayctl_options *options)
{
	const struct admin_words words = {.service = "site", .verb = "show"};
	struct relayctl_client *client;
	struct relayctl_answer answer;

	if (options->operand != NULL &&
		(strlen(options->operand) != 1 || strspn(options->operand, "0123456789") != 1))
		return relayctl_wrong_usage("site tolerate needs a number from 0 to 9", NULL);
	int rc = relayctl_client_open(options->socket, &client);
	if (rc < 0)
		return relayctl_client_explain(options->socket, NULL, rc);
	relayctl_answer_begin(&answer);
	rc = relayctl_ask_table(client, &words, &answer);
	relayctl_client_close(client);
	rc = rc < 0 ? relayctl_client_explain(options->socket, "site", rc)
		    : print(options, &answer);
	relayctl_answer_free(&answer);
	return rc;
}
