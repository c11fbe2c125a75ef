// SPDX-License-Identifier: BSD-3-Clause
// relaycall contacts: shows and changes the contacts.
#include "endpoint/relaycall/run.h"

#include "lib/log/shell_word.h"

#include <stdio.h>
#include <string.h>

struct contacts_run {
	struct run run;
	const char *action, *name, *argument; // the operands
	const char *result;                   // of the action, if it succeeds
	int widest;                           // of the names, in columns
};

// ---- showing ----

// Columns of UTF-8 on a terminal, as far as characters are one column wide.
static int columns(const char *text)
{
	int count = 0;
	for (; *text != 0; text++)
		count += (*text & 0xc0) != 0x80;
	return count;
}

static bool measure(void *context, const struct br_event *item)
{
	struct contacts_run *c = context;
	const int wide = columns(br_event_text(item, "name"));

	c->widest = wide > c->widest ? wide : c->widest;
	return true;
}

static bool print_row(void *context, const struct br_event *item)
{
	const struct contacts_run *c = context;
	const char *name = br_event_text(item, "name");

	printf("%s%*s  %s  %s  %s%s%s\n", name, c->widest - columns(name), "",
		br_event_text(item, "fingerprint"), br_event_text(item, "safety_number"),
		br_event_text(item, "privacy"),
		br_event_number(item, "covered") != 0 ? ", covered" : "",
		br_event_number(item, "blocked") != 0 ? "  blocked" : "");
	return true;
}

static int list(struct contacts_run *c)
{
	const bool json = c->run.options->json;

	if (br_contacts(c->run.br, json ? output_item : measure, c) != BR_OK)
		return RELAYCALL_FAILED;
	if (c->widest == 0 && !json)
		relaycall_fail(0, "no contacts yet: add one with relaycall contacts add NAME CARD");
	return json ? RELAYCALL_OK : br_contacts(c->run.br, print_row, c);
}

static bool print_name(void *context, const struct br_event *item)
{
	(void)context;
	puts(br_event_text(item, "name"));
	return true;
}

static int list_blocked(struct contacts_run *c)
{
	return br_blocks(c->run.br, c->run.options->json ? output_item : print_name, NULL);
}

static void print_relays(const struct endpoint_contact *card)
{
	char text[ENDPOINT_CONTACT_NAME_MAX + 8];

	for (size_t i = 0; i < card->relay_count; i++) {
		const struct endpoint_contact_relay *relay = &card->relays[i];
		for (size_t k = 0; k < relay->address_count; k++)
			printf("%s%s", k == 0 ? "relay        " : ", ",
				endpoint_contact_address_format(
					&relay->addresses[k], text, sizeof(text)));
		puts(relay->has_key ? "" : " (its key is not known)");
	}
}

static bool print_contact(void *context, const struct br_event *item)
{
	struct endpoint_contact card;

	(void)context;
	printf("name         %s\n", br_event_text(item, "name"));
	printf("fingerprint  %s\n", br_event_text(item, "fingerprint"));
	printf("safety no.   %s\n", br_event_text(item, "safety_number"));
	printf("privacy      %s%s\n", br_event_text(item, "privacy"),
		br_event_number(item, "covered") != 0 ? ", covered" : "");
	if (br_event_number(item, "blocked") != 0)
		puts("blocked      yes");
	if (br_event_number(item, "lan_only") != 0)
		puts("relay        none; this contact is reachable only on the LAN");
	else if (endpoint_contact_parse(br_event_text(item, "contact"), &card) == 0)
		print_relays(&card);
	printf("card         %s\n", br_event_text(item, "contact"));
	return true;
}

static int show(struct contacts_run *c)
{
	const int code = br_contact(
		c->run.br, c->name, c->run.options->json ? output_item : print_contact, NULL);

	return code == BR_OK ? RELAYCALL_OK : RELAYCALL_FAILED;
}

// ---- changing ----

static bool print_stored(void *context, const struct br_event *item)
{
	const struct contacts_run *c = context;
	const char *fingerprint = br_event_text(item, "fingerprint");
	const char *number = br_event_text(item, "safety_number");

	if (br_event_number(item, "blocked") != 0)
		relaycall_fail(0, "%s is blocked; to unblock, run: relaycall contacts unblock %s",
			c->name, SHELL_WORD(c->name));
	if (c->run.options->json)
		output_json(json_pack("{s:s,s:s,s:s,s:s}", "result", c->result, "name", c->name,
			"fingerprint", fingerprint, "safety_number", number));
	else
		printf("%s %s, fingerprint %s\n"
		       "safety number %s\n"
		       "Compare it with the safety number that %s sees with `relaycall id "
		       "--fingerprint`.\n",
			c->result, c->name, fingerprint, number, c->name);
	return true;
}

static int store_card(struct contacts_run *c)
{
	struct br *br = c->run.br;
	struct endpoint_contact card;
	const bool is_card = endpoint_contact_parse(c->argument, &card) == 0;

	if (!is_card && endpoint_contact_parse(c->name, &card) == 0)
		return relaycall_fail(RELAYCALL_USAGE, "the name comes first, then the card");
	if (br_contact_change(br, c->name, c->action, c->argument) == BR_OK)
		return br_contact(br, c->name, print_stored, c);
	return !is_card || strcmp(br_reason(br), "BAD_CONTACT_NAME") == 0 ? RELAYCALL_USAGE
									  : RELAYCALL_FAILED;
}

static int change(struct contacts_run *c)
{
	if (br_contact_change(c->run.br, c->name, c->argument != NULL ? c->argument : c->action,
		    NULL) != BR_OK)
		return RELAYCALL_FAILED;
	if (c->run.options->json)
		output_json(json_pack("{s:s,s:s,s:s*}", "result", c->result, "name", c->name,
			"privacy", c->argument));
	else if (c->argument != NULL)
		printf("the privacy setting of %s is %s from now on\n", c->name, c->argument);
	else if (strstr(c->result, "hidden") != NULL)
		printf("calls to %s are %s from now on\n", c->name, c->result);
	else
		printf("%s %s\n", c->result, c->name);
	if (strstr(c->result, "blocked") != NULL)
		relaycall_room_announce(&c->run);
	return RELAYCALL_OK;
}

static int set_privacy(struct contacts_run *c)
{
	static const char *const settings[] = {"direct", "relay", "hidden"};

	for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++)
		if (strcasecmp(c->argument, settings[i]) == 0) {
			c->argument = settings[i];
			return change(c);
		}
	return relaycall_fail(RELAYCALL_USAGE,
		"there is no privacy setting \"%s\": give direct, relay or hidden", c->argument);
}

// ---- the verb ----

static const struct action {
	const char *word;
	int operands; // behind it
	int (*run)(struct contacts_run *c);
	const char *result;
} actions[] = {
	{"list", 0, list, NULL},
	{"show", 1, show, NULL},
	{"blocked", 0, list_blocked, NULL},
	{"add", 2, store_card, "added"},
	{"accept", 2, store_card, "accepted"},
	{"remove", 1, change, "removed"},
	{"privacy", 2, set_privacy, "set"},
	{"hide", 1, change, "hidden"},
	{"unhide", 1, change, "not hidden"},
	{"cover", 1, change, "hidden and covered"},
	{"uncover", 1, change, "hidden and not covered"},
	{"block", 1, change, "blocked"},
	{"unblock", 1, change, "unblocked"},
};

static const struct action *find_action(const char *const operand[4])
{
	int given = 0;

	if (operand[0] == NULL)
		return &actions[0];
	while (given < 3 && operand[given + 1] != NULL)
		given++;
	for (unsigned i = 0; i < sizeof(actions) / sizeof(actions[0]); i++)
		if (strcmp(operand[0], actions[i].word) == 0 && given == actions[i].operands)
			return &actions[i];
	return NULL;
}

int relaycall_contacts(const struct relaycall_options *options)
{
	const struct action *action = find_action(options->operand);

	if (action == NULL)
		return relaycall_fail(RELAYCALL_USAGE,
			"contacts [list], contacts show NAME, contacts add NAME CARD,\n"
			"           contacts accept NAME CARD, contacts remove NAME,\n"
			"           contacts privacy NAME direct|relay|hidden,\n"
			"           contacts hide NAME, contacts unhide NAME,\n"
			"           contacts block|unblock NAME|CARD|\"unknown ...\", contacts "
			"blocked,\n"
			"           contacts cover NAME, or contacts uncover NAME");
	struct contacts_run c = {.run.options = options,
		.action = action->word,
		.name = options->operand[1],
		.argument = options->operand[2],
		.result = action->result};
	int code = run_open(&c.run);
	if (code == BR_OK)
		code = action->run(&c);
	br_close(c.run.br);
	return code;
}
