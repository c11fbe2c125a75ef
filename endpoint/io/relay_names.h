// SPDX-License-Identifier: BSD-3-Clause
// Names by which relays were looked up, for proxies, many of which let only names through. Where
// nothing but a proxy leads out, hosts often cannot look names up: then an address stands in for
// the name, to which UDP never leaves the host. Any thread.
#pragma once

#include "endpoint/contact.h"

// Notes what was found. The first name of an address stays.
void relay_names_note(const struct endpoint_transport *address, const char *name);
// The name behind an address; NULL: none is known. text has room for it.
const char *relay_names_find(
	const struct endpoint_transport *address, char text[static ENDPOINT_CONTACT_NAME_MAX + 1]);

// An address that stands in for a name which cannot be looked up, if there is a proxy for it.
bool relay_names_stand_in(
	const struct endpoint_contact_address *named, struct endpoint_transport *out);
// The name and port behind such an address. False: it is a usual one.
bool relay_names_behind(
	const struct endpoint_transport *address, struct endpoint_contact_address *out);

// Writes an address, or the name that it stands in for. Returns text.
const char *relay_names_format(const struct endpoint_transport *transport, char *text, size_t size);
