// SPDX-License-Identifier: BSD-3-Clause
// Prints the value of a key as a file would have it. The caller brings the functions that turn
// addresses into text, because the dataplane links the table of keys and must not link those.
// Any thread.
#pragma once

#include "lib/config/schema.h"
#include "lib/net/address_text.h"

enum { CONFIG_PRINTED_SIZE = 512 }; // the longest value, with its final 0

struct config_printer {
	// One of these three gets each value or item. An empty text means that the key has none.
	void (*text)(struct config_printer *out, const char *text);
	void (*number)(struct config_printer *out, unsigned number);
	// Gets the length of a secret, or 0 if only its hash is known. user: NULL if it has none.
	void (*secret)(struct config_printer *out, const char *user, size_t bytes);

	// net_address_format and net_endpoint_format.
	const char *(*address)(
		const struct net_address *address, char text[static NET_ADDRESS_TEXT_SIZE]);
	const char *(*endpoint)(
		const struct net_endpoint *endpoint, char text[static NET_ENDPOINT_TEXT_SIZE]);
};

// Prints the value of a key, or each item of a repeatable one. It never hands out a secret.
void config_print_key(
	const struct config_key *row, const struct config *config, struct config_printer *out);

// Prints one formatted text. For the print functions of rows.
void config_print(struct config_printer *out, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

// Prints a prefix with its length. For the print functions of rows.
void config_print_prefix(const struct net_prefix *prefix, struct config_printer *out);

// Appends to a text, as far as there is room. For the print functions of rows.
void config_append(char text[static CONFIG_PRINTED_SIZE], const char *format, ...)
	__attribute__((format(printf, 2, 3)));
