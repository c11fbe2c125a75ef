// SPDX-License-Identifier: BSD-3-Clause
// The tables of any service (admin/table.h), as text for people or as JSON. The fields are treated
// as a stranger's: their order is checked, and all text is made harmless to the terminal. Without
// memory, the program ends. One thread.
#pragma once

#include "controlplane/admin/table.h"

#include <jansson.h>

enum { RELAYCTL_FIELDS_MAX = 1 << 20 };

struct relayctl_answer {
	struct admin_table table;   // takes the fields, and copies them
	struct admin_field *fields; // no string is NULL; all are UTF-8 without control characters
	size_t count, room;
	bool is_too_long; // more than RELAYCTL_FIELDS_MAX fields came
};

// ---- answer.c ----

// Prepares an empty answer.
void relayctl_answer_begin(struct relayctl_answer *answer);
void relayctl_answer_free(struct relayctl_answer *answer);
// Checks that the fields make tables, and gives every row the keys and labels of the first one.
// Returns 0 or -EBADMSG. Only an answer that has passed may be printed.
int relayctl_answer_end(struct relayctl_answer *answer);
// Returns the index behind the table that begins at `first`.
size_t relayctl_answer_table_end(const struct relayctl_answer *answer, size_t first);

// ---- answer_parse.c ----

// Decodes the joined parts of an answer, whatever they hold, and puts each field into `out`.
// Returns 0 or -EBADMSG.
[[nodiscard]] int relayctl_answer_parse(const uint8_t *bytes, size_t size, struct admin_table *out);

// ---- answer_text.c, answer_json.c ----

// Prints the values that have a label, with an empty line between two tables.
void relayctl_answer_print(const struct relayctl_answer *answer, FILE *out);
// Returns the values that have a key, as a new reference.
json_t *relayctl_answer_json(const struct relayctl_answer *answer);
