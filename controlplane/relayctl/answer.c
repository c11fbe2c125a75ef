// SPDX-License-Identifier: BSD-3-Clause
// Collects the fields of an answer, and checks their order. See answer.h.
#include "controlplane/relayctl/answer.h"

#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/relayctl.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static void *need(void *memory)
{
	if (memory == NULL)
		exit(relayctl_complain("out of memory"));
	return memory;
}

// Copies the three strings into one block, which begins with the text.
static void copy_strings(struct admin_field *field)
{
	const char **strings[] = {&field->text, &field->key, &field->label};
	size_t size = 0;

	for (size_t i = 0; i < 3; i++) {
		if (*strings[i] == NULL)
			*strings[i] = "";
		size += strlen(*strings[i]) + 1;
	}
	char *next = need(malloc(size));
	for (size_t i = 0; i < 3; i++) {
		char *copy = next;
		next = stpcpy(copy, *strings[i]) + 1;
		relayctl_clean_utf8(copy);
		*strings[i] = copy;
	}
}

static void put_field(struct admin_table *table, const struct admin_field *field)
{
	struct relayctl_answer *answer = (struct relayctl_answer *)table;

	if (answer->count == RELAYCTL_FIELDS_MAX) {
		answer->is_too_long = true;
		return;
	}
	if (answer->count == answer->room) {
		answer->room = answer->room == 0 ? 64 : answer->room * 2;
		answer->fields = need(reallocarray(answer->fields, answer->room, sizeof(*field)));
	}
	answer->fields[answer->count] = *field;
	copy_strings(&answer->fields[answer->count++]);
}

void relayctl_answer_begin(struct relayctl_answer *answer)
{
	*answer = (struct relayctl_answer){.table = {.put = put_field}};
}

void relayctl_answer_free(struct relayctl_answer *answer)
{
	for (size_t i = 0; i < answer->count; i++)
		free((void *)answer->fields[i].text);
	free(answer->fields);
	relayctl_answer_begin(answer);
}

size_t relayctl_answer_table_end(const struct relayctl_answer *answer, size_t first)
{
	size_t end = first + 1;

	while (end < answer->count && answer->fields[end].kind >= ADMIN_FIELD_ROW)
		end++;
	return end;
}

static bool is_record(const struct admin_field *fields, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (fields[i].kind == ADMIN_FIELD_ROW)
			return false;
	return true;
}

// Names the values of each row as those of the first. Returns false if rows differ in length.
static bool name_rows(struct admin_field *fields, size_t count)
{
	size_t length = 1, labels = 0;

	for (; length < count && fields[length].kind != ADMIN_FIELD_ROW; length++)
		labels += fields[length].label[0] != 0;
	if (labels > ADMIN_COLUMNS_MAX || count % length != 0)
		return false;
	for (size_t i = 0; i < count; i++) {
		const size_t column = i % length;
		if ((fields[i].kind == ADMIN_FIELD_ROW) != (column == 0))
			return false;
		if (column > 0) {
			fields[i].key = fields[column].key;
			fields[i].label = fields[column].label;
		}
	}
	return true;
}

int relayctl_answer_end(struct relayctl_answer *answer)
{
	if (answer->is_too_long)
		return -EBADMSG;
	for (size_t first = 0, end; first < answer->count; first = end) {
		struct admin_field *head = &answer->fields[first];
		end = relayctl_answer_table_end(answer, first);
		const size_t count = end - first - 1;
		const bool is_alone = first == 0 && end == answer->count;
		if (head->kind >= ADMIN_FIELD_ROW || (head->key[0] == 0 && !is_alone))
			return -EBADMSG;
		if (head->kind == ADMIN_FIELD_RECORD ? !is_record(head + 1, count)
						     : !name_rows(head + 1, count))
			return -EBADMSG;
	}
	return 0;
}
