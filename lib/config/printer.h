// SPDX-License-Identifier: BSD-3-Clause
// Prints the value of a configuration key in the syntax of the configuration file. The output goes
// to the caller's callbacks. Any thread.
//
// IP addresses are formatted by callbacks, too. That keeps address formatting out of the packet
// forwarding daemon, which links this code but must be unable to log an address.
#pragma once

#include "lib/config/schema.h"
#include "lib/net/address_text.h"

enum { CONFIG_PRINTED_SIZE = 512 }; // size of the longest value, with its terminating 0

struct config_printer {
	// Receives a value, or one item of a list, as text. An empty text means that the key has no
	// value. Numbers go to the callback `number` instead, and secrets go to `secret`.
	void (*text)(struct config_printer *out, const char *text);
	void (*number)(struct config_printer *out, unsigned number);
	// Receives the description of a secret value, never the secret itself. `bytes` is the
	// secret's length, or 0 if only its hash is known. `user` is the secret's user name, or
	// NULL.
	void (*secret)(struct config_printer *out, const char *user, size_t bytes);

	// `address` formats an IP address as text, and `endpoint` formats an IP address with a
	// port. Set them to net_address_format and net_endpoint_format.
	const char *(*address)(
		const struct net_address *address, char text[static NET_ADDRESS_TEXT_SIZE]);
	const char *(*endpoint)(
		const struct net_endpoint *endpoint, char text[static NET_ENDPOINT_TEXT_SIZE]);
};

// Prints the value of one configuration key, taken from `config`. `row` says which key. If the
// value is a list, prints each item. Never passes a secret's text to `out`.
void config_print_key(
	const struct config_key *row, const struct config *config, struct config_printer *out);

// Returns true if a secret key has a secret. A tenant that only names a file has none.
bool config_holds_secret(const struct config *config);

// Formats a text as printf does, and passes it to out->text.
void config_print(struct config_printer *out, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

// Formats a network prefix as ADDRESS/LENGTH, and passes it to out->text.
void config_print_prefix(const struct net_prefix *prefix, struct config_printer *out);

// Appends to the string `text`, with a format as for printf. Truncates what does not fit.
void config_append(char text[static CONFIG_PRINTED_SIZE], const char *format, ...)
	__attribute__((format(printf, 2, 3)));
