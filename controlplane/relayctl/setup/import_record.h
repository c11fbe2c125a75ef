// SPDX-License-Identifier: BSD-3-Clause
// The record of an import: a checksum of each line that was made of coturn's file. It stands in
// comments at the end of the configuration:
//
//   # imported: [peers] allow 3f0c55d1 9a41be07
//
// The next import tells its own lines from the operator's edits by it. In memory, a record is a
// draft whose values are the checksums. No I/O but the given stream.
#pragma once

#include "lib/config/draft.h"

// Adds the checksum of a text. section and key have to outlive the record.
void import_record_add(
	struct draft *record, const char *section, const char *key, const char *text);
// Adds the checksum of each line that sets a key.
void import_record_add_lines(struct draft *record, const struct draft *lines);
void import_record_copy(struct draft *record, const struct draft *from);
// Tells if the record has the checksum of this line.
bool import_record_has(const struct draft *record, const struct draft_line *line);
// Tells if two records have the same checksums for a key, in any order.
bool import_record_agree(
	const struct draft *one, const struct draft *other, const char *section, const char *key);

// Cuts a record out of the comments of `from`, and adds it to `record`.
void import_record_take(struct draft *record, struct draft *from);
// Writes nothing for an empty record.
void import_record_write(const struct draft *record, FILE *out);
