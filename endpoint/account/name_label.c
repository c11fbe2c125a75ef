// SPDX-License-Identifier: BSD-3-Clause
// See name_label.h.
#include "endpoint/account/name_label.h"

#include "endpoint/account/identity.h"
#include "endpoint/account/name_book.h"
#include "endpoint/account/private.h"
#include "endpoint/contact/contact_address.h"
#include "lib/crypto/blake3.h"

#include <stdio.h>
#include <string.h>

enum { KEY_CHARACTERS = 22 };

static void label_by_key(const struct name_address *address, const uint8_t *key, char *label)
{
	char text[MARK_VALUE_SIZE];

	snprintf(label, CONTACTS_NAME_MAX + 1, "@%s#%.*s", address->name, KEY_CHARACTERS,
		marks_key(key, text));
}

static void label_by_hash(const struct name_address *address, char *label)
{
	uint8_t hash[BLAKE3_HASH_LENGTH];
	char text[NAME_ADDRESS_SIZE];

	name_address_format(address, text);
	blake3_hash(text, strlen(text), hash);
	label_by_key(address, hash, label);
}

// Returns true if one own relay has both the host and the key.
static bool is_own(const struct endpoint_contact_relay *relay, const struct endpoint_contact *self)
{
	for (size_t i = 0; i < self->relay_count; i++) {
		const struct endpoint_contact_relay *own = &self->relays[i];
		if (own->has_key && memcmp(own->key, relay->key, sizeof(own->key)) == 0 &&
			contact_relay_has_address(own, &relay->addresses[0]))
			return true;
	}
	return false;
}

// Writes the address without its key. Returns false if that was truncated.
static bool label_by_host(const struct name_address *address, char *label)
{
	char text[NAME_ADDRESS_SIZE];
	const int length = (int)strcspn(name_address_format(address, text), "#");

	return snprintf(label, CONTACTS_NAME_MAX + 1, "%.*s", length, text) <= CONTACTS_NAME_MAX;
}

void name_label(const struct name_address *address, const struct endpoint_contact *self,
	char label[CONTACTS_NAME_MAX + 1])
{
	if (address->relay.has_key && !is_own(&address->relay, self))
		label_by_key(address, address->relay.key, label);
	else if (!label_by_host(address, label))
		label_by_hash(address, label);
}

bool name_label_has_host(const char *name)
{
	return name[0] == '@' && strchr(name + 1, '@') != NULL;
}

// ---- contacts of release 0.3 ----

static bool is_doubtful(const struct contacts *contacts, const struct contacts_entry *entry)
{
	char key[MARK_VALUE_SIZE];

	return name_label_has_host(entry->name) &&
	       !marks_has(&contacts->marks, MARK_NAMED, marks_key(entry->identity_key, key));
}

static void keep_name(struct contacts *contacts, const struct contacts_entry *entry)
{
	char key[MARK_VALUE_SIZE];

	(void)marks_set(&contacts->marks, MARK_NAMED, marks_key(entry->identity_key, key), true);
}

// Returns false if another contact has the label.
static bool relabel(
	struct contacts *contacts, const struct contacts_entry *entry, const char *label)
{
	if (contacts_find_name(contacts, label) != NULL)
		return false;
	contacts->is_relabelled = true;
	memcpy(contacts->entries[entry - contacts->entries].name, label, strlen(label) + 1);
	contacts_index_add(contacts, (size_t)(entry - contacts->entries));
	return true;
}

static void correct(struct contacts *contacts, const struct name_book *book,
	const struct endpoint_contact *self, const char *found)
{
	const json_t *bound = json_object_get(book->found, found);
	char label[CONTACTS_NAME_MAX + 1];
	uint8_t key[ENDPOINT_KEY_SIZE];
	struct name_address address;

	if (name_address_parse(found, &address) != NULL ||
		!name_book_bytes(bound, key, sizeof(key)))
		return;
	const struct contacts_entry *entry = contacts_find_identity(contacts, key);
	(void)label_by_host(&address, label);
	if (entry == NULL || strcmp(entry->name, label) != 0 || !is_doubtful(contacts, entry))
		return;
	// The name stays if the host itself has named this identity.
	if (!json_equal(bound, json_object_get(book->found, label)))
		name_label(&address, self, label);
	if (strcmp(entry->name, label) == 0) {
		keep_name(contacts, entry);
	} else if (!relabel(contacts, entry, label)) { // another owner of the same name
		label_by_hash(&address, label);
		(void)relabel(contacts, entry, label);
	}
}

// Takes the host out of a name that another device may have found. The contact's card cannot
// confirm the host, because its owner chooses the relays in it.
static void correct_copy(struct contacts *contacts, const struct contacts_entry *entry)
{
	char label[CONTACTS_NAME_MAX + 1];
	uint8_t hash[BLAKE3_HASH_LENGTH];
	struct name_address address;

	// A truncated host may not parse.
	snprintf(label, sizeof(label), "%.*s", (int)strcspn(entry->name + 1, "@"), entry->name + 1);
	if (name_address_parse(label, &address) != NULL || strcmp(address.name, label) != 0)
		return; // no lookup gives this name
	blake3_hash(entry->identity_key, ENDPOINT_KEY_SIZE, hash);
	label_by_key(&address, hash, label);
	(void)relabel(contacts, entry, label);
}

void name_label_correct(struct contacts *contacts)
{
	struct endpoint_contact self = {0};
	char error[CONTACTS_ERROR_SIZE];
	struct identity identity;
	struct name_book book;
	bool any = false, has_joined = false;

	for (size_t i = 0; i < contacts->count && !any; i++)
		any = is_doubtful(contacts, &contacts->entries[i]);
	contacts->uses_names = any;
	if (!any || contacts_read(contacts, CONTACTS_NAMES, error) != 0 ||
		name_book_open(&book, contacts->storage, false) != 0)
		return;
	if (identity_read(&identity, contacts->storage, error) == 0) {
		identity_contact(&identity, &self);
		has_joined = identity.devices.is_further || identity.devices.term > 0;
	}
	identity_wipe(&identity);
	for (void *at = json_object_iter(book.found); at != NULL;
		at = json_object_iter_next(book.found, at))
		correct(contacts, &book, &self, json_object_iter_key(at));
	(void)name_book_close(&book);
	for (size_t i = 0; i < contacts->count; i++) {
		const struct contacts_entry *entry = &contacts->entries[i];
		if (!is_doubtful(contacts, entry))
			continue;
		if (has_joined)
			correct_copy(contacts, entry);
		else
			keep_name(contacts, entry); // the user has chosen it
	}
}
