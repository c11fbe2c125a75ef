// SPDX-License-Identifier: BSD-3-Clause
// relaycall name: lists, claims, gives, releases and finds names.
#include "endpoint/relaycall/run.h"
#include "endpoint/relaycall/shown.h"
#include "lib/log/shell_word.h"

#include <string.h>

struct name_run {
	struct run run;
	bool any;
};

static bool print_item(void *context, const struct br_event *item)
{
	struct name_run *n = context;
	char day[SHOWN_TIME_SIZE];

	n->any = true;
	if (n->run.options->json)
		output_json(output_fields(item));
	else
		output_line("%s  until %s", br_event_text(item, "address"),
			shown_day(item, "until", day));
	return true;
}

static void print_claimed(const struct br_event *event)
{
	char day[SHOWN_TIME_SIZE];

	output_line("%s is yours until %s; relaycall listen, answer and mail renew it",
		br_event_text(event, "name"), shown_day(event, "until", day));
	output_line("users of other relays reach you as %s", br_event_text(event, "address"));
	if (strcmp(br_event_text(event, "policy"), "last-writer") == 0)
		output_line("at this relay, the next user who claims the name takes it from you");
}

static void on_event(struct run *run, const struct br_event *event)
{
	const char *result = br_event_text(event, "result"), *name = br_event_text(event, "name");

	if (br_event_type(event) != BR_NAME)
		return;
	if (run->options->json)
		output_json(output_fields(event));
	else if (strcmp(result, "claimed") == 0)
		print_claimed(event);
	else if (strcmp(result, "offered") == 0)
		output_line("%s stays yours until the contact runs: relaycall name claim %s", name,
			SHELL_WORD(br_event_text(event, "address")));
	else if (strcmp(result, "released") == 0)
		output_line("%s is released", name);
	else
		output_line(
			"%s = %s", br_event_text(event, "contact"), br_event_text(event, "card"));
}

int relaycall_name(const struct relaycall_options *options)
{
	struct name_run n = {.run = {.options = options, .event = on_event}};
	const char *const *words = options->operand;

	if (words[0] != NULL && words[1] == NULL)
		return relaycall_wrong_usage(
			"name needs claim NAME, give NAME CONTACT, release NAME or find NAME",
			NULL);
	int code = run_open(&n.run);
	if (code == BR_OK && words[0] != NULL) {
		code = run_wait(&n.run, br_name(n.run.br, words[0], words[1], words[2], &n.run.id));
	} else if (code == BR_OK) {
		code = br_names(n.run.br, print_item, &n);
		if (code == BR_OK && !n.any && !options->json)
			output_line("you have no name; claim one with relaycall name claim NAME");
	}
	br_close(n.run.br);
	return code;
}
