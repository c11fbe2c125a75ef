// SPDX-License-Identifier: BSD-3-Clause
// See trust.h.
#include "endpoint/account/trust.h"

#include "endpoint/account/contacts_keys.h"

static bool key_blocked(const struct contacts *contacts, const uint8_t *key)
{
	char forms[MARK_FORMS][MARK_VALUE_SIZE];

	if (key == NULL)
		return false;
	marks_key_forms(key, forms);
	for (unsigned i = 0; i < MARK_FORMS; i++)
		if (marks_has(&contacts->marks, MARK_BLOCKED, forms[i]))
			return true;
	return false;
}

enum trust trust_check(const struct contacts *contacts, const uint8_t *identity_key,
	const struct endpoint_peer *peer, unsigned flags, const struct contacts_entry **entry)
{
	const uint8_t *delivery_key = peer != NULL ? peer->delivery_key : NULL;
	const struct contacts_entry *found = NULL;
	bool changed = false;

	if (identity_key != NULL && peer != NULL)
		changed = contacts_check(contacts, identity_key, peer, &found) == CONTACTS_CHANGED;
	else if (identity_key != NULL)
		found = contacts_find_identity(contacts, identity_key);
	else if (delivery_key != NULL)
		found = contacts_find_delivery(contacts, delivery_key);
	if (entry != NULL)
		*entry = found;

	// Short forms never block a contact, because a stranger can search for a key that has the
	// same short form.
	if (found != NULL ? found->blocked
			  : key_blocked(contacts, identity_key) ||
				    key_blocked(contacts, delivery_key))
		return TRUST_BLOCKED;
	if (identity_key != NULL && contacts_is_retired(contacts, identity_key))
		return TRUST_BLOCKED;
	if (changed)
		return TRUST_CHANGED;
	if (found == NULL && (flags & TRUST_KNOWN_ONLY) != 0)
		return TRUST_UNKNOWN_REFUSED;
	const bool expects_hybrid =
		found != NULL && found->hybrid && (flags & TRUST_INVITATION) == 0;
	if (identity_key == NULL && (expects_hybrid || (flags & TRUST_HYBRID_ONLY) != 0))
		return TRUST_DOWNGRADED;
	return found != NULL ? TRUST_CONTACT : TRUST_STRANGER;
}

bool trust_admits(enum trust trust)
{
	return trust == TRUST_CONTACT || trust == TRUST_STRANGER;
}
