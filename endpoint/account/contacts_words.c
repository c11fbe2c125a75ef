// SPDX-License-Identifier: BSD-3-Clause
// The contacts book and people: what they mean by CONTACT, and what they have to know when a key
// has changed; see contacts.h.
#include "endpoint/account/private.h"

#include "endpoint/contact/contact_address.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

void contacts_explain(const struct contacts_entry *entry,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], char error[CONTACTS_ERROR_SIZE])
{
	char known[ENDPOINT_CONTACT_FINGERPRINT_SIZE], shown[ENDPOINT_CONTACT_FINGERPRINT_SIZE];
	const char *name = entry->name;

	contacts_fail(error, 0,
		"%s is somebody else now: the identity differs from the one in your contacts.\n"
		"  noted  %s\n"
		"  shown  %s\n"
		"Either %s has a new identity, or somebody is impersonating %s. Ask %s over "
		"another channel\n"
		"for the output of `relaycall id --fingerprint`. Only if it matches the line "
		"\"shown\", run:\n"
		"  relaycall contacts accept %s CARD",
		name, endpoint_contact_fingerprint(entry->identity_key, known),
		endpoint_contact_fingerprint(identity_key, shown), name, name, name, name);
}

int contacts_moved(const struct contacts_entry *entry, char error[CONTACTS_ERROR_SIZE])
{
	return contacts_fail(error, -EEXIST,
		"%s is already a contact: this card has the same identity, but names another place "
		"to reach it. A card alone proves nothing:\n"
		"only if %s gave you this card, run relaycall contacts accept %s CARD",
		entry->name, entry->name, entry->name);
}

int contacts_meant(const struct contacts *contacts, const char *word, struct endpoint_contact *out,
	const char **name, char error[CONTACTS_ERROR_SIZE])
{
	const struct contacts_entry *entry = contacts_find_name(contacts, word);

	*name = entry != NULL ? entry->name : NULL;
	if (entry != NULL) // checks the keys, because the user may have edited the record
		return contacts_card(entry->card, out, error);
	int result = contacts_card(word, out, error);
	if (result != 0 && word[0] == '@')
		return contacts_fail(error, -ENOENT,
			"there is no contact \"%s\": look up the name's owner with relaycall name "
			"find",
			word);
	if (result != 0 && strcasestr(word, ENDPOINT_CONTACT_SCHEME) == NULL)
		return contacts_fail(error, -ENOENT,
			"there is no contact \"%s\": list your contacts with relaycall contacts, "
			"or give a card, which begins with %s",
			word, ENDPOINT_CONTACT_SCHEME);
	if (result != 0)
		return result;
	switch (contacts_check(contacts, out->identity_key, &out->peer, &entry)) {
	case CONTACTS_CHANGED:
		contacts_explain(entry, out->identity_key, error);
		return -EKEYREJECTED;
	case CONTACTS_MOVED:
		contacts_moved(entry, error);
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
	struct endpoint_contact *out, const char **name, char error[CONTACTS_ERROR_SIZE])
{
	const int result = contacts_meant(contacts, word, out, name, error);
	const struct contacts_entry *entry =
		result == 0 ? contacts_find_identity(contacts, out->identity_key) : NULL;

	if (entry == NULL)
		return result;
	const struct endpoint_contact stored = contacts_entry_card(entry);
	for (size_t i = 0; i < stored.relay_count; i++) {
		if (!has_relay(out, &stored.relays[i])) {
			contacts_moved(entry, error);
			return -EKEYREJECTED;
		}
	}
	*out = stored;
	return 0;
}

int contacts_card(const char *word, struct endpoint_contact *out, char error[CONTACTS_ERROR_SIZE])
{
	int result = endpoint_contact_parse(word, out);
	if (result == -EPROTONOSUPPORT)
		return contacts_fail(error, result,
			"the card is of another version, which this relaycall cannot read");
	if (result != 0)
		return contacts_fail(error, -EINVAL,
			"this is not a contact card, or the card is incomplete; `relaycall id` "
			"prints one");
	return 0;
}
