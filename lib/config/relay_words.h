// SPDX-License-Identifier: BSD-3-Clause
// What lines that name a relay have in common: words, its key, its addresses. Private to
// lib/config.
#pragma once

#include "lib/config/parser.h"
#include "lib/config/printer.h"

enum { CONFIG_RELAY_WORD_SIZE = 128 };

// The next word of *text, which moves behind it; the beginning of one that is too long, which then
// is none of what is looked for. False: there is no more.
bool config_relay_word(const char **text, char word[static CONFIG_RELAY_WORD_SIZE]);

// False, with the error noted: it is no relay's key in base64.
bool config_relay_key(
	struct config_parser *parser, const char *word, uint8_t key[static CONFIG_KEY_SIZE]);

// Parses a host's address with an optional port, by default 3478.
bool config_relay_place(const char *word, struct net_endpoint *out);

// All that is left of text. The number of addresses; errors are noted.
unsigned config_relay_addresses(struct config_parser *parser, const char *text,
	struct net_endpoint out[static CONFIG_RELAY_ADDRESSES_MAX]);

// Prints a line that names a relay: the words in `before`, its key, then `count` addresses.
void config_relay_print(struct config_printer *out, const char *before,
	const uint8_t key[static CONFIG_KEY_SIZE], const struct net_endpoint *addresses,
	unsigned count);
