// SPDX-License-Identifier: BSD-3-Clause
// See typed.h. All text here is well-formed UTF-8 or compared bytewise.

#include "lib/config/typed.h"

#include "lib/file/secret_line.h"

#include <stdint.h>
#include <string.h>

static bool is_blank(char c)
{
	return c == ' ' || c == '\t';
}

// ---- characters that nobody sees ----

// Unicode's space separators (Zs) and format characters (Cf) that come with text from web pages and
// word processors. Joiners (U+200C, U+200D) are not among them: several scripts need them.
static const struct unseen {
	uint32_t first, last;
	bool blank; // looks like one; else like nothing
	const char *name;
} unseen[] = {
	{0x00A0, 0x00A0, true, "no-break space"},
	{0x00AD, 0x00AD, false, "soft hyphen"},
	{0x1680, 0x1680, true, "space"},
	{0x180E, 0x180E, false, "invisible character"},
	{0x2000, 0x200A, true, "typographic space"},
	{0x200B, 0x200B, false, "zero-width space"},
	{0x200E, 0x200F, false, "direction mark"},
	{0x2028, 0x2029, true, "line separator"},
	{0x202A, 0x202E, false, "direction mark"},
	{0x202F, 0x202F, true, "narrow no-break space"},
	{0x205F, 0x205F, true, "typographic space"},
	{0x2060, 0x2064, false, "invisible character"},
	{0x2066, 0x2069, false, "direction mark"},
	{0x3000, 0x3000, true, "ideographic space"},
	{0xFEFF, 0xFEFF, false, "byte-order mark"},
};

// The one that stands first, with its bytes and its code point, or NULL. All have two or three
// bytes.
static const struct unseen *unseen_first(
	const char *text, size_t length, size_t *bytes, uint32_t *character)
{
	const uint8_t *c = (const uint8_t *)text;

	if (length >= 2 && (c[0] & 0xe0) == 0xc0) {
		*bytes = 2;
		*character = (c[0] & 0x1fu) << 6 | (c[1] & 0x3fu);
	} else if (length >= 3 && (c[0] & 0xf0) == 0xe0) {
		*bytes = 3;
		*character = (c[0] & 0x0fu) << 12 | (c[1] & 0x3fu) << 6 | (c[2] & 0x3fu);
	} else {
		return NULL;
	}
	for (size_t i = 0; i < sizeof(unseen) / sizeof(unseen[0]); i++)
		if (*character >= unseen[i].first && *character <= unseen[i].last)
			return &unseen[i];
	return NULL;
}

size_t typed_blanks(const char *text, size_t length)
{
	size_t at = 0, bytes;
	uint32_t character;

	while (at < length)
		if (is_blank(text[at]))
			at++;
		else if (unseen_first(text + at, length - at, &bytes, &character) != NULL)
			at += bytes;
		else
			break;
	return at;
}

// ---- names ----

// The next character that counts, in lower case; 0: none is left.
static char next_letter(const char **text, const char *end)
{
	size_t bytes;
	uint32_t character;

	while (*text < end) {
		if (unseen_first(*text, (size_t)(end - *text), &bytes, &character) != NULL) {
			*text += bytes;
			continue;
		}
		char c = *(*text)++;
		if (!is_blank(c) && c != '-' && c != '_')
			return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
	}
	return 0;
}

bool typed_same_name(const char *name, const char *typed, size_t length)
{
	const char *name_end = name + strlen(name), *typed_end = typed + length;

	for (;;) {
		char a = next_letter(&name, name_end), b = next_letter(&typed, typed_end);
		if (a != b)
			return false;
		if (a == 0)
			return true;
	}
}

// ---- quotes ----

static const struct {
	const char *open, *close;
} quotes[] = {
	{"\"", "\""},
	{"'", "'"},
	{"\u201c", "\u201d"}, // what word processors make of them
	{"\u2018", "\u2019"},
	{"\u201e", "\u201c"},
};

enum { QUOTES = sizeof(quotes) / sizeof(quotes[0]) };

static bool begins_with(const char *text, size_t length, const char *what)
{
	size_t size = strlen(what);
	return length >= size && memcmp(text, what, size) == 0;
}

static bool ends_with(const char *text, size_t length, const char *what)
{
	size_t size = strlen(what);
	return length >= size && memcmp(text + length - size, what, size) == 0;
}

// Moves both ends inside the quotes around the text; false: there are none.
static bool take_quotes(const char **text, size_t *length)
{
	for (unsigned i = 0; i < QUOTES; i++) {
		size_t open = strlen(quotes[i].open), close = strlen(quotes[i].close);
		if (*length >= open + close && begins_with(*text, *length, quotes[i].open) &&
			ends_with(*text, *length, quotes[i].close)) {
			*text += open;
			*length -= open + close;
			return true;
		}
	}
	return false;
}

static bool has_quote_at_end(const char *text, size_t length)
{
	for (unsigned i = 0; i < QUOTES; i++)
		if (begins_with(text, length, quotes[i].open) ||
			ends_with(text, length, quotes[i].close))
			return true;
	return false;
}

static void trim(const char **text, size_t *length)
{
	while (*length > 0 && is_blank(**text))
		(*text)++, (*length)--;
	while (*length > 0 && is_blank((*text)[*length - 1]))
		(*length)--;
}

// A blank and ; or #: most probably meant as a comment, but it could as well be part of a password.
static bool holds_comment(const char *text, size_t length)
{
	for (size_t i = 1; i < length; i++)
		if ((text[i] == ';' || text[i] == '#') && is_blank(text[i - 1]))
			return true;
	return false;
}

// ---- plain values ----

// What stands for a character of plain values: itself, a blank, a dash, or nothing. Moves behind
// it.
static const char *plain_of(const char **text, const char *end, size_t *size)
{
	const char *start = *text;
	size_t bytes;
	uint32_t character;
	const struct unseen *found = unseen_first(start, (size_t)(end - start), &bytes, &character);

	if (found != NULL) {
		*text += bytes;
		*size = found->blank;
		return " ";
	}
	// U+2010 to U+2015: hyphens and dashes.
	if (end - start >= 3 && memcmp(start, "\xe2\x80", 2) == 0 && (uint8_t)start[2] >= 0x90 &&
		(uint8_t)start[2] <= 0x95) {
		*text += 3;
		*size = 1;
		return "-";
	}
	*text += 1;
	*size = 1;
	return start;
}

bool typed_plain(struct config_parser *parser, char *value)
{
	size_t length = 0, size;
	const char *end = value + strlen(value);

	for (const char *next = value; next < end;) {
		const char *plain = plain_of(&next, end, &size);
		if (size > 0)
			value[length++] = *plain;
	}
	if (holds_comment(value, length)) {
		config_fail(
			parser, "comment after the value; expected comments on lines of their own");
		return false;
	}
	const char *text = value;
	trim(&text, &length);
	if (length > 0 && text[length - 1] == ';')
		length--;
	trim(&text, &length);
	if (take_quotes(&text, &length))
		trim(&text, &length);
	memmove(value, text, length);
	value[length] = 0;
	if (length == 0)
		config_fail(parser, "empty; expected a value: add one, or remove the line");
	return length > 0;
}

// ---- free text ----

// Tells if a comment stands in place of the value, as in "secret = ; fill this in".
static bool is_comment(const char *text, size_t length)
{
	return length > 0 && (text[0] == ';' || text[0] == '#') &&
	       (length == 1 || is_blank(text[1]));
}

// Whether text without its quotes would be read as something else.
static bool needs_quotes(const char *text, size_t length)
{
	return length == 0 || is_blank(text[0]) || is_blank(text[length - 1]) ||
	       is_comment(text, length) || holds_comment(text, length) ||
	       has_quote_at_end(text, length) || strchr(";,", text[length - 1]) != NULL ||
	       begins_with(text, length, "0x");
}

bool typed_needs_quotes(const char *text, size_t length)
{
	size_t bytes;
	uint32_t character;

	for (size_t at = 0; at < length; at++)
		if (unseen_first(text + at, length - at, &bytes, &character) != NULL)
			return true;
	return needs_quotes(text, length);
}

// Also from "text"; as in many programming languages: what stands behind the quotes is no part of
// it.
static bool take_outer_quotes(const char **text, size_t *length)
{
	trim(text, length);
	const char *inside = *text;
	size_t inside_length = *length;
	if (inside_length > 0 && strchr(";,", inside[inside_length - 1]) != NULL)
		inside_length--;
	trim(&inside, &inside_length);
	if (!take_quotes(&inside, &inside_length))
		return false;
	*text = inside;
	*length = inside_length;
	return true;
}

// For config_warning.
static void note(struct config_parser *parser, enum config_note_kind kind, uint32_t character)
{
	struct config *config = parser->config;

	if (config->notes.count < CONFIG_NOTES_MAX)
		config->notes.list[config->notes.count++] =
			(struct config_note){parser->line, parser->key_id, kind, character};
}

// Characters that nobody sees: at the ends they are a mistake, inside they may be meant.
static bool judge_unseen(struct config_parser *parser, const char *text, size_t length, bool quoted)
{
	size_t bytes;
	uint32_t character;

	for (size_t at = 0; at < length; at++) {
		const struct unseen *found =
			unseen_first(text + at, length - at, &bytes, &character);
		if (found == NULL)
			continue;
		size_t behind = at + bytes;
		bool at_end = at == 0 || typed_blanks(text + at, length - at) == length - at;
		if (at_end && !quoted) {
			config_fail(parser,
				"%s with a %s (U+%04X), which is invisible; expected the value "
				"retyped, or in quotes if the character is part of it",
				at == 0 ? "begins" : "ends", found->name, character);
			return false;
		}
		note(parser, CONFIG_NOTE_UNSEEN, character);
		at = behind - 1;
	}
	return true;
}

bool typed_text(
	struct config_parser *parser, const char *value, size_t length, struct typed_text *out)
{
	const char *text = value;

	out->quoted = take_outer_quotes(&text, &length);
	if (!out->quoted && holds_comment(text, length)) {
		config_fail(parser, "comment after the value; expected comments on lines of their "
				    "own, or quotes around the value if the text is part of it");
		return false;
	}
	if (!out->quoted && is_comment(text, length) && parser->key_id != CONFIG_KEY(turn.realm)) {
		config_fail(parser, "a comment stands in place of the value; expected a value, or "
				    "quotes around the text if it is the value");
		return false;
	}
	if (!judge_unseen(parser, text, length, out->quoted))
		return false;
	memcpy(out->text, text, length);
	out->text[length] = 0;
	const char *doubt = secret_line_shell_doubt(out->text);
	if (doubt == NULL && length > 0 &&
		secret_line_classify(out->text, false) != SECRET_LINE_SECRET)
		doubt = "looks like a comment";
	if (!out->quoted && doubt != NULL)
		config_doubt(parser->config,
			"line %u: %s: the value %s, and is used as it stands; correct it, or put "
			"it in quotes to keep it",
			parser->line, parser->key, doubt);
	if (out->quoted && doubt == NULL && !needs_quotes(text, length))
		note(parser, CONFIG_NOTE_QUOTES, 0);
	if (!out->quoted && length > 0 && strchr(";,", text[length - 1]) != NULL)
		note(parser, CONFIG_NOTE_SEMICOLON, (unsigned char)text[length - 1]);
	if (!out->quoted && has_quote_at_end(text, length))
		note(parser, CONFIG_NOTE_QUOTE, 0);
	return true;
}

// Whether quotes stand around both of "name:text" together, not around one of them.
static bool pair_is_quoted(const char *value, const char *colon)
{
	const char *text = value, *name = value;
	size_t length = strlen(value), name_length = (size_t)(colon - value);

	return take_outer_quotes(&text, &length) && !take_outer_quotes(&name, &name_length);
}

bool typed_pair(struct config_parser *parser, const char *value, struct typed_text *name,
	struct typed_text *text)
{
	const char *colon = strchr(value, ':');

	if (colon == NULL)
		return true;
	if (!pair_is_quoted(value, colon))
		return typed_text(parser, value, (size_t)(colon - value), name) &&
		       typed_text(parser, colon + 1, strlen(colon + 1), text);
	if (!typed_text(parser, value, strlen(value), name))
		return false;
	char *end = strchr(name->text, ':');
	*text = (struct typed_text){.quoted = true};
	memcpy(text->text, end + 1, strlen(end + 1));
	*end = 0;
	return true;
}

const char *typed_unseen_name(uint32_t character)
{
	for (size_t i = 0; i < sizeof(unseen) / sizeof(unseen[0]); i++)
		if (character >= unseen[i].first && character <= unseen[i].last)
			return unseen[i].name;
	return "invisible character";
}

size_t typed_visible_length(const char *line, size_t length)
{
	size_t visible = 0;

	for (size_t at = 0; at < length;) {
		size_t blanks = typed_blanks(line + at, length - at);
		at += blanks;
		if (at < length)
			visible = ++at;
	}
	return visible;
}
