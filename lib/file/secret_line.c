// SPDX-License-Identifier: BSD-3-Clause
// See secret_line.h.
#include "lib/file/secret_line.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"
#define NAME     CAPITALS "abcdefghijklmnopqrstuvwxyz0123456789-."
#define BLANKS   " \t"
#define SIGNS    "#;/*-=<!%:"

enum { LONG_WORD = 12, RANDOM_CHANGES = 4 };

// Tells if digits and letters of both cases alternate more often than in words and dates.
static bool looks_random(const char *word)
{
	unsigned changes = 0;

	for (const unsigned char *c = (const unsigned char *)word; c[1] != 0; c++)
		changes += (isdigit(c[0]) && isalpha(c[1])) || (isalpha(c[0]) && isdigit(c[1])) ||
			   (islower(c[0]) && isupper(c[1]));
	return changes >= RANDOM_CHANGES;
}

static bool looks_like_comment(const char *line)
{
	static const char *const openings[] = {"#", ";", "//", "/*", "--", "==", "<!--", "rem "};
	const char last = line[strlen(line) - 1];

	for (size_t i = 0; i < sizeof(openings) / sizeof(*openings); i++)
		if (strncasecmp(line, openings[i], strlen(openings[i])) == 0)
			return true;
	return (line[0] == '[' && last == ']') ||
	       strcmp(line + strspn(line, NAME BLANKS), ":") == 0 ||
	       strcmp(line + strspn(line, CAPITALS BLANKS), "=") == 0;
}

enum secret_line secret_line_classify(const char *line, bool alone)
{
	const size_t signs = strspn(line, SIGNS);

	if (line[strspn(line, SIGNS "{}[]`,._~>")] == 0)
		return SECRET_LINE_COMMENT;
	if (line[0] == '#' || (signs > 0 && strchr(BLANKS, line[signs]) != NULL))
		return SECRET_LINE_COMMENT;
	if (!looks_like_comment(line))
		return SECRET_LINE_SECRET;
	const bool is_word = strpbrk(line, BLANKS) == NULL;
	return is_word && (looks_random(line) || (alone && strlen(line) >= LONG_WORD))
		       ? SECRET_LINE_SECRET
		       : SECRET_LINE_LIKE_COMMENT;
}

// Tells if a name of these characters, = and a value follow. Base64 has = only at its end.
static bool is_setting(const char *line, const char *characters)
{
	const char *sign = line + strspn(line, characters);

	return sign > line && *sign == '=' && sign[strspn(sign, "=")] != 0;
}

const char *secret_line_shell_doubt(const char *line)
{
	if (is_setting(line, CAPITALS))
		return "begins with NAME=";
	if (strncmp(line, "${", 2) == 0 || strncmp(line, "$(", 2) == 0 ||
		strncmp(line, "{{", 2) == 0 ||
		(line[0] == '$' && line[1 + strspn(line + 1, CAPITALS)] == 0))
		return "has a variable that was not expanded";
	return NULL;
}

static bool has_quotes(const char *line)
{
	static const char *const curly[] = {
		"\u2018", "\u2019", "\u201c", "\u201d", "\u201e", "\u00ab"};

	for (size_t i = 0; i < sizeof(curly) / sizeof(*curly); i++)
		if (strstr(line, curly[i]) != NULL)
			return true;
	return strchr("\"'`", line[0]) != NULL || strchr("\"'`", line[strlen(line) - 1]) != NULL;
}

const char *secret_line_doubt(const char *line)
{
	const char *shell = secret_line_shell_doubt(line);

	if (looks_like_comment(line))
		return "looks like a comment";
	if (shell != NULL)
		return shell;
	if (is_setting(line, NAME BLANKS))
		return "begins with NAME=";
	if (has_quotes(line))
		return "has quotes";
	if (strpbrk(line, BLANKS) != NULL)
		return "has several words, such as a name or a comment";
	if (strchr(",;", line[strlen(line) - 1]) != NULL)
		return "ends with a comma or semicolon";
	for (const char *c = line; *c != 0; c++)
		if ((unsigned char)*c > '~')
			return "has a character outside of ASCII, which may be invisible";
	return NULL;
}
