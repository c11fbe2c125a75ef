// SPDX-License-Identifier: BSD-3-Clause
// Remembers the entrance of each own relay that is a site, in the record "entrance-KEY". The record
// is a cache: after any failure, the client uses the relay's own addresses.
#pragma once

#include "endpoint/contact.h"
#include "endpoint/storage.h"

// Parses "ADDRESS:PORT". Accepts no host name, by which a relay could watch the client's resolver.
[[nodiscard]] bool entrance_parse(const char *text, struct endpoint_contact_address *out);
// Returns false if no entrance is known.
bool entrance_read(const struct br_storage *storage, const struct endpoint_contact_relay *relay,
	struct endpoint_contact_address *out);
// Keeps "ADDRESS:PORT" if it is new. Any other text removes the record.
void entrance_note(const struct br_storage *storage, const struct endpoint_contact_relay *relay,
	const char *text);
