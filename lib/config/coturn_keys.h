// SPDX-License-Identifier: BSD-3-Clause
// The keys of coturn's turnserver.conf, versions 4.5 to 4.17, and our equivalent of each.
// docs/operators/coturn.md has the same for people. Any thread.
#pragma once

#include <stdbool.h>
#include <stddef.h>

enum { COTURN_NAME_SIZE = 40 };

struct coturn_key {
	char name[COTURN_NAME_SIZE]; // as coturn spells it
	const char *ours;            // "[turn] secret"; NULL: the import leaves it out
	const char *reason;          // why the import leaves it out
};

// Finds the key that a line begins with. Letter case, - and _ do not count. Returns the bytes of
// the name in the line, or 0 if it is no key of coturn.
size_t coturn_key_find(const char *line, size_t length, struct coturn_key *out);
