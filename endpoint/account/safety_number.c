// SPDX-License-Identifier: BSD-3-Clause
// See safety_number.h.
#include "endpoint/account/safety_number.h"

#include "lib/crypto/derive.h"

#include <stdio.h>

enum { GROUPS = 8, DEVICE_GROUPS = 4, GROUP_BYTES = 4, GROUP_VALUES = 100000 };

static const char *write_groups(const uint8_t *hash, unsigned groups, char *text)
{
	char *end = text;

	for (unsigned i = 0; i < groups; i++) {
		unsigned group = 0;
		for (unsigned k = 0; k < GROUP_BYTES; k++)
			group = group << 8 | hash[i * GROUP_BYTES + k];
		end += sprintf(end, "%s%05u", i == 0 ? "" : " ", group % GROUP_VALUES);
	}
	return text;
}

const char *safety_number_of_device(const struct device_code *code, char text[SAFETY_NUMBER_SIZE])
{
	uint8_t hash[DEVICE_GROUPS * GROUP_BYTES];

	DERIVE(hash, sizeof(hash), "Blindrelay device number 1",
		{code->identity, sizeof(code->identity)}, {code->key, sizeof(code->key)});
	return write_groups(hash, DEVICE_GROUPS, text);
}

const char *safety_number(const struct endpoint_contact *contact, char text[SAFETY_NUMBER_SIZE])
{
	static const char context[] = "Blindrelay safety number 1";
	uint8_t hash[GROUPS * GROUP_BYTES];
	struct blake3 state;

	blake3_begin_derive(&state, context, sizeof(context) - 1);
	blake3_add(&state, contact->peer.namespace_id, ENDPOINT_KEY_SIZE);
	blake3_add(&state, contact->identity_key, ENDPOINT_KEY_SIZE);
	blake3_add(&state, contact->peer.delivery_key, ENDPOINT_KEY_SIZE);
	for (size_t i = 0; i < contact->relay_count; i++) {
		const uint8_t has_key = contact->relays[i].has_key;
		blake3_add(&state, &has_key, 1);
		if (has_key)
			blake3_add(&state, contact->relays[i].key, ENDPOINT_KEY_SIZE);
	}
	blake3_finish(&state, hash, sizeof(hash));
	return write_groups(hash, GROUPS, text);
}
