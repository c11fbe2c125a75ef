// SPDX-License-Identifier: BSD-3-Clause
// See pin.h.
#include "endpoint/client/base/pin.h"

#include "endpoint/contact/contact_address.h"
#include "lib/crypto/blake3.h"

#include <sodium.h>

#include <stdio.h>
#include <string.h>

enum { NAME_SIZE = 16, TEXT_MAX = 64 };

static const char *name_of(
	const struct endpoint_contact_address *address, char out[static NAME_SIZE])
{
	char text[ENDPOINT_CONTACT_NAME_MAX + 8];
	uint8_t hash[BLAKE3_HASH_LENGTH];

	endpoint_contact_address_format(address, text, sizeof(text));
	blake3_hash(text, strlen(text), hash);
	snprintf(out, NAME_SIZE, "pin-%02x%02x%02x%02x", hash[0], hash[1], hash[2], hash[3]);
	return out;
}

struct endpoint_contact_relay pin_apply(
	const struct br_storage *storage, const struct endpoint_contact_relay *own)
{
	struct endpoint_contact_relay pinned = *own;
	char name[NAME_SIZE], error[RECORD_ERROR_SIZE], *text;
	size_t size;

	for (size_t i = 0; !pinned.has_key && i < own->address_count; i++) {
		name_of(&own->addresses[i], name);
		if (record_read(storage, name, TEXT_MAX, &text, &size, error) != 0)
			continue;
		pinned.has_key = identity_key_parse(text, pinned.key);
		record_free(text, size);
	}
	return pinned.has_key ? pinned : *own;
}

// A failure ends no operation, and the next contact tries again.
void pin_learn(struct operation *op, const struct endpoint_contact_relay *own, const uint8_t *key)
{
	char name[NAME_SIZE], error[RECORD_ERROR_SIZE], text[TEXT_MAX];

	if (pin_apply(op->storage, own).has_key)
		return;
	sodium_bin2base64(
		text, sizeof(text), key, ENDPOINT_KEY_SIZE, sodium_base64_VARIANT_ORIGINAL);
	const int result =
		record_write(op->storage, name_of(own->addresses, name), text, strlen(text), error);
	if (result != 0)
		operation_emit_reason(op, BR_NOTICE, NULL, reason_of_storage(result, error));
}

int pin_forget(struct operation *op, const struct endpoint_contact_relay *own)
{
	char name[NAME_SIZE], error[RECORD_ERROR_SIZE];
	int result = 0;

	for (size_t i = 0; result == 0 && i < own->address_count; i++)
		if (!record_is_missing(op->storage, name_of(&own->addresses[i], name)))
			result = record_write(op->storage, name, NULL, 0, error);
	return operation_check_storage(op, result, error);
}

const struct endpoint_contact_relay *pin_find_own(
	const struct operation *op, const struct endpoint_contact_relay *relay)
{
	for (size_t i = 0; i < op->self.relay_count; i++) {
		const struct endpoint_contact_relay *own = &op->self.relays[i];
		size_t shared = 0;
		while (shared < relay->address_count &&
			contact_relay_has_address(own, &relay->addresses[shared]))
			shared++;
		if (shared > 0 && shared == relay->address_count)
			return own;
	}
	return NULL;
}
