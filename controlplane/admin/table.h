// SPDX-License-Identifier: BSD-3-Clause
// Functions by which a service (control plane module) describes its answer to a relayctl command.
// relayctl can then print the answer without knowing the service.
//
// An answer is one or more tables, and a table is a sequence of fields. Each value has a key for
// the JSON output and a label for the text output. If the key is NULL, the value appears only in
// the text. If the label is NULL, it appears only in JSON. A dot in a key nests objects:
// "small.live" is {"small": {"live": ...}}.
//
//	admin_table_list(table, NULL, NULL, "no guests");
//	admin_table_row(table, NULL);
//	admin_table_text(table, "name", "NAME", "%s", name);
//	admin_table_bytes(table, "sent_bytes", "SENT", sent);
//
// becomes [{"name": "ada", "sent_bytes": 1200}] for scripts, and for people
//
//	NAME    SENT
//	ada   1.2 kB
//
// Keep the keys stable, because scripts read them. No field may identify a client. These functions
// are not thread-safe.
#pragma once

#include "controlplane/admin/messages.h"

#include <stdarg.h>
#include <stdio.h>

// One element of an answer: the start of a table, the start of a row, or a value. The strings are
// valid only during the call that receives the struct. A NULL string is the same as "". See enum
// admin_field_kind for the members that each kind uses.
struct admin_field {
	enum admin_field_kind kind;
	const char *key, *label, *text;
	uint64_t number;
};

// Receives the answer to one relayctl command. Each admin_table_* function passes its field to the
// callback `put`. A service gets this struct from admin_reply_table.
struct admin_table {
	void (*put)(struct admin_table *table, const struct admin_field *field);
};

static inline void admin_table_put(struct admin_table *table, enum admin_field_kind kind,
	const char *key, const char *label, const char *text, uint64_t number)
{
	const struct admin_field field = {kind, key, label, text, number};
	table->put(table, &field);
}

// ---- tables ----
// The next three functions begin a table. `key` names it in JSON; with NULL, the table is the whole
// JSON answer. `title` is the line above the table in the text output. If the table gets no value
// with a label, the text output shows only the string `empty`. Each string may be NULL.

// Begins a table that shows one value on each line. In JSON it is an object named `key`. The text
// output has the heading `title`, or shows only the string `empty` if there are no values.
static inline void admin_table_record(
	struct admin_table *table, const char *key, const char *title, const char *empty)
{
	admin_table_put(table, ADMIN_FIELD_RECORD, key, title, empty, 0);
}

// Begins a table of rows and columns. In JSON it is an array named `key`, with one object for each
// row. The text output has the heading `title`, or shows only the string `empty` if there are no
// values. Each value's label becomes a column heading.
static inline void admin_table_list(
	struct admin_table *table, const char *key, const char *title, const char *empty)
{
	admin_table_put(table, ADMIN_FIELD_LIST, key, title, empty, 0);
}

// Begins a table of named rows. In JSON it is an object with one member for each row, such as
// {"ada": {...}, "bob": {...}}. The text output is the same as for admin_table_list.
static inline void admin_table_map(
	struct admin_table *table, const char *key, const char *title, const char *empty)
{
	admin_table_put(table, ADMIN_FIELD_MAP, key, title, empty, 0);
}

// Begins a row. If admin_table_map began the table, `key` is the row's name in JSON. Otherwise pass
// NULL. All rows of a table must have the same columns in the same order. The text output has at
// most ADMIN_COLUMNS_MAX columns.
static inline void admin_table_row(struct admin_table *table, const char *key)
{
	admin_table_put(table, ADMIN_FIELD_ROW, key, NULL, NULL, 0);
}

// ---- values ----

// Adds a text value, formatted as by printf. Cuts it to fit ADMIN_FIELD_TEXT_SIZE.
__attribute__((format(printf, 4, 5))) static inline void admin_table_text(
	struct admin_table *table, const char *key, const char *label, const char *format, ...)
{
	char text[ADMIN_FIELD_TEXT_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	admin_table_put(table, ADMIN_FIELD_TEXT, key, label, text, 0);
}

// Adds a text that is aligned like a number, such as "2.5 ms" or "-". JSON leaves it out.
static inline void admin_table_figure(
	struct admin_table *table, const char *label, const char *text)
{
	admin_table_put(table, ADMIN_FIELD_FIGURE, NULL, label, text, 0);
}

// Adds a boolean, which the text output shows as "yes" or "no".
static inline void admin_table_flag(
	struct admin_table *table, const char *key, const char *label, bool value)
{
	admin_table_put(table, ADMIN_FIELD_FLAG, key, label, NULL, value);
}

// Adds a count, which the text output shows like "1,234".
static inline void admin_table_count(
	struct admin_table *table, const char *key, const char *label, uint64_t count)
{
	admin_table_put(table, ADMIN_FIELD_COUNT, key, label, NULL, count);
}

// Adds a number of bytes, which the text output shows like "1.2 kB".
static inline void admin_table_bytes(
	struct admin_table *table, const char *key, const char *label, uint64_t bytes)
{
	admin_table_put(table, ADMIN_FIELD_BYTES, key, label, NULL, bytes);
}

// Adds a duration in milliseconds, which the text output shows like "1 d 2 h".
static inline void admin_table_duration(
	struct admin_table *table, const char *key, const char *label, uint64_t ms)
{
	admin_table_put(table, ADMIN_FIELD_DURATION, key, label, NULL, ms);
}
