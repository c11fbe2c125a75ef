// SPDX-License-Identifier: BSD-3-Clause
// Identity files, contacts and marks of any bytes. What parses is written again as the same.
//
// topic: relaycall
#include "endpoint/account/contacts.h"
#include "endpoint/account/identity.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void identity(char *text, size_t size)
{
	static struct identity first, second;
	char again[IDENTITY_TEXT_SIZE], error[IDENTITY_ERROR_SIZE];
	unsigned version;

	memset(&first, 0, sizeof(first));
	memset(&second, 0, sizeof(second));
	if (identity_parse(&first, text, size, &version, error) != 0)
		return;
	size_t length = identity_format(&first, again);
	if (identity_parse(&second, again, length, &version, error) != 0 || version != 2 ||
		memcmp(&first, &second, sizeof(first)) != 0)
		abort();
}

static void book(char *text, size_t size)
{
	struct contacts first = {.count = 0}, second = {.count = 0};
	char error[CONTACTS_ERROR_SIZE];

	if (contacts_parse(&first, text, size, error) == 0) {
		char *again = contacts_format(&first, &size);
		if (contacts_parse(&second, again, size, error) != 0 || first.count != second.count)
			abort();
		for (size_t i = 0; i < first.count; i++) {
			const struct contacts_entry *a = &first.entries[i], *b = &second.entries[i];
			if (strcmp(a->name, b->name) != 0 || strcmp(a->card, b->card) != 0 ||
				a->hidden != b->hidden || a->covered != b->covered ||
				contacts_check(&second, a->identity_key, &a->peer, &b) !=
					CONTACTS_KNOWN ||
				contacts_find_name(&second, a->name) != b)
				abort();
		}
		free(again);
	}
	contacts_free(&first);
	contacts_free(&second);
}

static void marks(char *text, size_t size)
{
	struct marks first = {.count = 0}, second = {.count = 0};
	char form[MARK_VALUE_SIZE], same[MARK_VALUE_SIZE], word[64];
	unsigned line;

	if (marks_form_parse(text, form)) {
		snprintf(word, sizeof(word), "unknown %s", form);
		if (!marks_form_parse(word, same) || strcmp(form, same) != 0)
			abort();
	}
	if (marks_parse(&first, text, size, &line) == 0) {
		char *again = marks_format(&first, &size);
		if (marks_parse(&second, again, size, &line) != 0 || first.count != second.count)
			abort();
		for (size_t i = 0; i < first.count; i++)
			if (!marks_has(&second, first.all[i].kind, first.all[i].value))
				abort();
		free(again);
	}
	marks_free(&first);
	marks_free(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0 || sodium_init() < 0)
		return 0;
	char *text = malloc(size);
	if (text == NULL)
		return 0;
	memcpy(text, data + 1, size - 1);
	text[size - 1] = 0;
	if (data[0] == 'm')
		marks(text, size - 1);
	else if (data[0] & 1)
		identity(text, size - 1);
	else
		book(text, size - 1);
	free(text);
	return 0;
}
