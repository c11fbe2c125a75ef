// SPDX-License-Identifier: BSD-3-Clause
// See exposure.h.
#include "endpoint/account/exposure.h"

#include "endpoint/account/contacts.h"

#include <strings.h>

static const struct {
	const char *name;
	enum exposure widest;
} settings[] = {
	[PRIVACY_DIRECT] = {"direct", EXPOSURE_CONTACT},
	[PRIVACY_RELAY_ONLY] = {"direct", EXPOSURE_ITS_RELAY},
	[PRIVACY_RELAY] = {"relay", EXPOSURE_OWN_RELAY},
	[PRIVACY_HIDDEN] = {"hidden", EXPOSURE_FIRST_HOP},
};

bool exposure_allows(enum privacy privacy, enum exposure destination)
{
	return destination <= settings[privacy].widest;
}

enum privacy privacy_of(const struct contacts_entry *entry)
{
	return privacy_in_force(entry, false, false);
}

enum privacy privacy_in_force(const struct contacts_entry *entry, bool hidden, bool relay_only)
{
	if (hidden || (entry != NULL && entry->hidden))
		return PRIVACY_HIDDEN;
	if (entry != NULL && entry->relayed)
		return PRIVACY_RELAY;
	return relay_only ? PRIVACY_RELAY_ONLY : PRIVACY_DIRECT;
}

enum privacy privacy_of_caller(const struct contacts *book, const uint8_t *identity_key)
{
	const struct contacts_entry *entry = contacts_find_identity(book, identity_key);
	return entry != NULL ? privacy_of(entry) : book->strictest;
}

bool exposure_allows_caller(
	const struct contacts *book, const uint8_t *identity_key, bool direct_strangers)
{
	return (direct_strangers || contacts_find_identity(book, identity_key) != NULL) &&
	       exposure_allows(privacy_of_caller(book, identity_key), EXPOSURE_CONTACT);
}

const char *privacy_name(enum privacy privacy)
{
	return settings[privacy].name;
}

bool privacy_parse(const char *word, enum privacy *out)
{
	for (unsigned i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
		if (strcasecmp(word, settings[i].name) == 0) {
			*out = (enum privacy)i;
			return true;
		}
	}
	return false;
}
