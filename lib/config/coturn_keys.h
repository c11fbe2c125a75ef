// SPDX-License-Identifier: BSD-3-Clause
// Maps the configuration keys of the TURN server coturn (turnserver.conf, versions 4.5 to 4.17) to
// Blindrelay's keys, for importing a coturn file. docs/operators/coturn.md lists the keys that can
// be imported. Any thread.
#pragma once

#include <stddef.h>

enum { COTURN_NAME_SIZE = 40 };

struct coturn_key {
	char name[COTURN_NAME_SIZE]; // as coturn spells it
	// Blindrelay's key, such as "[turn] secret"; NULL if importing a coturn file drops this
	// key.
	const char *ours;
	// Why this coturn key cannot be imported. Applies only to keys that the import drops.
	const char *reason;
};

// Looks up the first word of `line` among coturn's keys, ignoring letter case, hyphens and
// underscores. If the word is a key, fills *out and returns the word's length. Otherwise returns 0.
size_t coturn_key_find(const char *line, size_t length, struct coturn_key *out);
