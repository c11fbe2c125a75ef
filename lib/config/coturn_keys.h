// SPDX-License-Identifier: BSD-3-Clause
// Maps the keys of coturn's turnserver.conf, versions 4.5 to 4.17, to Blindrelay's keys.
// docs/operators/coturn.md has the same list for operators. Any thread.
#pragma once

#include <stdbool.h>
#include <stddef.h>

enum { COTURN_NAME_SIZE = 40 };

struct coturn_key {
	char name[COTURN_NAME_SIZE]; // as coturn spells it
	const char *ours;   // our key, such as "[turn] secret"; NULL if the import omits it
	const char *reason; // why the import omits the key, if `ours` is NULL
};

// Looks up the coturn key with which a line begins. The comparison ignores letter case, - and _.
// Returns the length of the key's name in the line, or 0 if it is no key of coturn.
size_t coturn_key_find(const char *line, size_t length, struct coturn_key *out);
