// SPDX-License-Identifier: BSD-3-Clause
// See boxed.h.
#include "endpoint/messages/boxed.h"

#include <sodium.h>

#include <string.h>

void boxed_text_seal(const struct boxed_text *text, const struct box_relay *own,
	uint8_t out[static THREADED_BOX_SIZE])
{
	struct hidden_text content = {
		.wants_receipt = own != NULL, .text = text->text, .size = sizeof(text->text)};
	struct threaded plain;

	if (own != NULL)
		content.relay = *own;
	memcpy(content.id, text->id, sizeof(content.id));
	memcpy(plain.id, text->id, sizeof(plain.id));
	plain.size = hidden_text_build(plain.content, &content);
	threaded_seal_box(text->key, &plain, out);
	sodium_memzero(&plain, sizeof(plain));
}

bool boxed_text_is_confirmed(const struct boxed_text *text, const uint8_t *message, size_t size)
{
	struct threaded plain;

	return threaded_open(text->key, message, size, &plain) &&
	       hidden_receipt_is(plain.content, plain.size, text->id);
}
