// SPDX-License-Identifier: BSD-3-Clause
// Tells a secret from the other text that people put into a
// file of secrets. Any thread. The caller passes a non-empty line without blanks at its ends. No
// result quotes the line.
#pragma once

#include <stdbool.h>

enum secret_line {
	SECRET_LINE_SECRET,
	SECRET_LINE_COMMENT,
	SECRET_LINE_LIKE_COMMENT, // probably a comment, a heading or an empty setting
};

// Classifies a line. A generated secret may begin with a comment sign. So a word counts as a secret
// if it looks random, or if it is long and `alone` in its file.
enum secret_line secret_line_classify(const char *line, bool alone);

// Returns why a secret is probably not the intended one, as words that follow "the line", or NULL.
const char *secret_line_doubt(const char *line);

// Works as secret_line_doubt, but looks only for `NAME=` in capitals and for variables.
const char *secret_line_shell_doubt(const char *line);
