// SPDX-License-Identifier: BSD-3-Clause
// See reasons.h.
#include "endpoint/reasons.h"

#include "lib/log/shell_word.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const struct {
	const char *name, *sentence;
	bool is_aside;
} rows[] = {
#define ROW(code, sentence)   {#code, sentence, false},
#define ASIDE(code, sentence) {#code, sentence, true},
#include "endpoint/reasons.def"
#undef ASIDE
#undef ROW
};

// The fields of the cause or of one effect.
struct fields {
	unsigned count;
	char names[REASON_FIELDS_MAX][REASON_WORD_SIZE];
	const char *values[REASON_FIELDS_MAX];
};

const char *reason_name(enum reason_code code)
{
	return rows[code].name;
}

const char *reason_sentence(enum reason_code code)
{
	return rows[code].sentence;
}

// ---- fields ----

// Copies the name out of "{name}...". Gives "" if the text begins otherwise.
static void parse_name(const char *text, char name[static REASON_WORD_SIZE])
{
	const size_t length = text[0] == '{' ? strcspn(text + 1, "}") : 0;

	memset(name, 0, REASON_WORD_SIZE);
	if (length > 0 && length < REASON_WORD_SIZE && text[length + 1] == '}')
		memcpy(name, text + 1, length);
}

static const char *value_of(const struct fields *fields, const char *name)
{
	for (unsigned i = 0; i < fields->count; i++)
		if (strcmp(fields->names[i], name) == 0)
			return fields->values[i];
	return NULL;
}

// Returns the offset of the next value. If the buffer is full, that is its final 0.
static size_t skip_value(const struct reason *why, size_t at)
{
	at += strlen(why->values + at) + 1;
	return at < REASON_SIZE ? at : REASON_SIZE - 1;
}

static enum reason_code code_at(const struct reason *why, unsigned level)
{
	return level == 0 ? why->code : why->effects[level - 1];
}

// Finds the fields of a level, whose values begin at *at, and advances *at.
static struct fields read_fields(const struct reason *why, unsigned level, size_t *at)
{
	struct fields fields = {0};

	for (const char *brace = strchr(rows[code_at(why, level)].sentence, '{');
		brace != NULL && fields.count < REASON_FIELDS_MAX; brace = strchr(brace + 1, '{')) {
		char *name = fields.names[fields.count];
		parse_name(brace, name);
		if (strcmp(name, "cause") == 0 || value_of(&fields, name) != NULL)
			continue;
		fields.values[fields.count++] = why->values + *at;
		*at = skip_value(why, *at);
	}
	return fields;
}

void reason_each_field(const struct reason *why,
	void (*each)(void *context, const char *field, const char *value), void *context)
{
	size_t at = 0;

	for (unsigned level = 0; level <= why->effect_count; level++) {
		const struct fields fields = read_fields(why, level, &at);
		for (unsigned i = 0; i < fields.count; i++)
			each(context, fields.names[i], fields.values[i]);
	}
}

// ---- making ----

static void put_values(struct reason *why, size_t at, const char *const *values)
{
	for (unsigned i = 0; values != NULL && i < REASON_FIELDS_MAX; i++) {
		snprintf(why->values + at, REASON_SIZE - at, "%s",
			values[i] != NULL ? values[i] : "");
		at = skip_value(why, at);
	}
}

struct reason reason_make(enum reason_code code, const char *const *values)
{
	struct reason why = {.code = code};

	put_values(&why, 0, values);
	return why;
}

struct reason reason_wrap(struct reason cause, enum reason_code code, const char *const *values)
{
	size_t at = 0;

	if (cause.effect_count == REASON_EFFECTS_MAX)
		return cause;
	for (unsigned level = 0; level <= cause.effect_count; level++)
		(void)read_fields(&cause, level, &at);
	cause.effects[cause.effect_count++] = code;
	put_values(&cause, at, values);
	return cause;
}

const char *reason_number(uint64_t number, char text[static REASON_WORD_SIZE])
{
	snprintf(text, REASON_WORD_SIZE, "%llu", (unsigned long long)number);
	return text;
}

int reason_fail(struct reason *out, int result, struct reason why)
{
	*out = why;
	return result;
}

char *reason_storage(struct reason *out)
{
	*out = (struct reason){.code = REASON_STORAGE};
	return out->values;
}

int reason_refine_storage(struct reason *why, int result)
{
	if (result >= 0 || why->code != REASON_STORAGE)
		return result;
	if (result == -ENOSPC || result == -EDQUOT)
		why->code = REASON_STORAGE_FULL;
	else if (result == -EACCES || result == -EPERM || result == -EROFS)
		why->code = REASON_STORAGE_DENIED;
	else if (result == -EBADMSG || result == -EINVAL)
		why->code = REASON_STORAGE_DAMAGED;
	else if (result == -EPROTONOSUPPORT)
		why->code = REASON_STORAGE_TOO_NEW;
	return result;
}

struct reason reason_of_storage(int result, const char *detail)
{
	struct reason why = REASON(STORAGE, detail);

	(void)reason_refine_storage(&why, result);
	return why;
}

bool reason_is_aside(const struct reason *why)
{
	return rows[code_at(why, why->effect_count)].is_aside;
}

// ---- sentences ----

// Returns what a name in braces stands for, or NULL. "FIELD|shell" is the field as a shell's word.
static const char *look_up(const char *name, const struct fields *fields, const char *cause,
	char word[static SHELL_WORD_SIZE])
{
	const size_t length = strcspn(name, "|");
	char field[REASON_WORD_SIZE] = "";

	if (strcmp(name + length, "|shell") != 0)
		return strcmp(name, "cause") == 0 ? cause : value_of(fields, name);
	memcpy(field, name, length);
	const char *value = value_of(fields, field);
	return value != NULL ? shell_word(value, false, word) : NULL;
}

// Appends a sentence up to the first of the characters `ends`. Braces within a value stay.
static void expand(char text[static REASON_SIZE], const char *sentence, const char *ends,
	const struct fields *fields, const char *cause)
{
	size_t at = strlen(text);
	char name[REASON_WORD_SIZE], word[SHELL_WORD_SIZE];

	while (strchr(ends, *sentence) == NULL && at < REASON_SIZE - 1) {
		parse_name(sentence, name);
		const char *value = look_up(name, fields, cause, word);
		const size_t length = value != NULL ? strnlen(value, REASON_SIZE - 1 - at) : 1;
		memcpy(text + at, value != NULL ? value : sentence, length);
		at += length;
		sentence += value != NULL ? strlen(name) + 2 : 1;
	}
	text[at] = 0;
}

char *reason_format(
	const struct reason *why, const char *const *reworded, char text[static REASON_SIZE])
{
	static const char what[] = "{what}";
	char cause[REASON_SIZE] = "";
	size_t at = 0;

	for (unsigned level = 0; level <= why->effect_count; level++) {
		const enum reason_code code = code_at(why, level);
		const struct fields fields = read_fields(why, level, &at);
		const char *sentence = reworded != NULL && reworded[code] != NULL
					       ? reworded[code]
					       : rows[code].sentence;
		text[0] = 0;
		if (strncmp(sentence, what, strlen(what)) == 0) {
			expand(text, rows[code].sentence, ":;", &fields, cause);
			sentence += strlen(what);
		}
		expand(text, sentence, "", &fields, cause);
		memcpy(cause, text, strlen(text) + 1);
	}
	return text;
}
