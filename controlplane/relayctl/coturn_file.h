// SPDX-License-Identifier: BSD-3-Clause
// What a turnserver.conf says, read as coturn reads it. No I/O.
#pragma once

#include "lib/config/coturn_keys.h"

#include <stdbool.h>
#include <stddef.h>

enum { COTURN_LINES_MAX = 8192 }; // with keys

struct coturn_line {
	struct coturn_key key; // its name is empty if coturn has no such key
	const char *value;     // within the text; may be empty
	unsigned number;
	const char *left_out; // the reason, once the import has found one
	bool restricts;       // without this line the relay would admit more, so the import fails
	bool misspelt;        // coturn ignores the line
};

struct coturn_file {
	struct coturn_line *lines;
	size_t count;
};

// Reads a text, which is changed and has to outlive *out. 0; -EINVAL: it has sections, or no key of
// coturn; -E2BIG; -ENOMEM. The caller frees out->lines in each case.
int coturn_file_read(char *text, struct coturn_file *out);

// Returns the next line of a key behind `after` (NULL: from the start), or NULL.
struct coturn_line *coturn_file_next(
	const struct coturn_file *file, const char *name, const struct coturn_line *after);
// Returns the last line of a key, which is the one that counts, or NULL.
struct coturn_line *coturn_file_last(const struct coturn_file *file, const char *name);
// Tells if a switch is there, and not set to no.
bool coturn_file_is_on(const struct coturn_file *file, const char *name);
// Notes that the relay cannot keep a line's restriction. line may be NULL.
void coturn_line_refuse(struct coturn_line *line, const char *reason);
