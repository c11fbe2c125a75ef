// SPDX-License-Identifier: BSD-3-Clause
// Checks the lines of a file in which people keep secrets. Tells secrets from comments, and finds
// copy-and-paste mistakes. Any thread.
//
// The caller passes a non-empty line without leading or trailing blanks. The functions' messages
// about a line never quote it, so they are safe to log.
#pragma once

enum secret_line {
	SECRET_LINE_SECRET,
	SECRET_LINE_COMMENT,
	// Probably not a secret: the line looks like a comment, a [heading] or "NAME=".
	SECRET_LINE_LIKE_COMMENT,
};

// Decides whether a line is a secret or a comment. Set `alone` if it is the file's only line.
//
// A line that begins with '#' is always a comment, and so is a line of only marks such as "====". A
// generated secret may begin with another comment marker, as in "//x7Qb2Kp9". So a line with such a
// marker counts as a secret in two cases:
//
// - The line is one word that looks random.
// - The line is one word of 12 or more characters, and `alone` is set.
enum secret_line secret_line_classify(const char *line, bool alone);

// Checks a secret for signs of a copy-and-paste mistake. Returns a static text that names the
// problem, such as "has quotes", or NULL if the secret looks fine. The text can follow the words
// "the line" in a message.
const char *secret_line_doubt(const char *line);

// Checks a secret only for leftover shell syntax: a leading `NAME=` in capitals, or an unexpanded
// variable such as ${SECRET}. Returns a static text that names the problem, or NULL.
const char *secret_line_shell_doubt(const char *line);
