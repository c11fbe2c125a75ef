// SPDX-License-Identifier: BSD-3-Clause
// See entrance.h.
#include "endpoint/client/relay/entrance.h"

#include "endpoint/account/record.h"

#include <stdio.h>
#include <string.h>

enum { NAME_SIZE = 32, TEXT_MAX = 64 };

static const char *name_of(const struct endpoint_contact_relay *relay, char out[static NAME_SIZE])
{
	snprintf(out, NAME_SIZE, "entrance-%02x%02x%02x%02x", relay->key[0], relay->key[1],
		relay->key[2], relay->key[3]);
	return out;
}

bool entrance_parse(const char *text, struct endpoint_contact_address *out)
{
	return endpoint_contact_address_parse(text, out) == 0 && out->name[0] == 0;
}

static void load(const struct br_storage *storage, const struct endpoint_contact_relay *relay,
	char out[static TEXT_MAX])
{
	char name[NAME_SIZE], error[RECORD_ERROR_SIZE], *data;
	size_t size;

	out[0] = 0;
	if (!relay->has_key ||
		record_read(storage, name_of(relay, name), TEXT_MAX, &data, &size, error) != 0)
		return;
	snprintf(out, TEXT_MAX, "%s", data);
	record_free(data, size);
}

bool entrance_read(const struct br_storage *storage, const struct endpoint_contact_relay *relay,
	struct endpoint_contact_address *out)
{
	char text[TEXT_MAX];

	load(storage, relay, text);
	return entrance_parse(text, out);
}

void entrance_note(const struct br_storage *storage, const struct endpoint_contact_relay *relay,
	const char *text)
{
	char known[TEXT_MAX], name[NAME_SIZE], error[RECORD_ERROR_SIZE];
	struct endpoint_contact_address address;

	if (!relay->has_key || !entrance_parse(text, &address))
		text = "";
	load(storage, relay, known);
	if (strcmp(known, text) != 0)
		(void)record_write(storage, name_of(relay, name), text[0] != 0 ? text : NULL,
			strlen(text), error);
}
