// SPDX-License-Identifier: BSD-3-Clause
// See table_writer.h. relayctl/answer_parse.c reads what is written here.
#include "controlplane/admin/table_writer.h"

#include <string.h>

void admin_table_writer_flush(struct admin_table_writer *writer)
{
	if (writer->used > 0)
		writer->send(writer->context, &writer->part);
	memset(&writer->part, 0, sizeof(writer->part));
	writer->used = 0;
}

static void put_byte(struct admin_table_writer *writer, uint8_t byte)
{
	writer->part.bytes[writer->used++] = byte;
	if (writer->used == sizeof(writer->part.bytes))
		admin_table_writer_flush(writer);
}

static void put_number(struct admin_table_writer *writer, uint64_t number)
{
	for (; number >= 0x80; number >>= 7)
		put_byte(writer, (uint8_t)(number | 0x80));
	put_byte(writer, (uint8_t)number);
}

static void put_string(struct admin_table_writer *writer, const char *text)
{
	for (size_t i = 0; text && text[i] && i < ADMIN_FIELD_TEXT_SIZE - 1; i++)
		put_byte(writer, (uint8_t)text[i]);
	put_byte(writer, 0);
}

static void put_field(struct admin_table *table, const struct admin_field *field)
{
	struct admin_table_writer *writer = (struct admin_table_writer *)table;

	if (field->kind < ADMIN_FIELD_ROW)
		writer->rows = 0;
	else if (field->kind == ADMIN_FIELD_ROW)
		writer->rows++;
	// Only the first row names its values, so that thousands of rows fit into ADMIN_QUEUE_MAX.
	const bool is_named = (field->key || field->label) &&
			      (field->kind <= ADMIN_FIELD_ROW || writer->rows <= 1);

	put_byte(writer, (uint8_t)(field->kind | (is_named ? ADMIN_FIELD_NAMED : 0)));
	if (field->kind >= ADMIN_FIELD_FLAG)
		put_number(writer, field->number);
	put_string(writer, field->text);
	if (is_named) {
		put_string(writer, field->key);
		put_string(writer, field->label);
	}
}

void admin_table_writer_begin(struct admin_table_writer *writer,
	void (*send)(void *context, const struct admin_table_part *part), void *context)
{
	*writer = (struct admin_table_writer){
		.table = {.put = put_field}, .send = send, .context = context};
}
