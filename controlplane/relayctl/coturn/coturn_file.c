// SPDX-License-Identifier: BSD-3-Clause
// See coturn_file.h. A key ends at a blank or =, and any run of these stands before the value.
// Double quotes around the value are dropped. There are no comments behind a value.
#include "controlplane/relayctl/coturn/coturn_file.h"

#include "lib/config/lines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

// Tells if a comment behind the value is a part of it. Such a line allows no peer in coturn,
// and names a file that does not exist.
static bool is_free_text(const char *name)
{
	return strcmp(name, "static-auth-secret") == 0 || strcmp(name, "user") == 0 ||
	       strcmp(name, "realm") == 0 || strcmp(name, "allowed-peer-ip") == 0 ||
	       strcmp(name, "rest-api-separator") == 0 || strcmp(name, "pkey-pwd") == 0 ||
	       strcmp(name, "cert") == 0 || strcmp(name, "pkey") == 0;
}

// coturn reads numbers up to the first other character, so people write comments behind them.
static void cut_comment(char *value)
{
	for (char *c = value; *c != 0; c++)
		if (*c == ';' || (*c == '#' && (c == value || c[-1] == ' ' || c[-1] == '\t'))) {
			*c = 0;
			return;
		}
}

static void cut_blanks(char *value)
{
	for (size_t length = strlen(value); length > 0 && strchr(" \t\r\v\f", value[length - 1]);)
		value[--length] = 0;
}

static const char *take_value(char *value, bool free_text)
{
	value += strspn(value, " \t=");
	if (!free_text)
		cut_comment(value);
	cut_blanks(value);
	if (*value != '"')
		return value;
	const size_t length = strlen(++value);
	if (length > 0 && value[length - 1] == '"')
		value[length - 1] = 0;
	return value;
}

int coturn_file_read(char *text, struct coturn_file *out)
{
	struct config_lines lines = config_lines_begin(text, strlen(text));
	const char *start;
	size_t length;
	bool known = false;

	*out = (struct coturn_file){.lines = calloc(COTURN_LINES_MAX, sizeof(*out->lines))};
	if (out->lines == NULL)
		return -ENOMEM;
	while (config_lines_next(&lines, &start, &length)) {
		char *line = text + (start - text);
		if (length == 0 || *line == '#')
			continue;
		if (*line == '[')
			return -EINVAL;
		if (out->count == COTURN_LINES_MAX)
			return -E2BIG;
		line[length] = 0;
		struct coturn_line *read = &out->lines[out->count++];
		const size_t name = coturn_key_find(line, length, &read->key);
		if (name == 0)
			read->key = (struct coturn_key){.reason = "coturn has no such key"};
		read->is_option = name > 2 && strncmp(line, "--", 2) == 0;
		const size_t dashes = read->is_option ? 2 : 0;
		read->ignored = strncmp(line + dashes, read->key.name, name - dashes) != 0;
		read->value =
			name == 0 ? "" : take_value(line + name, is_free_text(read->key.name));
		read->source = read->number = lines.number;
		read->left_out = read->ignored ? "coturn ignores the key in the spelling of this "
						 "line: correct the line if you want this setting"
					       : read->key.reason;
		known |= name != 0;
	}
	return known ? 0 : -EINVAL;
}

void coturn_file_free(struct coturn_file *file)
{
	for (size_t i = 0; i < file->count; i++)
		if (file->lines[i].copy != NULL) {
			explicit_bzero(file->lines[i].copy, strlen(file->lines[i].copy));
			free(file->lines[i].copy);
			free(file->lines[i].row);
		}
	free(file->lines);
}

struct coturn_line *coturn_file_add(struct coturn_file *file, const char *name, const char *value)
{
	char *copy = file->count < COTURN_LINES_MAX ? strdup(value) : NULL;

	if (copy == NULL)
		return NULL;
	struct coturn_line *line = &file->lines[file->count++];
	coturn_key_find(name, strlen(name), &line->key);
	line->source = file->count > 1 ? line[-1].source + 1 : 1;
	line->value = line->copy = copy;
	return line;
}

static bool is_key(const struct coturn_line *line, const char *name)
{
	return !line->ignored && strcmp(line->key.name, name) == 0;
}

struct coturn_line *coturn_file_next(
	const struct coturn_file *file, const char *name, const struct coturn_line *after)
{
	for (size_t i = after != NULL ? (size_t)(after - file->lines) + 1 : 0; i < file->count; i++)
		if (is_key(&file->lines[i], name))
			return &file->lines[i];
	return NULL;
}

struct coturn_line *coturn_file_last(const struct coturn_file *file, const char *name)
{
	for (size_t i = file->count; i-- > 0;)
		if (is_key(&file->lines[i], name))
			return &file->lines[i];
	return NULL;
}

bool coturn_file_is_on(const struct coturn_file *file, const char *name)
{
	const struct coturn_line *line = coturn_file_last(file, name);
	return line != NULL &&
	       (line->value[0] == 0 || (strchr("0nNfF", line->value[0]) == NULL &&
					       strcasecmp(line->value, "off") != 0));
}

void coturn_line_refuse(struct coturn_line *line, const char *reason)
{
	if (line == NULL)
		return;
	line->left_out = reason;
	line->restricts = true;
}

void coturn_line_lose(struct coturn_line *line, const char *reason)
{
	line->left_out = reason;
	line->loses = true;
}
