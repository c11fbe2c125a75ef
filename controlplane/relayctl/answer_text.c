// SPDX-License-Identifier: BSD-3-Clause
// Prints an answer for people.
#include "controlplane/relayctl/answer.h"

#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/table.h"

static bool is_shown(const struct admin_field *field)
{
	return field->kind > ADMIN_FIELD_ROW && field->label[0] != 0;
}

static char alignment(const struct admin_field *field)
{
	const bool is_left = field->kind == ADMIN_FIELD_TEXT || field->kind == ADMIN_FIELD_FLAG ||
			     field->kind == ADMIN_FIELD_BYTES_LEFT;

	return is_left ? 'l' : 'r';
}

static const char *number_text(
	const struct admin_field *field, char text[static RELAYCTL_TEXT_SIZE])
{
	switch (field->kind) {
	case ADMIN_FIELD_FLAG:
		return field->number ? "yes" : "no";
	case ADMIN_FIELD_COUNT:
		return relayctl_text_count(field->number, text);
	case ADMIN_FIELD_BYTES:
	case ADMIN_FIELD_BYTES_LEFT:
		return relayctl_text_bytes(field->number, text);
	case ADMIN_FIELD_DURATION:
		return relayctl_text_duration(field->number, text);
	default:
		return "";
	}
}

static struct relayctl_table *begin_record(const struct admin_field *fields, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (is_shown(&fields[i]) && alignment(&fields[i]) == 'l')
			return relayctl_table_create("ll", NULL);
	return relayctl_table_create("lr", NULL);
}

// Takes the headings and the alignment from the first row.
static struct relayctl_table *begin_list(const struct admin_field *fields, size_t count)
{
	const char *headings[ADMIN_COLUMNS_MAX];
	char columns[ADMIN_COLUMNS_MAX + 1] = "";
	size_t used = 0;

	for (size_t i = 1; i < count && fields[i].kind != ADMIN_FIELD_ROW; i++)
		if (is_shown(&fields[i])) {
			headings[used] = fields[i].label;
			columns[used++] = alignment(&fields[i]);
		}
	struct relayctl_table *table = relayctl_table_create(columns, NULL);
	for (size_t i = 0; i < used; i++)
		relayctl_table_cell(table, "%s", headings[i]);
	return table;
}

static void print_table(const struct admin_field *head, size_t count, FILE *out)
{
	const struct admin_field *fields = head + 1;
	const bool is_record = head->kind == ADMIN_FIELD_RECORD;
	struct relayctl_table *table =
		is_record ? begin_record(fields, count) : begin_list(fields, count);
	char text[RELAYCTL_TEXT_SIZE];

	for (size_t i = 0; i < count; i++) {
		if (!is_shown(&fields[i]))
			continue;
		if (is_record)
			relayctl_table_cell(table, "%s", fields[i].label);
		relayctl_table_cell(table, "%s%s", number_text(&fields[i], text), fields[i].text);
	}
	if (head->label[0] != 0)
		fprintf(out, "%s\n", head->label);
	relayctl_table_print(table, out);
}

void relayctl_answer_print(const struct relayctl_answer *answer, FILE *out)
{
	const char *gap = "";

	for (size_t first = 0, end; first < answer->count; first = end) {
		const struct admin_field *head = &answer->fields[first];
		bool has_values = false;
		end = relayctl_answer_table_end(answer, first);
		for (size_t i = first; i < end; i++)
			has_values |= is_shown(&answer->fields[i]);
		if (!has_values && head->text[0] == 0)
			continue;
		fputs(gap, out);
		gap = "\n";
		if (has_values)
			print_table(head, end - first - 1, out);
		else
			fprintf(out, "%s\n", head->text);
	}
}
