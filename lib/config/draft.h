// SPDX-License-Identifier: BSD-3-Clause
// A draft is a configuration file in memory, as a list of editable lines. Programs use drafts to
// merge several sources into one file. Each line stays as it was typed, with the comments above it.
//
// A placeholder is a line whose setting was removed. It remembers the key and the comments, so that
// a new value for that key can take the same place in the file.
#pragma once

#include "lib/config/config.h"

#include <stdio.h>

enum { DRAFT_MISTAKES_MAX = 64 };

struct draft_line {
	// The names of the line's section and key, spelled as in the documentation, even if the
	// file spells them differently. NULL if the parser does not know the name.
	const char *section, *key;
	char *header;  // "[section]"; NULL if the line is in no section
	char *comment; // the comment lines above this line, or empty
	// The text of the line. NULL if the entry is a placeholder or only a comment.
	char *text;
	unsigned source; // line number in the source file, or 0
	// True if this line was moved here from another draft, to the position of a placeholder.
	bool fills;
};

struct draft {
	struct draft_line *lines;
	size_t count, room;
	bool failed; // memory ran out, and something is missing
};

// Splits a configuration text in UTF-8 into lines, and appends them to the draft.
void draft_read(struct draft *draft, const char *text);

// Appends the line "key = VALUE", with the value formatted as by printf. `comment` is one line
// without its #, or NULL.
void draft_add(struct draft *draft, unsigned source, const char *section, const char *key,
	const char *comment, const char *format, ...) __attribute__((format(printf, 6, 7)));

// Moves all lines of `from` to the end of `draft`.
void draft_take(struct draft *draft, struct draft *from);

// Tells if the line gives the key a value.
bool draft_sets(const struct draft_line *line, const char *section, const char *key);
bool draft_has(const struct draft *draft, const char *section, const char *key);
// Turns a line into a placeholder: removes its text, but keeps its key, comment and position.
void draft_vacate(struct draft_line *line);
// Moves each line of `from` to the placeholder for the same key in `draft`. Lines without such a
// placeholder stay in `from`.
void draft_fill(struct draft *draft, struct draft *from);
// Turns each line that sets `key` in `section` into a placeholder. If `key` is NULL, does so for
// every line of the section.
void draft_remove(struct draft *draft, const char *section, const char *key);
void draft_remove_at(struct draft *draft, size_t index);

// Parses the draft into *out, and turns each invalid line into a placeholder. The callback
// `refused` first gets that line and the parser's error message. A missing required key is not an
// error.
//
// Returns 0, -ENOMEM, or -E2BIG if more than DRAFT_MISTAKES_MAX lines are invalid. With -E2BIG,
// `error` holds the parser's last message. Returns -EINVAL if the parser reports an error that
// belongs to no line.
int draft_vacate_invalid(struct draft *draft,
	void (*refused)(void *context, const struct draft_line *line, const char *why),
	void *context, struct config **out, char error[static CONFIG_ERROR_SIZE]);

// Writes both drafts as one file, section by section. If both drafts set a key, the lines of `over`
// replace those of `base`.
void draft_write(const struct draft *base, const struct draft *over, FILE *out);

// Returns true if a free-text value (realm, secret, user) needs quotes for the parser to read it
// unchanged.
bool draft_needs_quotes(const char *text);

// Wipes and frees all lines of the draft.
void draft_free(struct draft *draft);
