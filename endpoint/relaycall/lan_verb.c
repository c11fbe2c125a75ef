// SPDX-License-Identifier: BSD-3-Clause
// relaycall lan: on, off, or the contacts on this network.
#include "endpoint/relaycall/run.h"

#include <strings.h>

int relaycall_lan(const struct relaycall_options *options)
{
	const char *action = options->operand[0] != NULL ? options->operand[0] : "find";
	struct run run = {.options = options};

	if (strcasecmp(action, "borrow") == 0)
		return relaycall_wrong_usage(
			"give --borrow to call, answer, room, listen or send", NULL);
	int code = run_open(&run);
	if (code == BR_OK)
		code = br_lan(run.br, action, &run.id);
	code = run_wait(&run, code);
	if (code == BR_OK && !options->json && strcasecmp(action, "on") == 0)
		output_line("the LAN is on: restart relaycall listen and answer if they run");
	if (code == BR_OK && !options->json && strcasecmp(action, "off") == 0)
		output_line("the LAN is off");
	br_close(run.br);
	return code;
}
