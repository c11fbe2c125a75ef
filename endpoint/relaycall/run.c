// SPDX-License-Identifier: BSD-3-Clause
// See run.h.
#include "endpoint/relaycall/run.h"

#include "endpoint/relaycall/shown.h"

#include <signal.h>
#include <sodium.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool on_event(void *context, const struct br_event *event)
{
	struct run *run = context;
	const char *description = br_event_text(event, "description");

	switch (br_event_type(event)) {
	case BR_NOTICE:
	case BR_IDENTITY_CHANGED:
		run->made |= br_event_number(event, "made") != 0;
		if (!run->options->json || br_event_number(event, "made") == 0)
			relaycall_fail(0, "%s", description);
		break;
	case BR_REGISTERED:
	case BR_LAN:
		if (run->options->json)
			output_json(output_fields(event));
		else if (description[0] != 0)
			output_line("%s", description);
		break;
	case BR_TEXT:
	case BR_BYTES:
	case BR_CARD:
	case BR_FILE:
		return shown_message(event, run->options->json);
	case BR_WAKING:
		relaycall_show_waking(event, run->options->json);
		break;
	case BR_OFFER_GONE:
		questions_forget(&run->questions, br_event_id(event));
		break;
	case BR_RECEIPT:
	case BR_DEQUEUED:
	case BR_DONE:
		break;
	default:
		if (run->event != NULL)
			run->event(run, event);
		break;
	}
	return true;
}

struct run_relay run_format_relay(const struct endpoint_contact_relay *relay)
{
	struct run_relay text = {0};
	size_t at = 0;

	for (size_t i = 0; i < relay->address_count; i++) {
		text.addresses[at++] = ' ';
		at += strlen(endpoint_contact_address_format(
			&relay->addresses[i], text.addresses + at, sizeof(text.addresses) - at));
	}
	if (relay->has_key)
		sodium_bin2base64(text.key, sizeof(text.key), relay->key, sizeof(relay->key),
			sodium_base64_VARIANT_ORIGINAL);
	return text;
}

static int set_relay(struct br *br, const char *key, const struct endpoint_contact_relay *relay)
{
	const struct run_relay text = run_format_relay(relay);
	const int code = br_set(br, key, relay->address_count > 0 ? text.addresses : NULL);

	return code == BR_OK && relay->has_key ? br_set(br, "relay-key", text.key) : code;
}

int run_open(struct run *run)
{
	const struct relaycall_options *o = run->options;

	if (br_open(&run->br, o->identity, on_event, run) != BR_OK)
		return relaycall_fail(RELAYCALL_FAILED, "%s", br_error(NULL));
	int code = run_add_advice(run->br);
	if (code == BR_OK)
		code = set_relay(run->br, "relay", &o->relays[0]);
	if (code == BR_OK)
		code = set_relay(run->br, "stun", &o->stun);
	if (code == BR_OK)
		code = relaycall_apply_options(o, run->br);
	if (code == BR_OK)
		code = br_set(run->br, "cover-always", o->cover ? "yes" : NULL);
	if (code == BR_OK)
		code = br_set(run->br, "cover-call", o->cover_call ? "yes" : NULL);
	if (code == BR_OK && o->in == NULL && o->out == NULL)
		code = br_set(run->br, "cancel-echo", "yes");
	if (code == BR_OK && o->lend)
		code = br_lan(run->br, "lend", NULL);
	if (code == BR_OK && o->borrow)
		code = br_lan(run->br, "borrow", NULL);
	return code;
}

static void on_answer(void *context, uint64_t id, bool yes)
{
	const struct run *run = context;

	(void)(yes ? br_accept(run->br, id) : br_end(run->br, id));
}

static bool is_standard_input(const char *path)
{
	struct stat file, input;

	return path != NULL && stat(path, &file) == 0 && fstat(STDIN_FILENO, &input) == 0 &&
	       file.st_dev == input.st_dev && file.st_ino == input.st_ino;
}

// A named pipe may get another writer, as with "echo mute >pipe".
static void on_pipe_closed(void *context)
{
	struct run *run = context;

	if (run->questions.command != NULL)
		run_peek_for_mute(run);
}

void run_read_answers(struct run *run)
{
	if (is_standard_input(run->options->in)) {
		run->questions.over = true;
	} else if (run->questions.answered == NULL) {
		shared_input_end(&run->shared);
		run->questions.closed = on_pipe_closed;
		questions_begin(&run->questions, br_loop(run->br), on_answer, run);
	}
}

int run_mute(struct run *run, bool muted)
{
	const int code = br_mute(run->br, run->id, muted);

	if (code == BR_OK)
		run->muted = muted;
	return code;
}

bool run_obey_mute(struct run *run, const char *line)
{
	const bool mutes = strcasecmp(line, "mute") == 0;

	if (!mutes && strcasecmp(line, "unmute") != 0)
		return false;
	if (run_mute(run, mutes) == BR_OK)
		relaycall_fail(0, "the microphone is %s", mutes ? "off" : "on");
	return true;
}

static bool on_shared_line(void *context, const char *line)
{
	return run_obey_mute(context, line);
}

void run_peek_for_mute(struct run *run)
{
	if (is_standard_input(run->options->in))
		return;
	run->shared = (struct shared_input){.command = on_shared_line, .context = run};
	shared_input_begin(&run->shared, br_loop(run->br));
}

static void on_signal(uv_signal_t *handle, int number)
{
	struct run *run = handle->data;

	(void)number;
	if (run->farewell != NULL)
		relaycall_fail(0, "%s", run->farewell);
	run->farewell = NULL;
	(void)br_end(run->br, run->call != 0 ? run->call : run->id);
}

int run_wait(struct run *run, int code)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
	struct sigaction before;

	if (code != BR_OK)
		return code;
	signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < 3; i++) {
		uv_signal_init(br_loop(run->br), &run->signals[i]);
		run->signals[i].data = run;
		// Under nohup, the program outlives its terminal.
		if (numbers[i] != SIGHUP || sigaction(SIGHUP, NULL, &before) != 0 ||
			before.sa_handler != SIG_IGN)
			uv_signal_start(&run->signals[i], on_signal, numbers[i]);
	}
	code = br_wait(run->br, run->id, -1);
	for (size_t i = 0; i < 3; i++)
		uv_close((uv_handle_t *)&run->signals[i], NULL);
	questions_end(&run->questions);
	shared_input_end(&run->shared);
	output_end_status();
	return code == BR_STOPPED ? RELAYCALL_INTERRUPTED : code;
}
