// SPDX-License-Identifier: BSD-3-Clause
// See marks.h.
#include "endpoint/account/marks.h"

#include "endpoint/account/identity.h"
#include "endpoint/account/lines.h"

#include <sodium.h>

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { SHORT_KEY = 10, SHORT_FINGERPRINT = 9, SHORT_DIGITS = 8, DIGITS = 32 };

// Sets *at to the mark's index, or to the index at which it belongs.
static bool find(const struct marks *marks, const char *kind, const char *value, size_t *at)
{
	size_t low = 0, high = marks->count;

	// Tries the last mark first, because a stored set is in order.
	while (low < high) {
		*at = high == marks->count ? high - 1 : low + (high - low) / 2;
		int order = strcmp(kind, marks->all[*at].kind);
		if (order == 0)
			order = strcmp(value, marks->all[*at].value);
		if (order == 0)
			return true;
		if (order < 0)
			high = *at;
		else
			low = *at + 1;
	}
	*at = low;
	return false;
}

bool marks_has(const struct marks *marks, const char *kind, const char *value)
{
	size_t at;
	return find(marks, kind, value, &at);
}

static int insert(struct marks *marks, size_t at, const char *kind, const char *value)
{
	struct mark mark = {0};

	if (memccpy(mark.kind, kind, 0, MARK_KIND_SIZE) == NULL ||
		memccpy(mark.value, value, 0, MARK_VALUE_SIZE) == NULL)
		return -EINVAL;
	if (marks->count == MARKS_MAX)
		return -ENOSPC;
	if (marks->count == marks->capacity) {
		const size_t capacity = 2 * marks->capacity + 8;
		struct mark *more = realloc(marks->all, capacity * sizeof(mark));
		if (more == NULL)
			return -ENOMEM;
		marks->all = more;
		marks->capacity = capacity;
	}
	memmove(&marks->all[at + 1], &marks->all[at], (marks->count++ - at) * sizeof(mark));
	marks->all[at] = mark;
	return 0;
}

int marks_set(struct marks *marks, const char *kind, const char *value, bool set)
{
	size_t at;

	if (find(marks, kind, value, &at) == set)
		return 0;
	marks->changed = true;
	if (set)
		return insert(marks, at, kind, value);
	memmove(&marks->all[at], &marks->all[at + 1], (--marks->count - at) * sizeof(struct mark));
	return 0;
}

size_t marks_range(const struct marks *marks, const char *kind, const char *prefix, size_t *at)
{
	(void)find(marks, kind, prefix, at);
	size_t end = *at;
	while (end < marks->count && strcmp(marks->all[end].kind, kind) == 0 &&
		strncmp(marks->all[end].value, prefix, strlen(prefix)) == 0)
		end++;
	return end - *at;
}

void marks_clear(struct marks *marks, const char *kind, const char *prefix)
{
	size_t at;
	const size_t count = marks_range(marks, kind, prefix, &at);

	if (count == 0)
		return;
	marks->changed = true;
	marks->count -= count;
	memmove(marks->all + at, marks->all + at + count,
		(marks->count - at) * sizeof(struct mark));
}

void marks_free(struct marks *marks)
{
	free(marks->all);
	*marks = (struct marks){0};
}

const char *marks_key(const uint8_t key[ENDPOINT_KEY_SIZE], char text[MARK_VALUE_SIZE])
{
	return sodium_bin2base64(text, MARK_VALUE_SIZE, key, ENDPOINT_KEY_SIZE,
		sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

void marks_key_forms(const uint8_t key[ENDPOINT_KEY_SIZE], char forms[MARK_FORMS][MARK_VALUE_SIZE])
{
	memcpy(forms[1], marks_key(key, forms[0]), SHORT_KEY);
	forms[1][SHORT_KEY] = 0;
	memcpy(forms[3], endpoint_contact_fingerprint(key, forms[2]), SHORT_FINGERPRINT);
	forms[3][SHORT_FINGERPRINT] = 0;
}

bool marks_form_parse(const char *word, char form[MARK_VALUE_SIZE])
{
	static const char label[] = "unknown ";
	char bare[MARK_VALUE_SIZE + 1] = {0};
	uint8_t key[ENDPOINT_KEY_SIZE];
	size_t length = 0;
	bool hex = true, base64 = true;

	word += strspn(word, " \t");
	const bool labelled = strncasecmp(word, label, strlen(label)) == 0;
	for (word += labelled ? strlen(label) : 0; *word != 0; word++) {
		const unsigned char c = (unsigned char)*word;
		if (isspace(c))
			continue;
		if (length == MARK_VALUE_SIZE)
			return false;
		hex = hex && isxdigit(c);
		base64 = base64 && (isalnum(c) || c == '-' || c == '_');
		bare[length++] = *word;
	}
	if (hex && (length == DIGITS || (labelled && length == SHORT_DIGITS))) {
		for (size_t i = 0; i < length; i++) {
			*form++ = (char)tolower((unsigned char)bare[i]);
			if (i % 4 == 3)
				*form++ = i + 1 < length ? ' ' : '\0';
		}
	} else if (labelled && base64 && length == SHORT_KEY) {
		memcpy(form, bare, SHORT_KEY + 1);
	} else if (identity_key_parse(bare, key)) {
		marks_key(key, form);
	} else {
		return false;
	}
	return true;
}

int marks_parse(struct marks *marks, char *text, size_t size, unsigned *line)
{
	struct lines lines = lines_make(text, size);
	char *kind, *value;
	int result = 0;

	while (result == 0 && (result = lines_next(&lines, &kind, &value)) > 0)
		result = marks_set(marks, kind, value, true);
	*line = lines.number;
	marks->changed = false;
	return result;
}

char *marks_format(const struct marks *marks, size_t *size)
{
	static const char opening[] = "# Marks on keys. To change them: relaycall contacts\n";
	char *text = malloc(sizeof(opening) + marks->count * MARK_LINE_MAX);

	if (text == NULL)
		return NULL;
	*size = (size_t)sprintf(text, "%s", opening);
	for (size_t i = 0; i < marks->count; i++)
		*size += (size_t)sprintf(
			text + *size, "%s = %s\n", marks->all[i].kind, marks->all[i].value);
	return text;
}
