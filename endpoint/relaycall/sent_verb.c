// SPDX-License-Identifier: BSD-3-Clause
// relaycall sent: prints what has become of each letter.
#include "endpoint/relaycall/run.h"
#include "endpoint/relaycall/shown.h"
#include "endpoint/transfer.h"

#include <stdio.h>
#include <string.h>

static bool print_line(void *context, const struct br_event *item)
{
	const char *kind = br_event_text(item, "kind");
	const bool is_file = strcmp(kind, "file") == 0;
	const char *state = br_event_text(item, "state");
	char title[256], day[SHOWN_TIME_SIZE];

	*(bool *)context = true;
	snprintf(title, sizeof(title), "%s", br_event_text(item, is_file ? "name" : "text"));
	endpoint_printable(title, false);
	printf("%s  to %s: ", shown_day(item, "time", day), br_event_text(item, "to"));
	if (!is_file && title[0] == 0) // wiped by its receipt
		printf("%s of %lld bytes  ", strcmp(kind, "bytes") == 0 ? "data" : kind,
			(long long)br_event_number(item, "bytes"));
	else
		printf("%s\"%s%s\"  ", is_file ? "file " : "", title,
			br_event_number(item, "shortened") != 0 ? "..." : "");
	if (strcmp(state, "stored") == 0)
		printf("stored until %s\n", shown_day(item, "until", day));
	else if (strcmp(state, "queued") == 0)
		printf("queued until %s\n", shown_day(item, "until", day));
	else if (strcmp(state, "received") == 0)
		printf("received %s\n", shown_day(item, "received", day));
	else if (strcmp(state, "unsure") == 0)
		puts("unsure: the relay has not confirmed this letter, or the mailbox is flooded; "
		     "run relaycall mail to check again");
	else
		puts(state);
	return true;
}

int relaycall_sent(const struct relaycall_options *options)
{
	struct run run = {.options = options};
	int code = run_open(&run);
	bool any = false;

	if (code == BR_OK)
		code = br_outbox(run.br, options->json ? output_item : print_line, &any);
	if (code == BR_OK && !any && !options->json)
		puts("no letter was sent");
	br_close(run.br);
	return code;
}
