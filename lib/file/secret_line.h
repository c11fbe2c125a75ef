// SPDX-License-Identifier: BSD-3-Clause
// Distinguishes secrets from the other text, such as comments, that people put into a file of
// secrets. The caller passes a non-empty line without leading or trailing blanks. The returned
// texts never contain the line, so they are safe to log. Any thread.
#pragma once

#include <stdbool.h>

enum secret_line {
	SECRET_LINE_SECRET,
	SECRET_LINE_COMMENT,
	SECRET_LINE_LIKE_COMMENT, // probably a comment, a heading or an empty setting
};

// Decides whether a line is a secret or a comment. Set `alone` if it is the file's only line.
//
// A line that begins with '#' is always a comment. But a generated secret may begin with another
// comment marker, such as "//". Such a line counts as a secret if it has no blanks and looks
// random. If `alone` is set, 12 or more characters without blanks are enough.
enum secret_line secret_line_classify(const char *line, bool alone);

// Checks whether a secret is probably not what the operator meant to write. Returns the reason, as
// a phrase that can follow the words "the line", or NULL if the secret looks fine.
const char *secret_line_doubt(const char *line);

// Works as secret_line_doubt, but looks only for shell syntax: a leading `NAME=` in capitals, or a
// variable that was not expanded.
const char *secret_line_shell_doubt(const char *line);
