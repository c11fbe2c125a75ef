// SPDX-License-Identifier: BSD-3-Clause
// See relay_words.h.
#include "lib/config/relay_words.h"

#include "lib/net/address_text.h"
#include "lib/wire/base64.h"

#include <sodium.h>

#include <string.h>

enum { PORT = 3478 };

bool config_relay_word(const char **text, char word[static CONFIG_RELAY_WORD_SIZE])
{
	const char *start = *text + strspn(*text, " \t");
	size_t length = strcspn(start, " \t");
	size_t taken = length < CONFIG_RELAY_WORD_SIZE ? length : CONFIG_RELAY_WORD_SIZE - 1;

	*text = start + length;
	memcpy(word, start, taken);
	word[taken] = 0;
	return length > 0;
}

bool config_relay_key(
	struct config_parser *parser, const char *word, uint8_t key[static CONFIG_KEY_SIZE])
{
	size_t size;

	if (base64_decode(word, strlen(word), sodium_base64_VARIANT_ORIGINAL, key, CONFIG_KEY_SIZE,
		    &size) &&
		size == CONFIG_KEY_SIZE)
		return true;
	config_fail(parser,
		"\"%.64s\" is not a relay's key; expected the key that \"relayctl status\" prints "
		"on that relay",
		word);
	return false;
}

bool config_relay_place(const char *word, struct net_endpoint *out)
{
	if (net_address_parse(word, &out->address) == 0)
		out->port = PORT;
	else if (net_endpoint_parse(word, out) != 0)
		return false;
	return config_address_is_host(&out->address);
}

unsigned config_relay_addresses(struct config_parser *parser, const char *text,
	struct net_endpoint out[static CONFIG_RELAY_ADDRESSES_MAX])
{
	char word[CONFIG_RELAY_WORD_SIZE];
	unsigned count = 0;

	while (config_relay_word(&text, word)) {
		struct net_endpoint place = {0};
		if (!config_relay_place(word, &place)) {
			config_fail(parser,
				"\"%.64s\" is not a relay's address; expected one like 192.0.2.1, "
				"2001:db8::1 or [2001:db8::1]:3478",
				word);
			return count;
		}
		if (count == CONFIG_RELAY_ADDRESSES_MAX) {
			config_fail(parser, "too many addresses; expected at most %d",
				CONFIG_RELAY_ADDRESSES_MAX);
			return count;
		}
		out[count++] = place;
	}
	return count;
}

void config_relay_print(struct config_printer *out, const char *before,
	const uint8_t key[static CONFIG_KEY_SIZE], const struct net_endpoint *addresses,
	unsigned count)
{
	char text[CONFIG_PRINTED_SIZE] = "", word[CONFIG_RELAY_WORD_SIZE];

	sodium_bin2base64(word, sizeof(word), key, CONFIG_KEY_SIZE, sodium_base64_VARIANT_ORIGINAL);
	config_append(text, "%s%s", before, word);
	for (unsigned i = 0; i < count; i++)
		config_append(text, " %s", out->endpoint(&addresses[i], word));
	out->text(out, text);
}
