// SPDX-License-Identifier: BSD-3-Clause
// See roster.h.
#include "endpoint/relaycall/roster.h"

#include "endpoint/relaycall/output.h"
#include "endpoint/relaycall/rows.h"
#include "endpoint/transfer.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum { TABLE_ROWS = 8, CELL_MAX = 80, WORD_WIDTH = 7 };

static const struct {
	const char *word, *sentence;
} states[] = {
	[ROSTER_WAITS] = {"waits", "waits to be admitted, so you do not hear each other"},
	[ROSTER_JOINS] = {"joins", "is admitted, but you do not hear each other yet"},
	[ROSTER_OUT] = {"out", "is here, but you do not hear each other"},
	[ROSTER_HERE] = {"here", "is here"},
	[ROSTER_SPEAKS] = {"SPEAKS", "is here, and speaks"},
	[ROSTER_MUTED] = {"muted", "is here, and muted"},
	[ROSTER_LOST] = {"lost", "has lost the connection, or you have"},
};

static void set_name(struct roster_member *member, const char *name)
{
	snprintf(member->name, sizeof(member->name), "%s", name);
	endpoint_printable(member->name, false);
}

void roster_note_member(struct roster *roster, const struct br_event *event)
{
	struct roster_member *member = &roster->members[br_event_number(event, "seat")];
	const char *what = br_event_text(event, "event");

	member->id = br_event_id(event);
	set_name(member, br_event_text(event, "name"));
	snprintf(member->key, sizeof(member->key), "%s", br_event_text(event, "identity_key"));
	if (strcmp(what, "left") == 0)
		*member = (struct roster_member){0};
	else if (strcmp(what, "asks") == 0)
		member->state = ROSTER_WAITS;
	else if (strcmp(what, "admitted") == 0)
		member->state = br_event_number(event, "refuses") != 0 ? ROSTER_OUT : ROSTER_JOINS;
	else if (strcmp(what, "joined") == 0)
		member->state = ROSTER_HERE;
	else if (strcmp(what, "removed") == 0 || strcmp(what, "refuses") == 0)
		member->state = ROSTER_OUT;
}

void roster_note_status(struct roster *roster, const struct br_event *event)
{
	json_t *fields = output_fields(event);
	const json_t *audible = json_object_get(fields, "members");

	for (unsigned seat = 0; seat < ROSTER_SEATS; seat++)
		if (roster->members[seat].state >= ROSTER_HERE)
			roster->members[seat].state = ROSTER_JOINS;
	for (size_t i = 0; i < json_array_size(audible); i++) {
		const char *name;
		int seat, speaks, muted, lost;
		if (json_unpack(json_array_get(audible, i), "{s:i,s:s,s:b,s:b,s:b}", "seat", &seat,
			    "name", &name, "speaks", &speaks, "muted", &muted, "disconnected",
			    &lost) != 0)
			continue;
		set_name(&roster->members[seat], name);
		roster->members[seat].state = lost     ? ROSTER_LOST
					      : muted  ? ROSTER_MUTED
					      : speaks ? ROSTER_SPEAKS
						       : ROSTER_HERE;
	}
	json_decref(fields);
}

// Returns 2 for the whole name or the seat, 1 for the name's first words, else 0.
static int match(const struct roster_member *member, unsigned seat, const char *name)
{
	const size_t length = strlen(name);
	char number[16];

	snprintf(number, sizeof(number), "#%u", seat);
	const char *its = name[0] == '#' ? number : member->name;
	if (member->id == 0 || strncasecmp(its, name, length) != 0)
		return 0;
	return its[length] == 0 ? 2 : its[length] == ' ';
}

bool roster_find(const struct roster *roster, const char *name, br_id *id)
{
	const struct roster_member *found = NULL;

	for (int wanted = 2; wanted > 0 && found == NULL; wanted--) {
		for (unsigned seat = 0; seat < ROSTER_SEATS; seat++) {
			const struct roster_member *member = &roster->members[seat];
			if (match(member, seat, name) != wanted)
				continue;
			if (found != NULL && strcmp(member->key, found->key) != 0)
				return false;
			found = member;
		}
	}
	*id = found != NULL ? found->id : 0;
	return true;
}

void roster_list(const struct roster *roster)
{
	bool alone = true;

	for (unsigned seat = 0; seat < ROSTER_SEATS; seat++) {
		const struct roster_member *member = &roster->members[seat];
		if (member->id == 0)
			continue;
		alone = false;
		relaycall_fail(0, "#%u %s %s", seat, member->name, states[member->state].sentence);
	}
	if (alone)
		relaycall_fail(0, "you are alone");
}

// The state comes first, so that a name cannot forge it or push it out.
void roster_show(const struct roster *roster)
{
	const struct roster_member you = {
		.name = "you", .state = roster->muted ? ROSTER_MUTED : ROSTER_HERE};
	const struct roster_member *cells[ROSTER_SEATS + 1] = {&you};
	char text[OUTPUT_STATUS_SIZE];
	unsigned count = 1;

	static_assert(
		(ROSTER_SEATS + 2) * (CELL_MAX + ROSTER_TEXT_SIZE) < OUTPUT_STATUS_SIZE, "fits");
	for (unsigned seat = 0; seat < ROSTER_SEATS; seat++)
		if (roster->members[seat].id != 0)
			cells[count++] = &roster->members[seat];
	const unsigned across = (count + TABLE_ROWS - 1) / TABLE_ROWS;
	const unsigned width = MIN(output_window().ws_col / across, (unsigned)CELL_MAX);
	int at = snprintf(text, sizeof(text), "---- %u in the room; your microphone is %s ----",
		count, roster->muted ? "off" : "on");
	unsigned left = 0;
	for (unsigned i = 0; i < count; i++) {
		const bool begins = i % across == 0;
		const int gap = begins ? 0 : (int)left + 1;
		left = width > WORD_WIDTH ? width - WORD_WIDTH - 1 : 0;
		at += snprintf(text + at, sizeof(text) - (size_t)at, "%*s%-*s%.*s", gap,
			begins ? "\n" : "", WORD_WIDTH, states[cells[i]->state].word,
			rows_fit(cells[i]->name, &left), cells[i]->name);
	}
	output_status(text, false);
}
