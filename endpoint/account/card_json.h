// SPDX-License-Identifier: BSD-3-Clause
// Converts contact cards (a user's public keys and relays) to JSON objects. Each function returns a
// new Jansson reference, which the caller releases.
#pragma once

#include "endpoint/account/contacts.h"

struct json_t;

// Returns a JSON object that describes a card. `text` is the card as text. The object has the
// fields "contact" (the card's text), "identity_key", "fingerprint", "delivery_key", "relays" and
// "safety_number".
struct json_t *card_json(const struct endpoint_contact *contact, const char *text);
// Returns the object of card_json for a stored contact, with the added fields "name", "blocked" and
// "hybrid" (the contact has used the post-quantum handshake).
struct json_t *card_json_entry(const struct contacts_entry *entry);
