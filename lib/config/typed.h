// SPDX-License-Identifier: BSD-3-Clause
// Values and names as people type and paste them: quotes round a value, a semicolon behind it,
// blanks that nobody sees, other letter case. What can be meant in one way only is taken off; what
// could belong to a secret stays, and is noted for a warning. Private to lib/config.
#pragma once

#include "lib/config/parser.h"

#include <stddef.h>
#include <stdint.h>

// Whether a section or key is meant: letter case, blanks, - and _ do not count.
bool typed_same_name(const char *name, const char *typed, size_t length);

// How many bytes of characters that look like a blank, or like nothing, stand first.
size_t typed_blanks(const char *text, size_t length);
// Returns the length without such characters at the end.
size_t typed_visible_length(const char *line, size_t length);

// A value that is no free text, in place: blanks that nobody sees become blanks or vanish,
// typographic dashes become -, then blanks and a semicolon at the ends go, then quotes around it.
// False, with the error noted: nothing is left, or a comment stands behind it.
bool typed_plain(struct config_parser *parser, char *value);

// What typed_text found beside the text.
struct typed_text {
	char text[CONFIG_LINE_MAX + 1]; // wipe it: it may hold a secret
	bool quoted;
};

// Free text, such as a secret: takes quotes off that stand around it, and notes what looks like a
// mistake but could be meant. value: of at most CONFIG_LINE_MAX bytes, well-formed UTF-8. False,
// with the error noted: nobody can have meant this.
bool typed_text(
	struct config_parser *parser, const char *value, size_t length, struct typed_text *out);

// Tells if typed_text would read something else, or refuse it, without quotes around the text.
bool typed_needs_quotes(const char *text, size_t length);

// "name:text", with quotes around each of the two, around both together, or none. Without a colon
// both stay as they are. Wipe both.
bool typed_pair(struct config_parser *parser, const char *value, struct typed_text *name,
	struct typed_text *text);

// "no-break space"; for those that typed_text notes.
const char *typed_unseen_name(uint32_t character);
