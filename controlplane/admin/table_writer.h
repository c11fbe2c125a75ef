// SPDX-License-Identifier: BSD-3-Clause
// Encodes the fields of an answer into parts, as struct admin_table_part describes them. No I/O and
// no heap. One thread.
#pragma once

#include "controlplane/admin/table.h"

struct admin_table_writer {
	struct admin_table table; // takes the fields
	void (*send)(void *context, const struct admin_table_part *part);
	void *context;
	size_t rows; // of the table that is being written
	size_t used; // bytes of part
	struct admin_table_part part;
};

// Prepares a writer that calls send for each full part.
void admin_table_writer_begin(struct admin_table_writer *writer,
	void (*send)(void *context, const struct admin_table_part *part), void *context);

// Sends the last part, if it holds anything.
void admin_table_writer_flush(struct admin_table_writer *writer);
