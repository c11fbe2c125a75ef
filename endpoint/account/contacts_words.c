// SPDX-License-Identifier: BSD-3-Clause
// The contacts book and people: what they mean by CONTACT, and what they have to know when a key
// has changed; see contacts.h.
#include "endpoint/account/private.h"

#include "endpoint/account/contacts_follow.h"
#include "endpoint/contact/contact_address.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

void contacts_explain(const struct contacts_entry *entry,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], struct reason *why)
{
	char known[ENDPOINT_CONTACT_FINGERPRINT_SIZE], shown[ENDPOINT_CONTACT_FINGERPRINT_SIZE];
	const char *name = entry->name;

	*why = REASON(IDENTITY_CHANGED, name,
		endpoint_contact_fingerprint(entry->identity_key, known),
		endpoint_contact_fingerprint(identity_key, shown));
}

int contacts_moved(const struct contacts_entry *entry, struct reason *why)
{
	return reason_fail(why, -EEXIST, REASON(CONTACT_MOVED, entry->name));
}

int contacts_meant(const struct contacts *contacts, const char *word, struct endpoint_contact *out,
	const char **name, struct reason *why)
{
	const struct contacts_entry *entry = contacts_find_name(contacts, word);

	*name = entry != NULL ? entry->name : NULL;
	if (entry != NULL) // checks the keys, because the user may have edited the record
		return contacts_card(entry->card, out, why);
	int result = contacts_card(word, out, why);
	if (result != 0 && word[0] == '@')
		return reason_fail(why, -ENOENT, REASON(NAME_NOT_LOOKED_UP, word));
	if (result != 0 && strcasestr(word, ENDPOINT_CONTACT_SCHEME) == NULL)
		return reason_fail(
			why, -ENOENT, REASON(UNKNOWN_RECIPIENT, word, ENDPOINT_CONTACT_SCHEME));
	if (result != 0)
		return result;
	entry = contacts_find_account(contacts, out->identity_key);
	if (entry != NULL && contacts_is_retired(contacts, out->identity_key))
		*out = contacts_entry_card(entry);
	switch (contacts_check(contacts, out->identity_key, &out->peer, &entry)) {
	case CONTACTS_CHANGED:
		contacts_explain(entry, out->identity_key, why);
		return -EKEYREJECTED;
	case CONTACTS_MOVED:
		contacts_moved(entry, why);
		return -EKEYREJECTED;
	case CONTACTS_KNOWN:
		*name = entry->name;
		break;
	default:
		break;
	}
	return 0;
}

// Returns true if a card has a stored relay under one of its addresses, and with no other key.
static bool has_relay(
	const struct endpoint_contact *card, const struct endpoint_contact_relay *stored)
{
	for (size_t i = 0; i < card->relay_count; i++) {
		const struct endpoint_contact_relay *relay = &card->relays[i];
		if (relay->has_key && memcmp(relay->key, stored->key, sizeof(relay->key)) != 0)
			continue;
		for (size_t j = 0; j < relay->address_count; j++)
			if (contact_relay_has_address(stored, &relay->addresses[j]))
				return true;
	}
	return false;
}

int contacts_recipient(const struct contacts *contacts, const char *word,
	struct endpoint_contact *out, const char **name, struct reason *why)
{
	const int result = contacts_meant(contacts, word, out, name, why);
	const struct contacts_entry *entry =
		result == 0 ? contacts_find_identity(contacts, out->identity_key) : NULL;

	if (entry == NULL)
		return result;
	const struct endpoint_contact stored = contacts_entry_card(entry);
	for (size_t i = 0; i < stored.relay_count; i++) {
		if (!has_relay(out, &stored.relays[i]) && !contacts_is_former(contacts, out)) {
			contacts_moved(entry, why);
			return -EKEYREJECTED;
		}
	}
	*out = stored;
	return 0;
}

int contacts_card(const char *word, struct endpoint_contact *out, struct reason *why)
{
	int result = endpoint_contact_parse(word, out);
	if (result == -EPROTONOSUPPORT)
		return reason_fail(why, result, REASON(CARD_VERSION));
	if (result != 0)
		return reason_fail(why, -EINVAL, REASON(BAD_CARD));
	return 0;
}
