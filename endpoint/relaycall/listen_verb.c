// SPDX-License-Identifier: BSD-3-Clause
// relaycall listen and relaycall mail.
#include "endpoint/relaycall/ringer.h"
#include "endpoint/relaycall/run.h"

static void on_event(struct run *run, const struct br_event *event)
{
	if (br_event_type(event) != BR_OFFER)
		return;
	if (questions_ask(&run->questions, br_event_id(event), br_event_text(event, "description")))
		ringer_bell(run->options);
	else
		(void)br_end(run->br, br_event_id(event));
}

static int receive(struct run *run, int (*begin)(struct br *br, br_id *id))
{
	int code = run_open(run);

	if (code == BR_OK)
		code = begin(run->br, &run->id);
	if (code == BR_OK && run->options->ask)
		run_read_answers(run);
	code = run_wait(run, code);
	br_close(run->br);
	return code;
}

int relaycall_listen(const struct relaycall_options *options)
{
	return receive(&(struct run){.options = options, .event = on_event, .farewell = "leaving"},
		br_listen);
}

int relaycall_mail(const struct relaycall_options *options)
{
	return receive(&(struct run){.options = options}, br_sync);
}
