// SPDX-License-Identifier: BSD-3-Clause
// Converts contact cards (a user's public keys and relays) to JSON objects. Each function returns a
// new Jansson reference, which the caller releases.
#pragma once

#include "endpoint/account/contacts.h"

struct json_t;

// Returns a JSON object that describes the card `contact`. `text` is the same card in text form.
// The object's fields are:
//
//    contact                      `text`; absent if `text` is NULL
//    identity_key, delivery_key   the user's public keys
//    fingerprint                  the fingerprint of the identity key
//    relays                       the addresses and public key of each relay
//    safety_number                a hash of all keys, which people compare to verify the card
//    lan_only                     true if the card names no relay; absent otherwise
struct json_t *card_json(const struct endpoint_contact *contact, const char *text);
// Returns a JSON object that describes a stored contact. It has the fields of card_json, and these:
//
//    name      the contact's name
//    blocked   true if the user has blocked the contact
//    privacy   the setting that limits who may see the user's IP address
//    hybrid    true if the contact has used the post-quantum handshake
//    covered   true if calls to the contact have cover traffic (dummy packets)
struct json_t *card_json_entry(const struct contacts_entry *entry);
