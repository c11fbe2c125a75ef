// SPDX-License-Identifier: BSD-3-Clause
// relaycall room join: asks about strangers, takes commands, and prints what happens in the room.
#include "endpoint/relaycall/roster.h"
#include "endpoint/relaycall/run.h"
#include "endpoint/relaycall/sound.h"

#include <string.h>
#include <unistd.h>

#define COMMANDS "type mute, unmute, list, admit NAME, remove NAME or leave"

struct room_run {
	struct run run;
	struct sound sound;
	const char *room;
	struct roster roster;
	bool entered;
};

static bool on_capture(void *context, br_id id, int16_t *frame, bool sent)
{
	(void)id;
	return sound_capture(&((struct room_run *)context)->sound, frame, sent);
}

static void on_play(void *context, br_id id, const int16_t *frame)
{
	(void)id;
	sound_play(&((struct room_run *)context)->sound, frame);
}

// Returns false if the user has no terminal for the table of members.
static bool show_table(const struct room_run *r)
{
	if (!r->run.questions.is_terminal || r->run.questions.over || !isatty(STDOUT_FILENO))
		return false;
	if (r->entered && !r->run.options->json)
		roster_show(&r->roster);
	return true;
}

// ---- commands ----

static void decide(struct room_run *r, const char *name, bool admits)
{
	br_id id;

	name += strspn(name, " ");
	if (!roster_find(&r->roster, name, &id))
		relaycall_fail(0,
			"several members match \"%s\": type more of the name, or the #NUMBER that "
			"list shows",
			name);
	else if (id != 0)
		(void)(admits ? br_accept(r->run.br, id) : br_end(r->run.br, id));
	else if (br_room_change(r->run.br, r->room, admits ? "admit" : "exclude", name) == BR_OK)
		relaycall_fail(0, "%s is not here, and is %s from now on", name,
			admits ? "admitted" : "excluded");
}

static bool obey(void *context, const char *line)
{
	struct room_run *r = context;

	if (run_obey_mute(&r->run, line)) {
		r->roster.muted = r->run.muted;
	} else if (strncasecmp(line, "admit ", strlen("admit ")) == 0) {
		decide(r, line + strlen("admit"), true);
	} else if (strncasecmp(line, "remove ", strlen("remove ")) == 0) {
		decide(r, line + strlen("remove"), false);
	} else if (strcasecmp(line, "list") == 0) {
		roster_list(&r->roster);
	} else if (strcasecmp(line, "leave") == 0) {
		(void)br_end(r->run.br, r->run.id);
	} else if (line[0] != 0) {
		relaycall_fail(0, "unknown command: " COMMANDS);
	}
	(void)show_table(r);
	return true;
}

// ---- events ----

// Returns true if the event needs no further line. Without an answer, the owner decides.
static bool note_member(struct room_run *r, const struct br_event *event, const char *what)
{
	const br_id id = br_event_id(event);

	roster_note_member(&r->roster, event);
	if (strcmp(what, "asks") != 0) {
		questions_forget(&r->run.questions, id);
		return false;
	}
	return r->run.options->automatic
		       ? br_accept(r->run.br, id) == BR_OK
		       : questions_ask(&r->run.questions, id, br_event_text(event, "description"));
}

static void on_event(struct run *run, const struct br_event *event)
{
	const char *what = br_event_text(event, "event"),
		   *text = br_event_text(event, "description");
	struct room_run *r = (struct room_run *)run;

	if (what == NULL)
		return;
	const bool shown = br_event_type(event) == BR_MEMBER && note_member(r, event, what);
	const bool first = !r->entered && strcmp(what, "entered") == 0;
	if (first) {
		r->entered = true;
		sound_begin_recording(&r->sound);
	}
	const bool is_status = strcmp(what, "status") == 0;
	if (is_status)
		roster_note_status(&r->roster, event);
	if (run->options->json)
		output_json(output_fields(event));
	else if (!is_status && !shown && text[0] != 0)
		output_line("%s%s", text, first ? "; " COMMANDS : "");
	if (!show_table(r) && is_status && !run->options->json)
		output_status(text, false);
}

int relaycall_room_join(const struct relaycall_options *options, const char *room)
{
	struct room_run r = {.run = {.options = options, .event = on_event}, .room = room};
	const struct br_sound sound = {.context = &r, .capture = on_capture, .play = on_play};

	if (options->stats != NULL || options->quic)
		return relaycall_wrong_usage(
			"--stats and --quic work only with call and answer", NULL);
	int code = run_open(&r.run);
	if (code == BR_OK)
		code = br_room_join(
			r.run.br, room, &sound, options->hidden ? BR_HIDDEN : 0, &r.run.id);
	if (code == BR_OK)
		code = run_mute(&r.run, options->muted);
	if (code == BR_OK) {
		r.sound =
			(struct sound){.options = options, .loop = br_loop(r.run.br), .number = 1};
		code = sound_open(&r.sound) ? BR_OK : RELAYCALL_FAILED;
	}
	if (code == BR_OK) {
		r.roster.muted = r.run.muted;
		r.run.questions.command = obey;
		r.run.questions.has_no_default = true;
		run_read_answers(&r.run);
		code = run_wait(&r.run, code);
		sound_close(&r.sound);
	}
	br_close(r.run.br);
	return code == BR_OK && r.sound.incomplete ? RELAYCALL_FAILED : code;
}
