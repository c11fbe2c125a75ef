// SPDX-License-Identifier: BSD-3-Clause
// The functions of client.h for the identity and the contacts.
#include "endpoint/account/card_json.h"
#include "endpoint/account/lan_card.h"
#include "endpoint/account/own_account.h"
#include "endpoint/client/identity/updates.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/base/pin.h"
#include "endpoint/client/store/rooms.h"
#include "endpoint/contact/contact_address.h"

#include <errno.h>
#include <string.h>
#include <time.h>

struct relay_change {
	unsigned number;
	bool keeps_key;
	struct endpoint_contact_relay relay;
};

static void change_relay(struct identity *identity, const void *context)
{
	const struct relay_change *change = context;
	struct endpoint_contact_relay *stored = &identity->relays[change->number];
	const struct endpoint_contact_relay before = *stored;

	*stored = change->relay;
	if (change->keeps_key && stored->address_count > 0 && before.has_key &&
		contact_relay_has_address(&before, &stored->addresses[0])) {
		stored->has_key = true;
		memcpy(stored->key, before.key, sizeof(stored->key));
	}
	identity->relay_count = identity->relays[1].address_count > 0 ? 2 : 1;
}

// Notes the relays at which an earlier release has used letters, so that a change counts as a move.
static int begin_account(struct operation *op)
{
	char error[RECORD_ERROR_SIZE];
	struct own_account own;

	if (!record_is_missing(op->storage, OWN_ACCOUNT_RECORD) ||
		record_is_missing(op->storage, "letters"))
		return BR_OK;
	const int result =
		own_account_change(&own, op->storage, (uint32_t)time(NULL), NULL, NULL, error);
	own_account_wipe(&own);
	return operation_check_storage(op, result, error);
}

int br_relay(struct br *br, unsigned number, const char *addresses, const char *key)
{
	struct relay_change change = {number, key == NULL,
		{.has_key = addresses != NULL && key != NULL && strcmp(key, "none") != 0}};
	struct operation *op = &br->base;
	char error[IDENTITY_ERROR_SIZE];
	struct identity identity;

	if (number > 1 || (addresses == NULL ? number == 0
					     : !settings_parse_addresses(addresses, &change.relay)))
		return operation_fail(op, BR_INVALID, REASON(BAD_RELAY));
	if (change.relay.has_key && !identity_key_parse(key, change.relay.key))
		return operation_fail(op, BR_INVALID, REASON(BAD_RELAY_KEY));
	int code = operation_identity(op, &identity);
	if (code != BR_OK)
		return code;
	if (number > identity.relay_count)
		code = operation_fail(op, BR_INVALID, REASON(NO_FIRST_RELAY));
	else if ((code = begin_account(op)) == BR_OK)
		code = operation_check_storage(
			op, identity_change(&identity, change_relay, &change, error), error);
	identity_wipe(&identity);
	return code == BR_OK && key != NULL ? pin_forget(op, &change.relay) : code;
}

const char *br_card(struct br *br)
{
	if (operation_find_self(&br->base) != BR_OK)
		return NULL;
	lan_card_complete(&br->base.self, br->base.contacts);
	if (endpoint_contact_format(&br->base.self, br->card) == 0)
		return br->card;
	operation_warn(&br->base, REASON(NO_RELAY));
	return NULL;
}

int br_identity(struct br *br, br_event_fn *each, void *context)
{
	char text[ENDPOINT_CONTACT_TEXT_SIZE], path[PATH_MAX];

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	if (operation_find_self(&br->base) != BR_OK)
		return BR_ERROR;
	struct endpoint_contact card = br->state.card;
	lan_card_complete(&card, br->base.contacts);
	json_t *fields = card_json(&card, endpoint_contact_format(&card, text) == 0 ? text : NULL);
	json_object_set_new(
		fields, "identity", json_string(record_location(&br->storage, "identity", path)));
	client_item(each, context, fields);
	return BR_OK;
}

// Returns 0 or a negative errno, or 1 if there is no such action.
static int apply(struct contacts_store *store, const char *name, const char *action,
	const struct endpoint_contact *card, struct reason *why)
{
	const bool on = strncmp(action, "un", 2) != 0;
	const char *stem = on ? action : action + 2;
	enum privacy privacy;

	if (card != NULL && strcmp(action, "add") == 0)
		return contacts_add(store, name, card, why);
	if (card != NULL)
		return strcmp(action, "accept") == 0 ? contacts_accept(store, name, card, why) : 1;
	if (privacy_parse(action, &privacy))
		return contacts_set_privacy(store, name, privacy, why);
	if (strcmp(action, "remove") == 0)
		return contacts_remove(store, name, why);
	if (strcmp(stem, "block") == 0)
		return contacts_block(store, name, on, why);
	if (strcmp(stem, "hide") == 0)
		return on ? contacts_set_privacy(store, name, PRIVACY_HIDDEN, why)
			  : contacts_hide(store, name, false, false, why);
	return strcmp(stem, "cover") == 0 ? contacts_hide(store, name, true, on, why) : 1;
}

int br_contact_change(struct br *br, const char *name, const char *action, const char *card)
{
	struct operation *op = &br->base;
	struct reason why;
	struct endpoint_contact contact;
	const struct contacts *contacts;

	if (name == NULL || action == NULL)
		return client_refuse_null(br, "the name or the action");
	if (card != NULL && contacts_card(card, &contact, &why) != 0)
		return operation_fail(op, BR_INVALID, why);
	const int code = operation_contacts(op, &contacts);
	if (code != BR_OK)
		return code;
	const int result = apply(op->contacts, name, action, card != NULL ? &contact : NULL, &why);
	if (result == 0 && strstr(action, "block") != NULL)
		(void)rooms_follow_blocks(op, contacts);
	contacts_release(contacts);
	if (result > 0)
		return operation_fail(op, BR_INVALID,
			REASON(BAD_CONTACT_ACTION, action, card != NULL ? "with" : "without"));
	if (result == 0 && card != NULL && state_is_own(&br->state, contact.identity_key))
		operation_emit_reason(op, BR_NOTICE, NULL, REASON(OWN_CARD_STORED, name));
	if (result == 0 && strcmp(action, "add") == 0)
		updates_recall_stranger(op, contact.identity_key);
	if (result == 0) // receipts may have become due
		return br_accept(br, br->receiver);
	return operation_fail(op,
		result == -EINVAL || result == -ENOENT || result == -EEXIST ? BR_INVALID : BR_ERROR,
		why);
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
	for (size_t i = 0; more && i < contacts->count; i++)
		more = client_item(each, context, card_json_entry(&contacts->entries[i]));
	contacts_release(contacts);
	return BR_OK;
}

int br_contact(struct br *br, const char *name, br_event_fn *each, void *context)
{
	const struct contacts *contacts;

	if (name == NULL || each == NULL)
		return client_refuse_null(br, "the name or the callback");
	int code = operation_contacts(&br->base, &contacts);
	if (code != BR_OK)
		return code;
	const struct contacts_entry *entry = contacts_find_name(contacts, name);
	if (entry != NULL)
		client_item(each, context, card_json_entry(entry));
	else
		code = operation_fail(&br->base, BR_INVALID, REASON(UNKNOWN_CONTACT, name));
	contacts_release(contacts);
	return code;
}

// Names a block in the form that the action "unblock" takes.
static json_t *block_fields(const struct contacts *contacts, const char *form)
{
	uint8_t key[ENDPOINT_KEY_SIZE];
	const struct contacts_entry *entry =
		identity_key_parse(form, key) ? contacts_find_identity(contacts, key) : NULL;

	return entry != NULL ? json_pack("{s:s,s:b}", "name", entry->name, "known", true)
			     : json_pack("{s:s+,s:b}", "name", "unknown ", form, "known", false);
}

int br_blocks(struct br *br, br_event_fn *each, void *context)
{
	const struct contacts *contacts;
	bool more = true;

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	if (operation_contacts(&br->base, &contacts) != BR_OK)
		return BR_ERROR;
	for (size_t i = 0; more && i < contacts->marks.count; i++) {
		const struct mark *mark = &contacts->marks.all[i];
		if (strcmp(mark->kind, MARK_BLOCKED) == 0)
			more = client_item(each, context, block_fields(contacts, mark->value));
	}
	contacts_release(contacts);
	return BR_OK;
}
