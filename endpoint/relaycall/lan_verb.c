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
			"--borrow works only with call, answer, room, listen or send", NULL);
	int code = run_open(&run);
	if (code == BR_OK)
		code = br_lan(run.br, action, &run.id);
	code = run_wait(&run, code);
	if (code == BR_OK && !options->json && strcasecmp(action, "on") == 0)
		output_line("LAN use is on: restart relaycall listen and relaycall answer if they "
			    "are running");
	if (code == BR_OK && !options->json && strcasecmp(action, "off") == 0)
		output_line("LAN use is off");
	br_close(run.br);
	return code;
}
