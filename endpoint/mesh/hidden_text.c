// SPDX-License-Identifier: BSD-3-Clause
// See hidden_text.h.
#include "endpoint/mesh/hidden_text.h"

#include <sodium.h>

#include <string.h>

enum { VERSION_1 = 1, TEXT = 'h', RECEIPT = 'r', ID = 2, RELAY = 10, DAY = 26, KEY = 27 };
static_assert(KEY + HPKE_KEY_SIZE == HIDDEN_TEXT_HEADER, "as above");

size_t hidden_text_build(uint8_t *out, const struct hidden_text *text)
{
	memset(out, 0, HIDDEN_TEXT_HEADER);
	out[0] = VERSION_1;
	out[1] = TEXT;
	memcpy(out + ID, text->id, sizeof(text->id));
	if (text->wants_receipt) {
		memcpy(out + RELAY, text->relay.id, sizeof(text->relay.id));
		out[DAY] = text->relay.day;
		memcpy(out + KEY, text->relay.key, sizeof(text->relay.key));
	}
	memcpy(out + HIDDEN_TEXT_HEADER, text->text, text->size);
	return HIDDEN_TEXT_HEADER + text->size;
}

bool hidden_text_parse(const uint8_t *data, size_t size, struct hidden_text *out)
{
	if (size < HIDDEN_TEXT_HEADER || size > HIDDEN_TEXT_HEADER + HIDDEN_TEXT_MAX ||
		data[0] != VERSION_1 || data[1] != TEXT)
		return false;
	while (size > HIDDEN_TEXT_HEADER && data[size - 1] == 0)
		size--;
	*out = (struct hidden_text){.wants_receipt = !sodium_is_zero(data + RELAY, DAY - RELAY),
		.relay.day = data[DAY],
		.text = (const char *)data + HIDDEN_TEXT_HEADER,
		.size = size - HIDDEN_TEXT_HEADER};
	memcpy(out->id, data + ID, sizeof(out->id));
	memcpy(out->relay.id, data + RELAY, sizeof(out->relay.id));
	memcpy(out->relay.key, data + KEY, sizeof(out->relay.key));
	return true;
}

void hidden_receipt_build(
	uint8_t out[static HIDDEN_RECEIPT_SIZE], const uint8_t id[static HIDDEN_TEXT_ID])
{
	out[0] = VERSION_1;
	out[1] = RECEIPT;
	memcpy(out + ID, id, HIDDEN_TEXT_ID);
}

bool hidden_receipt_is(const uint8_t *data, size_t size, const uint8_t id[static HIDDEN_TEXT_ID])
{
	return size >= HIDDEN_RECEIPT_SIZE && data[0] == VERSION_1 && data[1] == RECEIPT &&
	       memcmp(data + ID, id, HIDDEN_TEXT_ID) == 0;
}
