// SPDX-License-Identifier: BSD-3-Clause
// See introduction.h.
#include "endpoint/client/identity/introduction.h"

#include "endpoint/account/safety_number.h"
#include "endpoint/client/base/private.h"

#include <stdio.h>

enum { HOUR_MS = 3600 * 1000 };

int introduction_store(struct operation *op)
{
	char card[ENDPOINT_CONTACT_TEXT_SIZE], number[SAFETY_NUMBER_SIZE], name[CONTACTS_NAME_MAX];
	const struct contacts *book;

	if (!op->settings.introduce || op->hidden_once) // receipts to that contact would not hide
		return BR_OK;
	if (operation_contacts(op, &book) != BR_OK)
		return BR_ERROR;
	const bool is_known = contacts_find_identity(book, op->contact.identity_key) != NULL;
	contacts_release(book);
	if (is_known || endpoint_contact_format(&op->contact, card) != 0)
		return BR_OK;
	safety_number(&op->contact, number);
	snprintf(name, sizeof(name), "contact-%.5s%.5s%.2s", number, number + 6, number + 12);
	const int code = br_contact_add(op->br, name, card);
	if (code != BR_OK || operation_contacts(op, &book) != BR_OK)
		return code != BR_OK ? code : BR_ERROR;
	const struct contacts_entry *entry = contacts_find_name(book, name);
	if (entry != NULL) // the stranger may have announced a newer card
		op->contact = contacts_entry_card(entry);
	contacts_release(book);
	return BR_OK;
}

static bool is_unconfirmed(
	const struct operation *op, const struct contacts *book, const uint8_t *identity_key)
{
	char key[MARK_VALUE_SIZE];

	return op->settings.introduce &&
	       !marks_has(&book->marks, MARK_CONFIRMED, marks_key(identity_key, key));
}

bool introduction_is_due(struct operation *op, const struct contacts *book)
{
	struct br *br = op->br;

	if (host_now_ms() >= br->introduced_until_ms) {
		id_set_clear(&br->introduced);
		br->introduced_until_ms = host_now_ms() + HOUR_MS;
	}
	return is_unconfirmed(op, book, op->contact.identity_key) &&
	       !id_set_has(&br->introduced, op->contact.identity_key);
}

void introduction_note(struct operation *op)
{
	id_set_add(&op->br->introduced, op->contact.identity_key);
}

void introduction_confirm(
	struct operation *op, const struct contacts *book, const uint8_t *identity_key)
{
	const struct contacts_entry *entry = contacts_find_identity(book, identity_key);
	struct reason why;

	if (entry != NULL && is_unconfirmed(op, book, identity_key) &&
		contacts_confirm(op->contacts, entry->name, &why) != 0)
		operation_warn(op, why);
}
