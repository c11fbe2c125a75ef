// SPDX-License-Identifier: BSD-3-Clause
// A draft is a configuration as editable lines of text, for programs that merge several sources
// into one file. Each line stays as it was typed, with the comments above it. All text is wiped
// when it is freed.
#pragma once

#include "lib/config/config.h"

#include <stdio.h>

enum { DRAFT_MISTAKES_MAX = 64 };

struct draft_line {
	// The names of the line's section and key in their documented spelling; NULL if the name is
	// unknown.
	const char *section, *key;
	char *header;  // "[section]", as it was typed; NULL: the line is in no section
	char *comment; // the comment lines above this line, or empty
	// The text of the line, or NULL if only its comment remains. An entry with a `key` but no
	// text is a placeholder (a vacancy), where draft_fill can insert a line with that key.
	char *text;
	unsigned source; // line number in the source file, or 0
	bool fills;      // true if draft_fill has moved the line here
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

bool draft_has(const struct draft *draft, const char *section, const char *key);
// Removes a line's text, but keeps its comment and position as a placeholder (a vacancy).
// draft_fill can put a line with the same key there.
void draft_vacate(struct draft_line *line);
// Moves lines of `from` into `draft`. A line moves if draft_vacate has left a placeholder for its
// key, and takes that position.
void draft_fill(struct draft *draft, struct draft *from);
// Removes the text of each line with this key, and leaves placeholders (draft_vacate). If `key` is
// NULL, it does so for the whole section.
void draft_remove(struct draft *draft, const char *section, const char *key);
void draft_remove_at(struct draft *draft, size_t index);

// Parses the draft, and calls draft_vacate for each line that the parser refuses. Also calls
// `refused` with that line and the parser's message. Missing keys are no error. Returns 0, and sets
// *out to the configuration that the remaining lines describe. After DRAFT_MISTAKES_MAX mistakes,
// returns -E2BIG with the last mistake in `error`. Returns -ENOMEM if memory runs out.
int draft_vacate_invalid(struct draft *draft,
	void (*refused)(void *context, const struct draft_line *line, const char *why),
	void *context, struct config **out, char error[static CONFIG_ERROR_SIZE]);

// Writes both drafts as one file, section by section. If both drafts set a key, the lines of `over`
// replace those of `base`.
void draft_write(const struct draft *base, const struct draft *over, FILE *out);

// Returns true if a free-text value (realm, secret, user) needs quotes for the parser to read it
// unchanged.
bool draft_needs_quotes(const char *text);

void draft_free(struct draft *draft);
