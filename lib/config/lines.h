// SPDX-License-Identifier: BSD-3-Clause
// Splits a configuration file, ours or coturn's, into lines. Any thread.
#pragma once

#include <stddef.h>

struct config_lines {
	const char *position, *end;
	char newline;    // the character that ends a line: \r if the text has no \n
	unsigned number; // number of the line that was returned last, from 1
};

struct config_lines config_lines_begin(const char *text, size_t length);

// Returns the next line in *line and *length. Leaves out the line ending, and leading blanks or
// invisible characters. Returns false at the end of the text.
bool config_lines_next(struct config_lines *lines, const char **line, size_t *length);
