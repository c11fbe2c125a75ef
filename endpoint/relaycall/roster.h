// SPDX-License-Identifier: BSD-3-Clause
// The members of a meeting as relaycall shows them, and as the user names them.
#pragma once

#include "endpoint/client.h"

enum { ROSTER_SEATS = 32, ROSTER_TEXT_SIZE = 65 };

enum roster_state {
	ROSTER_WAITS,
	ROSTER_JOINS,
	ROSTER_OUT,
	ROSTER_HERE,
	ROSTER_SPEAKS,
	ROSTER_MUTED,
	ROSTER_LOST
};

struct roster {
	struct roster_member {
		br_id id; // 0: none
		char name[ROSTER_TEXT_SIZE], key[ROSTER_TEXT_SIZE];
		enum roster_state state;
	} members[ROSTER_SEATS];
	bool muted; // the user
};

// Take a BR_MEMBER, and a BR_ROOM with a status.
void roster_note_member(struct roster *roster, const struct br_event *event);
void roster_note_status(struct roster *roster, const struct br_event *event);
// Finds a member by its name, the name's first words, or "#SEAT". *id is 0 if none is present.
// Returns false if several people match.
bool roster_find(const struct roster *roster, const char *name, br_id *id);
// Prints a line for each member.
void roster_list(const struct roster *roster);
// Shows a table of all members as the status.
void roster_show(const struct roster *roster);
