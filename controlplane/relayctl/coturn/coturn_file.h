// SPDX-License-Identifier: BSD-3-Clause
// What a turnserver.conf says, read as coturn reads it. No I/O.
#pragma once

#include "lib/config/coturn_keys.h"

#include <stddef.h>

enum { COTURN_LINES_MAX = 8192 }; // with keys

struct coturn_line {
	struct coturn_key key; // its name is empty if coturn has no such key
	const char *value;     // within the text; may be empty
	char *copy;            // holds the value of an added line
	unsigned number;       // 0: it comes from the database, or is a default
	unsigned source;       // the number, which added lines continue
	char *row;             // names a row of the database, without its secret; or is NULL
	const char *left_out;  // the reason, once the import has found one
	bool restricts;        // without this line the relay would admit more, so the import fails
	bool loses;            // without this line the relay serves fewer clients
	bool is_option;        // it begins with --, as on turnserver's command line
	bool ignored;          // it is misspelt, so coturn skips it, and so do the functions below
};

struct coturn_file {
	struct coturn_line *lines;
	size_t count;
	bool incomplete;         // coturn has a database that was not read
	bool has_other_database; // that database is not SQLite
	bool is_exported;        // the replaced file's user-file has users, in place of SQLite's
	bool lacks_pem;          // a file that TLS needs does not exist, so coturn serves no TLS
};

// Reads a text, which is changed and has to outlive *out. 0; -EINVAL: it has sections, or no key of
// coturn; -E2BIG; -ENOMEM. The caller calls coturn_file_free in each case.
int coturn_file_read(char *text, struct coturn_file *out);
void coturn_file_free(struct coturn_file *file);
// Appends a line with a copy of the value. Returns NULL if there is no room.
struct coturn_line *coturn_file_add(struct coturn_file *file, const char *name, const char *value);

// Returns the next line of a key behind `after` (NULL: from the start), or NULL.
struct coturn_line *coturn_file_next(
	const struct coturn_file *file, const char *name, const struct coturn_line *after);
// Returns the last line of a key, which is the one that counts, or NULL.
struct coturn_line *coturn_file_last(const struct coturn_file *file, const char *name);
// Tells if a switch is there, and not set to no.
bool coturn_file_is_on(const struct coturn_file *file, const char *name);
// Notes that the relay cannot keep a line's restriction. line may be NULL.
void coturn_line_refuse(struct coturn_line *line, const char *reason);
// Notes that the relay cannot serve the clients of a line.
void coturn_line_lose(struct coturn_line *line, const char *reason);
