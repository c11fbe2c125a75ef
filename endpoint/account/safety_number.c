// SPDX-License-Identifier: BSD-3-Clause
// See safety_number.h.
#include "endpoint/account/safety_number.h"

#include "lib/crypto/blake3.h"

#include <stdio.h>

enum { GROUPS = 8, GROUP_BYTES = 4, GROUP_VALUES = 100000 };

const char *safety_number(const struct endpoint_contact *contact, char text[SAFETY_NUMBER_SIZE])
{
	static const char context[] = "Blindrelay safety number 1";
	uint8_t hash[GROUPS * GROUP_BYTES];
	struct blake3 state;
	char *end = text;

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
	for (unsigned i = 0; i < GROUPS; i++) {
		unsigned group = 0;
		for (unsigned k = 0; k < GROUP_BYTES; k++)
			group = group << 8 | hash[i * GROUP_BYTES + k];
		end += sprintf(end, "%s%05u", i == 0 ? "" : " ", group % GROUP_VALUES);
	}
	return text;
}
