// SPDX-License-Identifier: BSD-3-Clause
// Binds a name to the contact that it has led to. A relay or a later owner of the name then cannot
// redirect messages. See naming.h.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/account/name_book.h"
#include "endpoint/client/identity/naming.h"

#include <errno.h>
#include <string.h>

bool names_is_meant(const struct operation *op, const char *word)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *contacts;

	if (word == NULL || !name_address_has_at_prefix(word) ||
		contacts_hold(op->contacts, &contacts, error) != 0)
		return false;
	const bool is_contact = contacts_find_name(contacts, word) != NULL;
	contacts_release(contacts);
	return !is_contact;
}

// Takes the contact of the given name, or else the one with this identity key, which may be NULL.
static int take_contact(struct operation *op, struct naming *naming, const uint8_t *identity_key)
{
	const bool has_key = strchr(naming->label, '#') != NULL;
	const struct contacts *contacts;

	if (operation_contacts(op, &contacts) != BR_OK)
		return BR_ERROR;
	const struct contacts_entry *entry = contacts_find_name(contacts, naming->given);
	if (entry == NULL && identity_key != NULL)
		entry = contacts_find_account(contacts, identity_key);
	// A label with a key binds the name at that relay, whatever host the address has.
	if (entry == NULL && has_key)
		entry = contacts_find_name(contacts, naming->label);
	if (entry != NULL) {
		memcpy(naming->contact, entry->name, sizeof(naming->contact));
		naming->job.found = contacts_entry_card(entry);
	}
	contacts_release(contacts);
	return BR_OK;
}

static int recall(struct operation *op, struct naming *naming, const char *address)
{
	uint8_t key[ENDPOINT_KEY_SIZE];
	struct name_book book;

	if (operation_check_storage(op, name_book_open(&book, op->storage, false), book.error) !=
		BR_OK)
		return BR_ERROR;
	const bool is_bound =
		name_book_bytes(json_object_get(book.found, address), key, sizeof(key));
	(void)name_book_close(&book);
	return take_contact(op, naming, is_bound ? key : NULL);
}

int names_recall(struct operation *op, struct naming *naming)
{
	return recall(op, naming, naming->given);
}

int names_bind(struct operation *op, struct naming *naming)
{
	const struct endpoint_contact *card = &naming->job.found;
	struct reason why;
	char with_key[NAME_ADDRESS_SIZE];
	struct name_book book;

	// The host has shown its key by now. An earlier lookup with that key still binds.
	if (recall(op, naming, name_address_format(&naming->job.address, with_key)) != BR_OK ||
		take_contact(op, naming, card->identity_key) != BR_OK)
		return BR_ERROR;
	if (naming->contact[0] == 0) {
		memcpy(naming->contact, naming->label, sizeof(naming->contact));
		const int result = contacts_add(op->contacts, naming->contact, card, &why);
		if (result != 0)
			return operation_fail(op, result == -EEXIST ? BR_PEER : BR_ERROR, why);
	}
	if (operation_check_storage(op, name_book_open(&book, op->storage, true), book.error) !=
		BR_OK)
		return BR_ERROR;
	json_object_set_new(
		book.found, naming->given, name_book_hex(card->identity_key, ENDPOINT_KEY_SIZE));
	if (operation_check_storage(op, name_book_close(&book), book.error) != BR_OK)
		return BR_ERROR;
	// The lookup may have changed the label of a contact of release 0.3 (name_label.h).
	return take_contact(op, naming, card->identity_key);
}
