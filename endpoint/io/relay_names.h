// SPDX-License-Identifier: BSD-3-Clause
// Remembers the host names of relays, because many proxies accept only names. A host behind a proxy
// often has no DNS. The client then uses a made-up IP address, a placeholder, in place of the name.
// UDP datagrams to a placeholder never leave the host. Any thread may call the functions.
#pragma once

#include "endpoint/contact.h"

// Records that the host name `name` has resolved to `address`. If the address already has a name,
// it keeps that name.
void relay_names_note(const struct endpoint_transport *address, const char *name);
// Copies the name of an address into text, and returns it. Returns NULL if none is known.
const char *relay_names_find(
	const struct endpoint_transport *address, char text[static ENDPOINT_CONTACT_NAME_MAX + 1]);

// Makes a placeholder address for a name that cannot be resolved. Returns false if no proxy is
// configured for that name, or if the table of names is full.
bool relay_names_make_placeholder(
	const struct endpoint_contact_address *named, struct endpoint_transport *out);
// Finds the name and port of a placeholder address. Returns false for any other address.
bool relay_names_find_placeholder(
	const struct endpoint_transport *address, struct endpoint_contact_address *out);

// Formats an address as text, and returns text. For a placeholder address, writes the host name
// that it stands for.
const char *relay_names_format(const struct endpoint_transport *transport, char *text, size_t size);
