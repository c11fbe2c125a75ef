// SPDX-License-Identifier: BSD-3-Clause
// See lines.h.
#include "lib/config/lines.h"

#include "lib/config/typed.h"

#include <string.h>

struct config_lines config_lines_begin(const char *text, size_t length)
{
	return (struct config_lines){
		.position = text,
		.end = text + length,
		.newline = memchr(text, '\n', length) != NULL ? '\n' : '\r',
	};
}

bool config_lines_next(struct config_lines *lines, const char **line, size_t *length)
{
	const char *start = lines->position;
	if (start == lines->end)
		return false;
	const char *newline = memchr(start, lines->newline, (size_t)(lines->end - start));
	const char *end = newline != NULL ? newline : lines->end;
	lines->position = newline != NULL ? newline + 1 : lines->end;
	lines->number++;
	if (end > start && end[-1] == '\r')
		end--;
	*line = start + typed_blanks(start, (size_t)(end - start));
	*length = (size_t)(end - *line);
	return true;
}
