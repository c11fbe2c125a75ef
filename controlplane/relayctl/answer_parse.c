// SPDX-License-Identifier: BSD-3-Clause
// Decodes the fields of an answer, as struct admin_table_part describes them.
#include "controlplane/relayctl/answer.h"

#include <errno.h>
#include <string.h>

struct cursor {
	const uint8_t *position, *end;
};

static bool parse_number(struct cursor *cursor, uint64_t *out)
{
	*out = 0;
	for (unsigned shift = 0; cursor->position < cursor->end; shift += 7) {
		const uint8_t byte = *cursor->position++;
		if (shift == 63 && byte > 1)
			return false;
		*out |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			return true;
	}
	return false;
}

static bool parse_string(struct cursor *cursor, const char **out)
{
	const size_t left = (size_t)(cursor->end - cursor->position);
	const uint8_t *zero = memchr(
		cursor->position, 0, left < ADMIN_FIELD_TEXT_SIZE ? left : ADMIN_FIELD_TEXT_SIZE);

	if (zero == NULL)
		return false;
	*out = (const char *)cursor->position;
	cursor->position = zero + 1;
	return true;
}

static bool parse_field(struct cursor *cursor, struct admin_field *out)
{
	const uint8_t first = *cursor->position++;
	const unsigned kind = first & ~(unsigned)ADMIN_FIELD_NAMED;

	if (kind < ADMIN_FIELD_RECORD || kind > ADMIN_FIELD_BYTES_LEFT)
		return false;
	*out = (struct admin_field){.kind = (enum admin_field_kind)kind};
	if (kind >= ADMIN_FIELD_FLAG && !parse_number(cursor, &out->number))
		return false;
	if (!parse_string(cursor, &out->text))
		return false;
	return !(first & ADMIN_FIELD_NAMED) ||
	       (parse_string(cursor, &out->key) && parse_string(cursor, &out->label));
}

int relayctl_answer_parse(const uint8_t *bytes, size_t size, struct admin_table *out)
{
	if (size == 0)
		return 0;
	struct cursor cursor = {bytes, bytes + size};
	struct admin_field field;

	while (cursor.position < cursor.end && *cursor.position != 0) {
		if (!parse_field(&cursor, &field))
			return -EBADMSG;
		out->put(out, &field);
	}
	while (cursor.position < cursor.end)
		if (*cursor.position++ != 0)
			return -EBADMSG;
	return 0;
}
