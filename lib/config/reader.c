// SPDX-License-Identifier: BSD-3-Clause
// Lines -> libinih -> section parsers. libinih splits "key = value"; it does not tell its handler
// the line, cuts long lines silently into several, accepts junk behind "]" and never mentions an
// empty section. So it gets its lines from a reader of ours that counts them and refuses what
// libinih would swallow. Its line buffer is wiped behind the last line: it may have held a secret.

#include "lib/config/coturn_keys.h"
#include "lib/config/lines.h"
#include "lib/config/parser.h"
#include "lib/config/typed.h"
#include "lib/text/decode.h"

#include <ini.h>
#include <sodium.h>

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

struct source {
	struct config_parser *parser;
	struct config_lines lines;
	bool in_section;
};

static void note_error(
	struct config_parser *parser, const char *where, const char *format, va_list arguments)
{
	if (parser->failure != 0)
		return;
	parser->failure = -EINVAL;
	int n = snprintf(parser->error, CONFIG_ERROR_SIZE, "%.200s:%u: %s", parser->file,
		parser->line, where);
	vsnprintf(parser->error + n, CONFIG_ERROR_SIZE - (size_t)n, format, arguments);
}

void config_fail(struct config_parser *parser, const char *format, ...)
{
	char where[128];
	va_list arguments;

	if (parser->key != NULL)
		snprintf(where, sizeof(where),
			"[%s] %.64s: ", config_section_at(parser->section)->name, parser->key);
	else
		snprintf(where, sizeof(where), "[%s]: ", config_section_at(parser->section)->name);
	va_start(arguments, format);
	note_error(parser, where, format, arguments);
	va_end(arguments);
}

static void name_key(unsigned key, char where[static 128])
{
	snprintf(where, 128, "[%s] %s: ", config_key_section(key), config_key_name(key));
}

void config_fail_key(struct config_parser *parser, unsigned key, const char *format, ...)
{
	const unsigned section = config_key_section_number(key);
	char where[128];
	va_list arguments;

	name_key(key, where);
	if (parser->key_line[key] != 0)
		parser->line = parser->key_line[key];
	else if (parser->section_line[section] != 0)
		parser->line = parser->section_line[section];
	va_start(arguments, format);
	note_error(parser, where, format, arguments);
	va_end(arguments);
}

void config_fail_line(
	struct config_parser *parser, unsigned line, unsigned key, const char *format, ...)
{
	char where[128];
	va_list arguments;

	name_key(key, where);
	parser->line = line;
	va_start(arguments, format);
	note_error(parser, where, format, arguments);
	va_end(arguments);
}

void config_list_add(char list[static CONFIG_ERROR_SIZE], unsigned left, const char *format, ...)
{
	size_t used = strlen(list);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(list + used, CONFIG_ERROR_SIZE - used, format, arguments);
	va_end(arguments);
	used = strlen(list);
	if (left > 0)
		snprintf(list + used, CONFIG_ERROR_SIZE - used, "%s", left > 1 ? ", " : " or ");
}

// For lines that belong to no section or key.
static void fail_line(struct config_parser *parser, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static void fail_line(struct config_parser *parser, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	note_error(parser, "", format, arguments);
	va_end(arguments);
}

static void enter_section(struct source *source, const char *name, size_t length)
{
	struct config_parser *parser = source->parser;
	char known[CONFIG_ERROR_SIZE] = "";

	for (unsigned s = 0; s < config_sections(); s++) {
		if (typed_same_name(config_section_at(s)->name, name, length)) {
			parser->section = s;
			if (parser->section_line[s] == 0)
				parser->section_line[s] = parser->line;
			source->in_section = true;
			return;
		}
	}
	for (unsigned s = 0; s < config_sections(); s++)
		config_list_add(
			known, config_sections() - 1 - s, "[%s]", config_section_at(s)->name);
	fail_line(parser, "[%.*s]: unknown section; expected %s", (int)(length < 64 ? length : 64),
		name, known);
}

// Adds to the error what stands for a key of coturn, if the line begins with one.
static void name_coturn(struct config_parser *parser, const char *line, size_t length)
{
	struct coturn_key key;
	const size_t used = strlen(parser->error);

	if (coturn_key_find(line, length, &key) == 0)
		return;
	snprintf(parser->error + used, CONFIG_ERROR_SIZE - used,
		". coturn's %s %s%s; \"relayctl config import FILE\" converts a coturn "
		"configuration",
		key.name, key.ours != NULL ? "is here " : "has no key here",
		key.ours != NULL ? key.ours : "");
}

// Refuses what libinih would take in silence. False: nothing on this line for libinih.
static bool inspect_line(struct source *source, const char *line, size_t length)
{
	struct config_parser *parser = source->parser;

	for (size_t i = 0; i < length; i++)
		if (((unsigned char)line[i] < 0x20 && line[i] != '\t') || line[i] == 0x7f) {
			fail_line(parser, "control character in byte %zu; expected " TEXT_EXPECTED,
				i + 1);
			return false;
		}
	length = typed_visible_length(line, length);
	if (length == 0 || *line == '#' || *line == ';')
		return false;
	if (*line == '[') {
		const char *end = memchr(line, ']', length);
		if (end == NULL)
			fail_line(parser,
				"section name without its closing bracket; expected [name]");
		else if (end != line + length - 1)
			fail_line(parser,
				"text after the section name; expected [name] alone on its line");
		else
			enter_section(source, line + 1, length - 2);
		return true;
	}
	if (!source->in_section)
		fail_line(parser, "text before the first section; expected a line like [node]");
	else if (memchr(line, '=', length) == NULL)
		fail_line(parser, "neither a section nor a key; expected key = value");
	if (parser->failure != 0)
		name_coturn(parser, line, length);
	return true;
}

// ini_reader: one line of the text per call, NULL at the end and after an error.
static char *read_line(char *buffer, int size, void *stream)
{
	struct source *source = stream;
	struct config_parser *parser = source->parser;
	const char *line;
	size_t length;

	if (parser->failure != 0 || !config_lines_next(&source->lines, &line, &length))
		goto done;
	parser->line++;
	if (length > CONFIG_LINE_MAX || length + 2 > (size_t)size) {
		fail_line(parser, "line too long; expected at most %d bytes", CONFIG_LINE_MAX);
		goto done;
	}
	if (!inspect_line(source, line, length))
		length = 0;
	if (parser->failure != 0)
		goto done;
	memcpy(buffer, line, length);
	buffer[length] = '\n';
	buffer[length + 1] = 0;
	return buffer;
done:
	sodium_memzero(buffer, (size_t)size);
	return NULL;
}

static const struct config_key *find_key(const struct config_section *section, const char *name)
{
	for (unsigned k = 0; k < section->key_count; k++)
		if (typed_same_name(section->keys[k].name, name, strlen(name)))
			return &section->keys[k];
	return NULL;
}

// A secret that has slipped onto a line of its own may contain "=", as base64 does. So the message
// repeats only a name that has a value, and neither digits nor other signs of such a secret.
static void fail_unknown_key(struct config_parser *parser, const struct config_section *section,
	const char *name, const char *value)
{
	char known[CONFIG_ERROR_SIZE] = "";
	const bool is_word = *value != 0 && *value != '=' && !strpbrk(name, "0123456789+/!$%&*?@");

	parser->key = is_word ? name : nullptr;
	for (unsigned k = 0; k < section->key_count; k++)
		config_list_add(known, section->key_count - 1 - k, "%s", section->keys[k].name);
	config_fail(parser, "unknown key; expected %s", known);
	name_coturn(parser, name, strlen(name));
}

static void parse_by_row(struct config_parser *parser, const char *value)
{
	const struct config_key *row = config_key_row(parser->key_id);

	if (row->parse != NULL)
		row->parse(parser, value);
	else
		config_parse_plain(parser, value);
}

void config_set_defaults(struct config *config)
{
	char error[CONFIG_ERROR_SIZE];
	struct config_parser parser = {.config = config, .file = "", .error = error};

	for (; parser.key_id < config_keys(); parser.key_id++)
		if (config_key_row(parser.key_id)->usual != NULL)
			parse_by_row(&parser, config_key_row(parser.key_id)->usual);
	assert(parser.failure == 0); // a row whose default is no value of its key
}

static void take_value(struct config_parser *parser, unsigned key, const char *value)
{
	const struct config_key *row = config_key_row(key);
	char plain[CONFIG_LINE_MAX + 1];

	if (!row->repeatable && parser->key_line[key] != 0)
		config_fail(parser, "given twice, first on line %u; expected once",
			parser->key_line[key]);
	else if (*value == 0)
		config_fail(parser, "empty; expected a value: add one, or remove the line");
	else if (!config_text_is_utf8(value))
		config_fail(parser, "not well-formed UTF-8; expected text in UTF-8");
	if (parser->failure != 0)
		return;
	if (parser->key_line[key] == 0)
		parser->key_line[key] = parser->line;
	parser->key_id = key;
	if (row->free_text) {
		parse_by_row(parser, value);
		return;
	}
	snprintf(plain, sizeof(plain), "%s", value);
	if (typed_plain(parser, plain))
		parse_by_row(parser, plain);
}

// ini_handler; 1: go on. The section is the one our reader has seen.
static int take_key(void *user, const char *section_name, const char *name, const char *value)
{
	struct config_parser *parser = user;
	const struct config_section *section = config_section_at(parser->section);
	const struct config_key *key = find_key(section, name);

	(void)section_name;
	if (parser->failure != 0)
		return 1;
	parser->key = key != NULL ? key->name : NULL;
	if (key == NULL)
		fail_unknown_key(parser, section, name, value);
	else
		take_value(parser,
			config_section_first_key(parser->section) + (unsigned)(key - section->keys),
			value);
	parser->key = NULL;
	return 1;
}

void config_read_text(struct config_parser *parser, const char *text, size_t length)
{
	struct source source = {.parser = parser, .lines = config_lines_begin(text, length)};

	// Settings of the library for the whole process; the same at every call.
	ini_allow_multiline = false;
	ini_allow_inline_comments = false;
	ini_allow_bom = false;
	ini_use_stack = false;
	ini_allow_realloc = false;
	ini_max_line = CONFIG_LINE_MAX + 3;
	ini_initial_alloc = CONFIG_LINE_MAX + 3;

	// libinih has two user pointers: the reader's and the handler's.
	int rc = ini_parse_stream(read_line, &source, take_key, parser);
	if (parser->failure != 0 || rc == 0)
		return;
	if (rc > 0)
		parser->line = (unsigned)rc;
	fail_line(parser, rc == -2 ? "out of memory" : "not understood; expected key = value");
}
