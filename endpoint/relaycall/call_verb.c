// SPDX-License-Identifier: BSD-3-Clause
// relaycall call and relaycall answer: ask the user, take commands, and print what happens in
// calls.
#include "endpoint/relaycall/ringer.h"
#include "endpoint/relaycall/run.h"
#include "endpoint/relaycall/sound.h"
#include "endpoint/relaycall/stats_file.h"

#include <string.h>
#include <unistd.h>

struct call_run {
	struct run run;
	struct sound sound;
	struct ringer ringer;
	bool answers;
	bool asked; // whether to call, with cover traffic
	int code;   // of a failure that is relaycall's own
};

static void stop_ringing(struct call_run *c, br_id call)
{
	ringer_stop(&c->ringer);
	questions_forget(&c->run.questions, call);
}

static bool on_open(void *context, br_id call)
{
	struct call_run *c = context;

	stop_ringing(c, call);
	if (!sound_open(&c->sound))
		return false;
	c->run.call = c->asked ? call : 0;
	return true;
}

static bool on_capture(void *context, br_id call, int16_t *frame, bool sent)
{
	(void)call;
	return sound_capture(&((struct call_run *)context)->sound, frame, sent);
}

static void on_play(void *context, br_id call, const int16_t *frame)
{
	(void)call;
	sound_play(&((struct call_run *)context)->sound, frame);
}

// ---- printing ----

static long long number_in(const json_t *call, const char *part, const char *field)
{
	return json_integer_value(
		json_object_get(part != NULL ? json_object_get(call, part) : call, field));
}

static void print_end(const struct call_run *c, const struct br_event *event, const json_t *call)
{
	const char *why = br_event_text(event, "description");

	output_end_status();
	if (!json_is_integer(json_object_get(json_object_get(call, "ms"), "answered"))) {
		if (c->answers)
			output_line("%s: %s", br_event_text(event, "name"), why);
		return;
	}
	output_line("%s, after %.1f s", why,
		(double)(number_in(call, "ms", "ended") - number_in(call, "ms", "answered")) /
			1000);
	output_line("%lld frames sent, %lld heard, %lld lost or late, %lld of these recovered; "
		    "longest gap %lld ms, %lld changes of path",
		number_in(call, "voice", "sent"), number_in(call, "voice", "received"),
		number_in(call, "voice", "lost") + number_in(call, "voice", "late"),
		number_in(call, "voice", "recovered"), number_in(call, "voice", "longest_gap_ms"),
		number_in(call, NULL, "switches"));
}

static const char *microphone_hint(const struct run *run)
{
	if (!run->questions.open || run->questions.over)
		return run->muted ? "; you are muted" : "";
	return run->muted ? "; you are muted: type unmute to speak"
			  : "; type mute to turn the microphone off";
}

static void print_update(const struct call_run *c, const struct br_event *event)
{
	const char *what = br_event_text(event, "event"),
		   *text = br_event_text(event, "description");

	if (br_event_type(event) == BR_ANSWERED && c->answers)
		output_line("talking with %s; Ctrl-C hangs up and exits%s",
			br_event_text(event, "name"), microphone_hint(&c->run));
	else if (br_event_type(event) == BR_ANSWERED)
		output_line("answered; Ctrl-C hangs up%s", microphone_hint(&c->run));
	else if (br_event_type(event) == BR_NAME && !c->answers)
		output_line("found %s; it is your contact %s", br_event_text(event, "name"),
			br_event_text(event, "contact"));
	else if (br_event_type(event) != BR_CALL || what == NULL || text[0] == 0)
		return;
	else if (strcmp(what, "status") == 0)
		output_status(text, false);
	else
		output_line("%s%s", strcmp(what, "step") == 0 ? "      " : "", text);
}

// ---- events ----

static void hung_up(struct call_run *c, const struct br_event *event)
{
	const char *stats = c->run.options->stats;
	json_t *fields = output_fields(event);
	const json_t *call = json_object_get(fields, "call");

	c->run.call = 0;
	stop_ringing(c, br_event_id(event));
	sound_close(&c->sound);
	if (!c->run.options->json)
		print_end(c, event, call);
	const int result = stats != NULL ? stats_file_append(call, stats) : 0;
	if (result != 0)
		c->code = relaycall_fail(
			RELAYCALL_FAILED, "cannot write into %s: %s", stats, strerror(-result));
	json_decref(fields);
}

static void ask_to_answer(struct call_run *c, const struct br_event *event)
{
	const char *text = br_event_text(event, "description");
	const br_id call = br_event_id(event);

	if (c->run.options->automatic || br_event_number(event, "accepted") != 0) {
		if (!c->run.options->json)
			output_line("%s", text);
		(void)br_accept(c->run.br, call);
	} else if (questions_ask(&c->run.questions, call, text)) {
		ringer_start(&c->ringer);
	} else {
		(void)br_end(c->run.br, call);
	}
}

static void ask_to_call(struct call_run *c, const struct br_event *event)
{
	sound_close(&c->sound);
	c->run.questions.asks = "Call now?";
	run_read_answers(&c->run);
	if (!questions_ask(
		    &c->run.questions, br_event_id(event), br_event_text(event, "description"))) {
		if (!c->asked)
			c->code = relaycall_fail(RELAYCALL_USAGE,
				"with \"--cover always\", relaycall asks you when to start the "
				"call, but there is no terminal: run it in one");
		(void)br_end(c->run.br, c->run.id);
	}
	c->asked = true;
}

// Asks before it prints, because a program may answer as soon as it has the event.
static void on_event(struct run *run, const struct br_event *event)
{
	struct call_run *c = (struct call_run *)run;

	switch (br_event_type(event)) {
	case BR_OFFER:
		ask_to_call(c, event);
		return;
	case BR_INCOMING:
		ask_to_answer(c, event);
		break;
	case BR_ANSWERED:
		sound_begin_recording(&c->sound);
		break;
	case BR_HUNG_UP:
		hung_up(c, event);
		break;
	default:
		break;
	}
	if (run->options->json)
		output_json(output_fields(event));
	else
		print_update(c, event);
}

// ---- the verbs ----

static bool obey(void *context, const char *line)
{
	struct run *run = context;

	if (run_obey_mute(run, line))
		return true;
	if (run->questions.count == 0 && line[0] != 0)
		relaycall_fail(0, "unknown command: type mute or unmute; Ctrl-C hangs up");
	return false;
}

static int begin(struct call_run *c)
{
	const struct relaycall_options *o = c->run.options;
	const struct br_sound sound = {c, on_open, on_capture, on_play};
	const unsigned flags = (o->hidden ? BR_HIDDEN : 0) | (o->cover ? BR_COVER : 0);
	int code = c->answers ? br_listen_calls(c->run.br, &sound, &c->run.id)
			      : br_call(c->run.br, o->operand[0], &sound, flags, &c->run.id);

	if (code == BR_OK)
		code = run_mute(&c->run, o->muted);
	if (code == BR_OK)
		code = stats_file_begin(o->stats);
	if (code == BR_OK && !sound_open(&c->sound))
		code = RELAYCALL_FAILED;
	if (c->answers)
		sound_close(&c->sound); // it was only checked
	c->run.questions.command = obey;
	if (code != BR_OK)
		return code;
	// A script's input may be meant for its later commands, as in a "while read" loop.
	const bool asks = c->answers ? !o->automatic : o->cover;
	if (asks || o->muted || isatty(STDIN_FILENO))
		run_read_answers(&c->run);
	if (!c->run.questions.open)
		run_peek_for_mute(&c->run);
	return BR_OK;
}

static int talk(const struct relaycall_options *options, bool answers)
{
	struct call_run c = {.run = {.options = options, .event = on_event}, .answers = answers};
	int code = run_open(&c.run);

	if (code == BR_OK) {
		c.sound =
			(struct sound){.options = options, .loop = br_loop(c.run.br), .number = 1};
		ringer_begin(&c.ringer, c.sound.loop, options);
		code = run_wait(&c.run, begin(&c));
		ringer_end(&c.ringer);
		sound_close(&c.sound);
	}
	br_close(c.run.br);
	return code != BR_OK ? code : c.sound.incomplete ? RELAYCALL_FAILED : c.code;
}

int relaycall_call(const struct relaycall_options *options)
{
	return talk(options, false);
}

int relaycall_answer(const struct relaycall_options *options)
{
	if (!options->automatic && !options->ask && !isatty(STDIN_FILENO))
		return relaycall_fail(RELAYCALL_USAGE,
			"there is no terminal for asking whether to answer a call: use --auto to "
			"answer every call, or --ask to read y or n from standard input");
	return talk(options, true);
}
