// SPDX-License-Identifier: BSD-3-Clause
// relaycall send: prints the progress and the outcome of one message.
#include "endpoint/relaycall/run.h"
#include "endpoint/relaycall/shown.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

struct send_run {
	struct run run;
	uint64_t begun_ms; // of the first progress; 0: none yet
	double first;      // bytes that were there then
};

static void print_progress(struct send_run *s, const struct br_event *event)
{
	const double size = (double)br_event_number(event, "bytes");
	const double done = (double)br_event_number(event, "done");
	const uint64_t now_ms = uv_now(br_loop(s->run.br));
	char text[160];

	if (size == 0)
		return;
	if (s->begun_ms == 0 || done < s->first) {
		s->begun_ms = now_ms;
		s->first = done;
	}
	const double rate = (done - s->first) * 1000 / (double)(now_ms - s->begun_ms + 1);
	const unsigned left = rate > 0 ? (unsigned)((size - done) / rate) : 0;
	snprintf(text, sizeof(text), "%3.0f %%  %.1f of %.1f MB %s  %.1f MB/s  %u:%02u left   ",
		100 * done / size, done / 1e6, size / 1e6, br_event_text(event, "way"), rate / 1e6,
		left / 60, left % 60);
	output_status(text, true);
}

static void print_sent(const struct br_event *event)
{
	const char *file = br_event_text(event, "file"), *hash = br_event_text(event, "blake3");
	const char *quote = file != NULL ? "\"" : "";
	const long long size = br_event_number(event, "bytes");
	json_t *fields = output_fields(event);
	const double seconds = json_number_value(json_object_get(fields, "seconds"));

	json_decref(fields);
	if (br_event_number(event, "post_quantum") == 0)
		relaycall_fail(0, "this message is not post-quantum, and no identity was checked: "
				  "add --post-quantum to demand both");
	if (br_event_type(event) == BR_SENT)
		output_line("sent a text, %lld bytes; delivery is not confirmed with --by-address",
			size);
	else if (hash == NULL)
		output_line("sent a text, %lld bytes in %.1f s; the contact has it", size, seconds);
	else
		output_line("sent %s%s%s, %lld bytes in %.1f s, BLAKE3 %s", quote,
			file != NULL ? file : "a text", quote, size, seconds, hash);
}

static void print_stored(const struct br_event *event)
{
	const char *to = br_event_text(event, "to"), *why = br_event_text(event, "why");
	const char *reason = why == NULL                  ? ""
			     : strcmp(why, "absent") == 0 ? " is away"
							  : " does not answer";
	char day[SHOWN_TIME_SIZE];

	// Only "unknown ..." has a space.
	output_line("%s%s%s; the relay keeps it until %s", why == NULL ? "left for " : "",
		strchr(to, ' ') == NULL ? to : "the contact", reason,
		shown_day(event, "until", day));
}

static void print_queued(const struct br_event *event)
{
	char day[SHOWN_TIME_SIZE];

	output_line("queued until %s, because no relay accepts the message now; relaycall mail, "
		    "listen or answer will send it",
		shown_day(event, "until", day));
}

static void on_event(struct run *run, const struct br_event *event)
{
	const enum br_event_type type = br_event_type(event);

	if (run->options->json) {
		if (type != BR_PROGRESS && type != BR_NAME)
			output_json(output_fields(event));
	} else if (type == BR_PROGRESS) {
		print_progress((struct send_run *)run, event);
	} else if (type == BR_DELIVERED || type == BR_SENT) {
		print_sent(event);
	} else if (type == BR_NAME) {
		output_line("found %s; it is your contact %s", br_event_text(event, "name"),
			br_event_text(event, "contact"));
	} else if (type == BR_STORED) {
		print_stored(event);
	} else if (type == BR_QUEUED) {
		print_queued(event);
	}
}

int relaycall_send(const struct relaycall_options *options)
{
	struct send_run s = {.run = {.options = options, .event = on_event}};
	const unsigned flags = options->flags | (options->hidden ? BR_HIDDEN : 0) |
			       (options->cover ? BR_COVER : 0);
	const char *to = options->operand[0];
	int code = run_open(&s.run);

	signal(SIGCHLD, SIG_DFL); // if it is ignored, the exit code of tar is lost
	if (code == BR_OK && options->text != NULL)
		code = br_send_text(s.run.br, to, options->text, flags, &s.run.id);
	else if (code == BR_OK)
		code = br_send_file(s.run.br, to, options->operand[1], flags, &s.run.id);
	code = run_wait(&s.run, code);
	br_close(s.run.br);
	return code;
}
