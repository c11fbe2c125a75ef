// SPDX-License-Identifier: BSD-3-Clause
// See draft.h. The parser alone judges a line: this file only tells which key a line is about.
#include "lib/config/draft.h"

#include "lib/config/lines.h"
#include "lib/config/parser.h"
#include "lib/config/typed.h"

#include <sodium.h>

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>

static void wipe(char *text)
{
	if (text != NULL)
		sodium_memzero(text, strlen(text));
	free(text);
}

static void line_free(struct draft_line *line)
{
	wipe(line->header);
	wipe(line->comment);
	wipe(line->text);
}

void draft_free(struct draft *draft)
{
	for (size_t i = 0; i < draft->count; i++)
		line_free(&draft->lines[i]);
	free(draft->lines);
	*draft = (struct draft){0};
}

// Takes the line's texts over, also if it fails.
static void append(struct draft *draft, struct draft_line *line)
{
	if (!draft->failed && draft->count == draft->room) {
		const size_t room = draft->room ? 2 * draft->room : 32;
		struct draft_line *lines = reallocarray(draft->lines, room, sizeof(*lines));
		draft->failed = lines == NULL;
		if (lines != NULL) {
			draft->lines = lines;
			draft->room = room;
		}
	}
	if (draft->failed)
		line_free(line);
	else
		draft->lines[draft->count++] = *line;
}

static char *copy_of(struct draft *draft, const char *text, size_t length)
{
	char *copy = strndup(text, length);
	draft->failed |= copy == NULL;
	return copy;
}

// ---- reading ----

struct reading {
	struct draft *draft;
	const struct config_section *section; // NULL: none, or an unknown one
	const char *header;
	size_t header_length;
	char *comment; // has room for the whole text
	size_t comment_length;
	unsigned number;
};

static const struct config_section *section_of(const char *line, size_t length)
{
	const char *end = memchr(line, ']', length);
	for (unsigned s = 0; end != NULL && s < config_sections(); s++)
		if (typed_same_name(config_section_at(s)->name, line + 1, (size_t)(end - line - 1)))
			return config_section_at(s);
	return NULL;
}

static const char *key_of(const struct config_section *section, const char *line, size_t length)
{
	const char *end = memchr(line, '=', length);
	for (unsigned k = 0; section != NULL && end != NULL && k < section->key_count; k++)
		if (typed_same_name(section->keys[k].name, line, (size_t)(end - line)))
			return section->keys[k].name;
	return NULL;
}

// text: NULL for a comment that stands alone.
static void add_read(struct reading *reading, const char *text, size_t length)
{
	struct draft *draft = reading->draft;
	struct draft_line line = {
		.section = reading->section != NULL ? reading->section->name : NULL,
		.key = text != NULL ? key_of(reading->section, text, length) : NULL,
		.comment = copy_of(draft, reading->comment, reading->comment_length),
		.text = text != NULL ? copy_of(draft, text, length) : NULL,
		.source = reading->number,
	};
	if (reading->section != NULL)
		draft->failed |= asprintf(&line.header, "[%s]", line.section) < 0;
	else if (reading->header != NULL)
		line.header = copy_of(draft, reading->header, reading->header_length);
	append(draft, &line);
	reading->comment_length = 0;
}

// Drops a comment that the parser would refuse.
static void add_comment(struct reading *reading, const char *line, size_t length)
{
	for (size_t i = 0; i < length; i++)
		if (((unsigned char)line[i] < 0x20 && line[i] != '\t') || line[i] == 0x7f)
			return;
	if (length > CONFIG_LINE_MAX)
		return;
	memcpy(reading->comment + reading->comment_length, line, length);
	reading->comment_length += length;
	reading->comment[reading->comment_length++] = '\n';
}

// Ends a section. The comments right above the next header stay pending, because they describe it.
static void end_section(struct reading *reading, bool has_next)
{
	char *text = reading->comment;
	const size_t length = reading->comment_length;
	size_t cut = length;

	while (has_next && reading->header != NULL && cut > 0 &&
		!(text[cut - 1] == '\n' && (cut == 1 || text[cut - 2] == '\n')))
		cut--;
	size_t end = cut;
	while (end > 0 && text[end - 1] == '\n')
		end--;
	reading->comment_length = end + 1;
	if (end > 0)
		add_read(reading, NULL, 0);
	reading->comment_length = length - cut;
	memmove(text, text + cut, length - cut);
}

void draft_read(struct draft *draft, const char *text)
{
	const size_t size = strlen(text) + 2;
	struct reading reading = {.draft = draft, .comment = calloc(size, 1)};
	const char *line;
	size_t length;

	if (reading.comment == NULL) {
		draft->failed = true;
		return;
	}
	for (struct config_lines lines = config_lines_begin(text, size - 2);
		config_lines_next(&lines, &line, &length);) {
		reading.number = lines.number;
		if (length == 0 || *line == '#' || *line == ';') {
			add_comment(&reading, line, length);
		} else if (*line != '[') {
			add_read(&reading, line, length);
		} else {
			end_section(&reading, true);
			reading.section = section_of(line, length);
			reading.header = line;
			reading.header_length =
				length < CONFIG_NAME_SIZE ? length : CONFIG_NAME_SIZE;
		}
	}
	end_section(&reading, false);
	sodium_memzero(reading.comment, size);
	free(reading.comment);
}

// ---- changing ----

void draft_add(struct draft *draft, unsigned source, const char *section, const char *key,
	const char *comment, const char *format, ...)
{
	struct draft_line line = {.section = section, .key = key, .source = source};
	char *value = NULL;
	va_list arguments;

	va_start(arguments, format);
	const bool has_value = vasprintf(&value, format, arguments) >= 0;
	va_end(arguments);
	draft->failed |= !has_value || asprintf(&line.text, "%s = %s", key, value) < 0 ||
			 asprintf(&line.header, "[%s]", section) < 0 ||
			 asprintf(&line.comment, comment != NULL ? "# %s\n" : "%s",
				 comment != NULL ? comment : "") < 0;
	if (has_value)
		wipe(value);
	append(draft, &line);
}

void draft_take(struct draft *draft, struct draft *from)
{
	draft->failed |= from->failed;
	for (size_t i = 0; i < from->count; i++)
		append(draft, &from->lines[i]);
	from->count = 0;
	draft_free(from);
}

static bool is_about(const struct draft_line *line, const char *section, const char *key)
{
	return line->section != NULL && strcmp(line->section, section) == 0 &&
	       (key == NULL || (line->key != NULL && strcmp(line->key, key) == 0));
}

bool draft_sets(const struct draft_line *line, const char *section, const char *key)
{
	return line->text != NULL && is_about(line, section, key);
}

bool draft_has(const struct draft *draft, const char *section, const char *key)
{
	for (size_t i = 0; i < draft->count; i++)
		if (is_about(&draft->lines[i], section, key) &&
			(key == NULL || draft->lines[i].text != NULL))
			return true;
	return false;
}

void draft_vacate(struct draft_line *line)
{
	wipe(line->text);
	line->text = NULL;
}

void draft_remove(struct draft *draft, const char *section, const char *key)
{
	for (size_t i = 0; i < draft->count; i++)
		if (is_about(&draft->lines[i], section, key))
			draft_vacate(&draft->lines[i]);
}

// Finds the place behind the key's first unfilled vacancy, or else behind the line that was filled
// in last. Returns 0 if the key has no vacancy.
static size_t find_vacancy(const struct draft *draft, const struct draft_line *line)
{
	size_t place = 0;
	if (line->section == NULL || line->key == NULL || line->text == NULL)
		return 0;
	for (size_t i = 0; i < draft->count; i++) {
		const struct draft_line *old = &draft->lines[i];
		if (!is_about(old, line->section, line->key))
			continue;
		if (old->text == NULL && (i + 1 == draft->count || !old[1].fills))
			return i + 1;
		if (old->fills)
			place = i + 1;
	}
	return place;
}

void draft_fill(struct draft *draft, struct draft *from)
{
	size_t left = 0;
	for (size_t i = 0; i < from->count; i++) {
		struct draft_line line = from->lines[i];
		const size_t place = find_vacancy(draft, &line);
		if (place == 0) {
			from->lines[left++] = line;
			continue;
		}
		if (draft->lines[place - 1].text == NULL &&
			strstr(draft->lines[place - 1].comment, line.comment) != NULL)
			line.comment[0] = 0;
		line.fills = true;
		append(draft, &line);
		if (draft->failed)
			continue;
		memmove(draft->lines + place + 1, draft->lines + place,
			(draft->count - 1 - place) * sizeof(line));
		draft->lines[place] = line;
	}
	from->count = left;
}

void draft_remove_at(struct draft *draft, size_t index)
{
	line_free(&draft->lines[index]);
	draft->count--;
	memmove(draft->lines + index, draft->lines + index + 1,
		(draft->count - index) * sizeof(*draft->lines));
}

// ---- judging ----

// Writes each line at the number that it had, where it can, because the parser's words may name
// another line. places: the number of each.
static void write_for_parser(const struct draft *draft, unsigned *places, FILE *out)
{
	const char *header = "";
	unsigned next = 1;

	for (size_t i = 0; i < draft->count; i++) {
		const struct draft_line *line = &draft->lines[i];
		if (line->text == NULL)
			continue;
		if (line->header != NULL && strcmp(line->header, header) != 0) {
			header = line->header;
			fprintf(out, "%s\n", header);
			next++;
		}
		for (; next < line->source; next++)
			fputc('\n', out);
		fprintf(out, "%s\n", line->text);
		places[i] = next++;
	}
}

// Returns 0 and *out, or -EINVAL and the index of the first line that is refused, or -ENOMEM.
static int judge(const struct draft *draft, struct config **out, size_t *index,
	char error[static CONFIG_ERROR_SIZE])
{
	unsigned *places = calloc(draft->count + 1, sizeof(*places)), number = 0;
	char *text = NULL;
	size_t length = 0;
	FILE *stream = places != NULL && !draft->failed ? open_memstream(&text, &length) : NULL;
	int result = -ENOMEM;

	if (stream != NULL) {
		write_for_parser(draft, places, stream);
		if (fclose(stream) == 0)
			result = config_parse_incomplete(text, out, &number, error);
	}
	*index = 0;
	for (size_t i = 0;
		result == -EINVAL && i < draft->count && places[*index] < (number ? number : 1);
		i++)
		if (places[i] != 0)
			*index = i;
	wipe(text);
	free(places);
	return result;
}

int draft_vacate_invalid(struct draft *draft,
	void (*refused)(void *context, const struct draft_line *line, const char *why),
	void *context, struct config **out, char error[static CONFIG_ERROR_SIZE])
{
	for (unsigned mistakes = 0;; mistakes++) {
		size_t index;
		const int result = judge(draft, out, &index, error);
		if (result != -EINVAL || draft->count == 0 || draft->lines[index].text == NULL)
			return result;
		if (mistakes == DRAFT_MISTAKES_MAX)
			return -E2BIG;
		refused(context, &draft->lines[index], error);
		draft_vacate(&draft->lines[index]);
	}
}

// ---- writing ----

// A comment that stands alone in `base` is in `over` if an earlier run wrote both.
static bool is_replaced(const struct draft_line *line, const struct draft *over)
{
	if (line->key != NULL)
		return line->section != NULL && draft_has(over, line->section, line->key);
	for (size_t i = 0; i < over->count; i++)
		if (strstr(over->lines[i].comment, line->comment) != NULL)
			return true;
	return false;
}

static void write_line(const struct draft_line *line, FILE *out)
{
	fputs(line->comment, out);
	if (line->text != NULL)
		fprintf(out, "%s\n", line->text);
}

// A vacancy without a comment writes nothing, so it needs no header.
static bool writes_into(const struct draft *draft, const char *section)
{
	for (size_t i = 0; i < draft->count; i++) {
		const struct draft_line *line = &draft->lines[i];
		if (is_about(line, section, NULL) && (line->text != NULL || line->comment[0] != 0))
			return true;
	}
	return false;
}

void draft_write(const struct draft *base, const struct draft *over, FILE *out)
{
	for (size_t i = 0; i < base->count && base->lines[i].section == NULL; i++)
		if (!is_replaced(&base->lines[i], over))
			write_line(&base->lines[i], out);
	for (size_t i = 0; i < over->count; i++)
		if (over->lines[i].section == NULL)
			write_line(&over->lines[i], out);
	for (unsigned s = 0; s < config_sections(); s++) {
		const char *section = config_section_at(s)->name;
		if (writes_into(base, section) || writes_into(over, section))
			fprintf(out, "\n[%s]\n", section);
		for (size_t i = 0; i < base->count; i++)
			if (is_about(&base->lines[i], section, NULL) &&
				!is_replaced(&base->lines[i], over))
				write_line(&base->lines[i], out);
		for (size_t i = 0; i < over->count; i++)
			if (is_about(&over->lines[i], section, NULL))
				write_line(&over->lines[i], out);
	}
}

bool draft_needs_quotes(const char *text)
{
	return typed_needs_quotes(text, strlen(text));
}
