// SPDX-License-Identifier: BSD-3-Clause
// See card_json.h.
#include "endpoint/account/card_json.h"

#include "endpoint/account/lan_card.h"
#include "endpoint/account/safety_number.h"

#include <jansson.h>
#include <sodium.h>

enum { ADDRESS_TEXT_SIZE = ENDPOINT_CONTACT_NAME_MAX + 8 };

static json_t *relay_json(const struct endpoint_contact_relay *relay)
{
	char text[ADDRESS_TEXT_SIZE], key[MARK_VALUE_SIZE];
	json_t *addresses = json_array();

	for (size_t i = 0; i < relay->address_count; i++)
		json_array_append_new(
			addresses, json_string(endpoint_contact_address_format(
					   &relay->addresses[i], text, sizeof(text))));
	json_t *object = json_pack("{s:o}", "addresses", addresses);
	if (relay->has_key)
		json_object_set_new(object, "key", json_string(marks_key(relay->key, key)));
	return object;
}

struct json_t *card_json(const struct endpoint_contact *contact, const char *text)
{
	char identity_key[MARK_VALUE_SIZE], delivery_key[MARK_VALUE_SIZE];
	char fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE], number[SAFETY_NUMBER_SIZE];
	json_t *relays = json_array();

	for (size_t i = 0; i < contact->relay_count; i++)
		json_array_append_new(relays, relay_json(&contact->relays[i]));
	return json_pack("{s:s*,s:s,s:s,s:s,s:o,s:s,s:o*}", "contact", text, "identity_key",
		marks_key(contact->identity_key, identity_key), "fingerprint",
		endpoint_contact_fingerprint(contact->identity_key, fingerprint), "delivery_key",
		marks_key(contact->peer.delivery_key, delivery_key), "relays", relays,
		"safety_number", safety_number(contact, number), "lan_only",
		lan_card_has_no_relay(contact) ? json_true() : NULL);
}

struct json_t *card_json_entry(const struct contacts_entry *entry)
{
	const struct endpoint_contact contact = contacts_entry_card(entry);
	char card[ENDPOINT_CONTACT_TEXT_SIZE];

	endpoint_contact_format(&contact, card);
	json_t *object = card_json(&contact, card);
	json_object_set_new(object, "name", json_string(entry->name));
	json_object_set_new(object, "blocked", json_boolean(entry->blocked));
	json_object_set_new(object, "hybrid", json_boolean(entry->hybrid));
	json_object_set_new(object, "privacy", json_string(privacy_name(privacy_of(entry))));
	json_object_set_new(object, "covered", json_boolean(entry->covered));
	return object;
}
