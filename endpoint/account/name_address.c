// SPDX-License-Identifier: BSD-3-Clause
// See name_address.h.
#include "endpoint/account/name_address.h"

#include "endpoint/account/identity.h"
#include "lib/text/decode.h"

#include <sodium.h>

#include <stdio.h>
#include <string.h>

#define BLANKS  " \t\r\n"
#define LETTERS "abcdefghijklmnopqrstuvwxyz0123456789_-"

static const char *skip_blanks(const char *text)
{
	text = text_decode(text, strlen(text), TEXT_UTF8).at;
	return text + strspn(text, BLANKS);
}

bool name_address_has_at_prefix(const char *text)
{
	return *skip_blanks(text) == '@';
}

// Ends the text at a character, and returns what follows it, or NULL.
static char *cut(char *text, char at)
{
	char *rest = strchr(text, at);

	if (rest != NULL)
		*rest++ = 0;
	return rest;
}

static const char *parse_relay(char *text, struct endpoint_contact_relay *out)
{
	const char *key = cut(text, '#');

	out->address_count = 1;
	out->has_key = key != NULL;
	if (endpoint_contact_address_parse(text, &out->addresses[0]) != 0)
		return "the name's relay is not valid: write @NAME@HOST or @NAME@HOST:PORT";
	if (key != NULL && !identity_key_parse(key, out->key))
		return "the relay's key after # is incomplete: copy the address again";
	return NULL;
}

const char *name_address_parse(const char *text, struct name_address *out)
{
	char name[NAME_ADDRESS_SIZE] = "";

	memset(out, 0, sizeof(*out));
	text = skip_blanks(text);
	text += *text == '@';
	size_t length = strlen(text);
	while (length > 0 && strchr(BLANKS, text[length - 1]) != NULL)
		length--;
	if (length >= sizeof(name))
		return "the text is too long for a name: write @NAME or @NAME@HOST";
	memcpy(name, text, length);
	char *relay = cut(name, '@');
	for (length = 0; name[length] != 0; length++)
		if (name[length] >= 'A' && name[length] <= 'Z')
			name[length] += 'a' - 'A';
	if (length < NAME_LEAST || length > NAME_MOST || strspn(name, LETTERS) != length)
		return "the name is not valid: use 3 to 30 characters of a-z, 0-9, _ and -";
	memcpy(out->name, name, length);
	return relay != NULL ? parse_relay(relay, &out->relay) : NULL;
}

char *name_address_format(const struct name_address *address, char text[NAME_ADDRESS_SIZE])
{
	const struct endpoint_contact_relay *relay = &address->relay;
	char host[ENDPOINT_CONTACT_NAME_MAX + 9] = "", key[46] = "";

	if (relay->address_count > 0) {
		host[0] = '@';
		endpoint_contact_address_format(&relay->addresses[0], host + 1, sizeof(host) - 1);
		char *port = strrchr(host, ':');
		if (port != NULL && relay->addresses[0].transport.port == ENDPOINT_CONTACT_PORT)
			*port = 0;
	}
	if (relay->has_key) {
		key[0] = '#';
		sodium_bin2base64(key + 1, sizeof(key) - 1, relay->key, sizeof(relay->key),
			sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	}
	snprintf(text, NAME_ADDRESS_SIZE, "@%s%s%s", address->name, host, key);
	return text;
}
