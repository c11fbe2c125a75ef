// SPDX-License-Identifier: BSD-3-Clause
// Prints the value of a configuration key in the syntax of the configuration file. The caller
// supplies the functions that format addresses. This keeps those functions out of the dataplane,
// which links the table of configuration keys but must not link them. Any thread.
#pragma once

#include "lib/config/schema.h"
#include "lib/net/address_text.h"

enum { CONFIG_PRINTED_SIZE = 512 }; // size of the longest value, with its terminating 0

struct config_printer {
	// Each value or list item goes to one of the callbacks `text`, `number` and `secret`. An
	// empty text means that the key has no value.
	void (*text)(struct config_printer *out, const char *text);
	void (*number)(struct config_printer *out, unsigned number);
	// Called in place of `text` for a secret. `bytes` is the secret's length, or 0 if only its
	// hash is known. `user` is the secret's user name, or NULL.
	void (*secret)(struct config_printer *out, const char *user, size_t bytes);

	// The caller sets these two members to net_address_format and net_endpoint_format.
	const char *(*address)(
		const struct net_address *address, char text[static NET_ADDRESS_TEXT_SIZE]);
	const char *(*endpoint)(
		const struct net_endpoint *endpoint, char text[static NET_ENDPOINT_TEXT_SIZE]);
};

// Prints the value that `config` has for the key `row`, an entry of the table of keys. For a
// repeatable key, it prints each item. It never passes a secret's text to `out`.
void config_print_key(
	const struct config_key *row, const struct config *config, struct config_printer *out);

// Prints a text, formatted as by printf. It is a helper for the `print` functions in the table of
// keys.
void config_print(struct config_printer *out, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

// Prints a network prefix with its length. It is a helper for the `print` functions in the table of
// keys.
void config_print_prefix(const struct net_prefix *prefix, struct config_printer *out);

// Appends formatted text to `text`, as far as it fits. It is a helper for the `print` functions in
// the table of keys.
void config_append(char text[static CONFIG_PRINTED_SIZE], const char *format, ...)
	__attribute__((format(printf, 2, 3)));
