// SPDX-License-Identifier: BSD-3-Clause
// relaycall devices: lists, joins, adds and removes the devices of an identity.
#include "endpoint/relaycall/run.h"

#include <sodium.h>

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void on_event(struct run *run, const struct br_event *event)
{
	const char *result = br_event_text(event, "result"), *id = br_event_text(event, "device");

	if (br_event_type(event) != BR_DEVICE)
		return;
	if (run->options->json) {
		output_json(output_fields(event));
	} else if (strcmp(result, "listed") == 0) {
		output_line("%s%s", id,
			br_event_number(event, "current") != 0 ? "  (this device)" : "");
	} else if (strcmp(result, "code") == 0) {
		output_line("this is device %s; run this command on your first device:", id);
		output_line("relaycall devices add %s", br_event_text(event, "device_code"));
		output_line("confirm there only this safety number: %s",
			br_event_text(event, "safety_number"));
	} else if (strcmp(result, "checked") == 0) {
		output_line("device %s has the safety number %s", id,
			br_event_text(event, "safety_number"));
	} else if (strcmp(result, "joined") == 0) {
		output_line("device %s has joined, and has your identity and contacts", id);
	} else if (strcmp(result, "added") == 0) {
		output_line("device %s is added", id);
	} else if (strcmp(result, "removed") == 0) {
		output_line("device %s gets no new messages", id);
	} else {
		output_line("this device is now your identity's first (main) device");
		output_line("check that these are your devices:");
	}
}

// Lets the user compare the safety numbers before the identity leaves. Returns an exit code.
static int confirm_device(struct run *run, const char *device_code)
{
	char answer[QUESTION_LINE_SIZE] = "";
	int code = br_devices(run->br, "check", device_code, &run->id);

	if (code == BR_OK)
		code = br_wait(run->br, run->id, -1);
	if (code != BR_OK)
		return code;
	fputs("Does your new device show this number? It then gets your identity. [y/N] ", stderr);
	if (fgets(answer, sizeof(answer), stdin) != NULL &&
		tolower((unsigned char)answer[strspn(answer, " \t")]) == 'y')
		return BR_OK;
	return relaycall_fail(RELAYCALL_FAILED, "the device is not added: if the numbers differ, "
						"copy the code again from its screen");
}

int relaycall_devices(const struct relaycall_options *options)
{
	struct run run = {.options = options, .event = on_event};
	const char *action = options->operand[0] != NULL ? options->operand[0] : "list";
	const bool asks = strcmp(action, "recover") == 0 && options->operand[1] == NULL;
	char recovery[RELAYCALL_CODE_SIZE];
	int code = run_open(&run);

	if (code == BR_OK && asks)
		code = relaycall_read_code(recovery);
	if (code == BR_OK && strcmp(action, "add") == 0 && !options->json && isatty(STDIN_FILENO))
		code = confirm_device(&run, options->operand[1]);
	if (code == BR_OK)
		code = run_wait(&run,
			br_devices(run.br, action, asks ? recovery : options->operand[1], &run.id));
	sodium_memzero(recovery, sizeof(recovery));
	br_close(run.br);
	return code;
}
