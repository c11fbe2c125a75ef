// SPDX-License-Identifier: BSD-3-Clause
// relaycall wake: key, on FILE, push PAYLOAD, off.
#include "endpoint/relaycall/run.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { SUBSCRIPTION_SIZE = 8192 };

static int subscribe(struct run *run, const char *path)
{
	char text[SUBSCRIPTION_SIZE] = "";
	FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

	if (file == NULL)
		return relaycall_fail(RELAYCALL_FAILED,
			"cannot read the subscription: %s; name its file, or - for the standard "
			"input",
			strerror(errno));
	text[fread(text, 1, sizeof(text) - 1, file)] = 0;
	if (file != stdin)
		fclose(file);
	return br_wake(run->br, text, &run->id);
}

static int begin(struct run *run, const char *action, const char *operand)
{
	if (operand == NULL && strcmp(action, "key") == 0)
		return br_wake_key(run->br, &run->id);
	if (operand == NULL && strcmp(action, "off") == 0)
		return br_wake(run->br, NULL, &run->id);
	if (operand != NULL && strcmp(action, "on") == 0)
		return subscribe(run, operand);
	if (operand != NULL && strcmp(action, "push") == 0)
		return br_woken(run->br, operand, &run->id);
	return relaycall_wrong_usage("wake needs key, on FILE, push PAYLOAD or off", NULL);
}

void relaycall_show_waking(const struct br_event *event, bool json)
{
	const char *key = br_event_text(event, "key");

	if (json)
		output_json(output_fields(event));
	else if (key != NULL)
		output_line("%s", key);
	else
		relaycall_fail(0, "%s relay: %s",
			br_event_number(event, "relay") == 0 ? "first" : "second",
			br_event_text(event, "description"));
}

int relaycall_wake(const struct relaycall_options *options)
{
	struct run run = {.options = options};
	int code = run_open(&run);

	if (code == BR_OK)
		code = begin(&run, options->operand[0], options->operand[1]);
	code = run_wait(&run, code);
	br_close(run.br);
	return code;
}
