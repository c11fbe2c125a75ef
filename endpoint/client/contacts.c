// SPDX-License-Identifier: BSD-3-Clause
// The functions of client.h for the identity and the contacts.
#include "endpoint/account/card_json.h"
#include "endpoint/account/lan_card.h"
#include "endpoint/client/private.h"
#include "endpoint/contact/contact_address.h"

#include <errno.h>
#include <string.h>

struct relay_change {
	unsigned number;
	struct endpoint_contact_relay relay;
};

static void change_relay(struct identity *identity, const void *context)
{
	const struct relay_change *change = context;
	struct endpoint_contact_relay *stored = &identity->relays[change->number];
	const struct endpoint_contact_relay before = *stored;

	*stored = change->relay;
	if (!stored->has_key && stored->address_count > 0 && before.has_key &&
		contact_relay_has_address(&before, &stored->addresses[0])) {
		stored->has_key = true;
		memcpy(stored->key, before.key, sizeof(stored->key));
	}
	identity->relay_count = identity->relays[1].address_count > 0 ? 2 : 1;
}

int br_relay(struct br *br, unsigned number, const char *addresses, const char *key)
{
	struct relay_change change = {number, {.has_key = addresses != NULL && key != NULL}};
	struct operation *op = &br->base;
	char error[IDENTITY_ERROR_SIZE];
	struct identity identity;

	if (number > 1 || (addresses == NULL ? number == 0
					     : !settings_parse_addresses(addresses, &change.relay)))
		return operation_fail(op, BR_INVALID,
			"the relay is not valid: give relay number 0 or 1, and up to four "
			"addresses as HOST[:PORT]");
	if (change.relay.has_key && !identity_key_parse(key, change.relay.key))
		return operation_fail(
			op, BR_INVALID, "the relay's key is not valid: give 32 bytes in base64");
	int code = operation_identity(op, &identity);
	if (code != BR_OK)
		return code;
	if (number > identity.relay_count)
		code = operation_fail(
			op, BR_INVALID, "there is no first relay yet: set relay 0 before relay 1");
	else if (identity_change(&identity, change_relay, &change, error) != 0)
		code = operation_fail(op, BR_ERROR, "%s", error);
	identity_wipe(&identity);
	return code;
}

const char *br_card(struct br *br)
{
	if (operation_find_self(&br->base) != BR_OK)
		return NULL;
	lan_card_complete(&br->base.self, br->base.contacts);
	if (endpoint_contact_format(&br->base.self, br->card) == 0)
		return br->card;
	operation_warn(&br->base, "the identity has no relay for its card: call br_relay first");
	return NULL;
}

// Returns 0 or a negative errno, or 1 if there is no such action.
static int apply(struct contacts_store *store, const char *name, const char *action,
	const struct endpoint_contact *card, char error[CONTACTS_ERROR_SIZE])
{
	const bool on = strncmp(action, "un", 2) != 0;
	const char *stem = on ? action : action + 2;
	enum privacy privacy;

	if (card != NULL && strcmp(action, "add") == 0)
		return contacts_add(store, name, card, error);
	if (card != NULL)
		return strcmp(action, "accept") == 0 ? contacts_accept(store, name, card, error)
						     : 1;
	if (privacy_parse(action, &privacy))
		return contacts_set_privacy(store, name, privacy, error);
	if (strcmp(action, "remove") == 0)
		return contacts_remove(store, name, error);
	if (strcmp(stem, "block") == 0)
		return contacts_block(store, name, on, error);
	if (strcmp(stem, "hide") == 0)
		return contacts_hide(store, name, on, false, error);
	return strcmp(stem, "cover") == 0 ? contacts_hide(store, name, true, on, error) : 1;
}

int br_contact_change(struct br *br, const char *name, const char *action, const char *card)
{
	struct operation *op = &br->base;
	char error[CONTACTS_ERROR_SIZE];
	struct endpoint_contact contact;
	const struct contacts *contacts;

	if (name == NULL || action == NULL)
		return client_refuse_null(br, "the name or the action");
	if (card != NULL && contacts_card(card, &contact, error) != 0)
		return operation_fail(op, BR_INVALID, "%s", error);
	const int code = operation_contacts(op, &contacts);
	if (code != BR_OK)
		return code;
	const int result = apply(op->contacts, name, action, card != NULL ? &contact : NULL, error);
	contacts_release(contacts);
	if (result > 0)
		return operation_fail(op, BR_INVALID,
			"there is no action \"%s\" %s a card: endpoint_client(3) lists the actions",
			action, card != NULL ? "with" : "without");
	if (result == 0)
		return BR_OK;
	return operation_fail(op,
		result == -EINVAL || result == -ENOENT || result == -EEXIST ? BR_INVALID : BR_ERROR,
		"%s", error);
}

int br_contact_add(struct br *br, const char *name, const char *card)
{
	if (card == NULL)
		return client_refuse_null(br, "the card");
	return br_contact_change(br, name, "add", card);
}

int br_contacts(struct br *br, br_event_fn *each, void *context)
{
	if (each == NULL)
		return client_refuse_null(br, "the callback");
	const struct contacts *contacts;
	const int code = operation_contacts(&br->base, &contacts);
	bool more = true;

	if (code != BR_OK)
		return code;
	for (size_t i = 0; more && i < contacts->count; i++) {
		const struct br_event item = {
			.type = BR_ITEM, .fields = card_json_entry(&contacts->entries[i])};
		more = each(context, &item);
		json_decref(item.fields);
	}
	contacts_release(contacts);
	return BR_OK;
}
