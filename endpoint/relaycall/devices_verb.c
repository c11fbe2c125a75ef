// SPDX-License-Identifier: BSD-3-Clause
// relaycall devices: lists, joins, adds and removes the devices of an identity.
#include "endpoint/relaycall/run.h"

#include <string.h>

#define KEEPS_IDENTITY                                                                             \
	"the removed device keeps your identity, and can still take calls and write as you: if "   \
	"it "                                                                                      \
	"was stolen, make a new identity"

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
	} else if (strcmp(result, "joined") == 0) {
		output_line("device %s has joined, and has your identity and contacts", id);
	} else if (strcmp(result, "added") == 0) {
		output_line("device %s is added", id);
	} else if (strcmp(result, "removed") == 0) {
		output_line("device %s gets no new messages", id);
		output_line(KEEPS_IDENTITY);
	} else {
		output_line("this device is now your identity's first (main) device; restart "
			    "relaycall listen if it runs here, and claim your names again");
		output_line(KEEPS_IDENTITY);
		output_line("check that these are your devices:");
	}
}

int relaycall_devices(const struct relaycall_options *options)
{
	struct run run = {.options = options, .event = on_event};
	const char *action = options->operand[0] != NULL ? options->operand[0] : "list";
	int code = run_open(&run);

	if (code == BR_OK)
		code = run_wait(&run, br_devices(run.br, action, options->operand[1], &run.id));
	br_close(run.br);
	return code;
}
