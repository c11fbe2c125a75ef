// SPDX-License-Identifier: BSD-3-Clause
// The lines of a configuration file, ours or coturn's, as people bring it. Any thread.
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct config_lines {
	const char *position, *end;
	char newline;    // what ends a line; \r where the text has no \n
	unsigned number; // of the line that was taken last, from 1
};

struct config_lines config_lines_begin(const char *text, size_t length);

// Takes the next line, without its end and without the blanks or byte-order mark in front. False:
// there is no more.
bool config_lines_next(struct config_lines *lines, const char **line, size_t *length);
