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
// A line that begins with '#' is always a comment. Other comment markers, such as "//", can also be
// the start of a secret, as in "//x7Qb2Kp9". Such a line counts as a secret if it is one word that
// looks random. With `alone`, the word may instead just have 12 or more characters.
enum secret_line secret_line_classify(const char *line, bool alone);

// Checks a secret for signs of a copy-and-paste mistake. Returns a static text that names the
// problem, such as "has quotes", or NULL if the secret looks fine.
const char *secret_line_doubt(const char *line);

// Checks a secret only for leftover shell syntax: a leading `NAME=` in capitals, or an unexpanded
// variable such as ${SECRET}. Returns a static text that names the problem, or NULL.
const char *secret_line_shell_doubt(const char *line);
