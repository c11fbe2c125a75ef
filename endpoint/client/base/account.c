// SPDX-License-Identifier: BSD-3-Clause
// Reads the identity and the contacts for an operation. See operation.h.
#include "endpoint/client/base/private.h"

#include "endpoint/account/contacts_keys.h"
#include "endpoint/account/lan_card.h"
#include "endpoint/contact/app.h"
#include "lib/file/inbox.h"

#include <errno.h>
#include <string.h>
#include <time.h>

static int load_identity(struct operation *op, unsigned flags, struct identity *out)
{
	struct reason why;
	const int source = state_load_identity(&op->br->state, op->settings.app,
		flags | (op->joins ? STATE_AS_STORED : 0), out, &why);

	if (source == STATE_KEPT)
		return BR_OK;
	if (source < 0)
		return operation_fail(op, BR_ERROR, why);
	if (op->storage->context == &op->br->files)
		file_storage_remove_leftovers(&op->br->files, out);
	if (source == STATE_MADE)
		operation_emit_reason(op, BR_NOTICE, json_pack("{s:b}", "made", true),
			REASON(IDENTITY_MADE, out->path));
	if (out->upgraded)
		operation_warn(op, REASON(IDENTITY_UPGRADED, out->path));
	return BR_OK;
}

int operation_identity(struct operation *op, struct identity *out)
{
	return load_identity(op, STATE_SEEDS, out);
}

int operation_account(struct operation *op, struct own_account *out)
{
	char error[RECORD_ERROR_SIZE];
	struct identity identity;

	if (operation_identity(op, &identity) != BR_OK)
		return BR_ERROR;
	const int result =
		own_account_load(out, &identity, &op->br->state.card, (uint32_t)time(NULL), error);
	identity_wipe(&identity);
	if (result != 0)
		own_account_wipe(out);
	return operation_check_storage(op, result, error);
}

int operation_change_account(
	struct operation *op, struct own_account *out, own_change_fn *change, const void *context)
{
	char error[RECORD_ERROR_SIZE];

	return operation_check_storage(op,
		own_account_change(out, op->storage, (uint32_t)time(NULL), change, context, error),
		error);
}

int operation_keys(struct operation *op, struct identity *out)
{
	struct own_account own;

	if (operation_identity(op, out) != BR_OK)
		return BR_ERROR;
	if (!op->br->state.has_new_keys || operation_account(op, &own) != BR_OK)
		return BR_OK;
	const struct card_keys *keys = keyring_find(&own.ring, op->self.identity_key);
	if (keys != NULL)
		card_keys_write(keys, out);
	own_account_wipe(&own);
	return BR_OK;
}

void operation_note_known(struct operation *op, const uint8_t *identity_key, const uint8_t *own_key)
{
	struct reason why;

	if (op->br->state.has_new_keys &&
		contacts_note_known(op->contacts, identity_key, own_key,
			memcmp(own_key, op->br->state.card.identity_key, ENDPOINT_KEY_SIZE) == 0,
			&why) != 0)
		operation_warn(op, why);
}

int operation_follow_key(struct operation *op, uint8_t identity_key[static ENDPOINT_KEY_SIZE])
{
	const struct contacts *book;
	struct own_account own;

	if (operation_contacts(op, &book) != BR_OK)
		return BR_ERROR;
	const struct contacts_entry *entry = contacts_find_account(book, identity_key);
	if (entry != NULL)
		memcpy(identity_key, entry->identity_key, ENDPOINT_KEY_SIZE);
	contacts_release(book);
	if (op->br->state.has_new_keys && operation_account(op, &own) == BR_OK &&
		keyring_find(&own.ring, identity_key) != NULL)
		memcpy(identity_key, own.ring.keys[0].identity_key, ENDPOINT_KEY_SIZE);
	own_account_wipe(&own);
	return BR_OK;
}

void operation_follow_contact(struct operation *op)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *book;

	if (contacts_hold(op->contacts, &book, error) != 0)
		return;
	const struct contacts_entry *entry = contacts_find_account(book, op->contact.identity_key);
	if (entry != NULL && contacts_is_retired(book, op->contact.identity_key)) {
		memcpy(op->contact.identity_key, entry->identity_key, ENDPOINT_KEY_SIZE);
		op->contact.peer = entry->peer;
	}
	contacts_release(book);
}

// Gives op->self the keys that the contact knows. A note to an own former card goes to the current
// one.
static void choose_keys(struct operation *op)
{
	const uint8_t *key = op->contact.identity_key;
	const struct contacts *book = NULL;
	struct own_account own;

	if (!op->br->state.has_new_keys || operation_account(op, &own) != BR_OK)
		return;
	if (keyring_find(&own.ring, key) != NULL)
		card_keys_to_card(own.ring.keys, &op->contact);
	else if (own.ring.count > 1 && operation_contacts(op, &book) == BR_OK &&
		 contacts_find_identity(book, key) != NULL && !contacts_is_follower(book, key))
		card_keys_to_card(contacts_known_keys(book, key, &own.ring), &op->self);
	contacts_release(book);
	own_account_wipe(&own);
}

bool operation_has_devices(const struct operation *op)
{
	return state_has_devices(&op->br->state);
}

int operation_contacts(struct operation *op, const struct contacts **out)
{
	char error[CONTACTS_ERROR_SIZE];

	return operation_check_storage(op, contacts_hold(op->contacts, out, error), error);
}

void operation_copy_relays(struct operation_relay *to, const struct endpoint_contact *card)
{
	for (size_t i = 0; i < card->relay_count; i++) {
		to[i].card = card->relays[i];
		endpoint_contact_address_format(
			&to[i].card.addresses[0], to[i].text, sizeof(to[i].text));
	}
}

int operation_find_self(struct operation *op)
{
	const struct endpoint_contact_relay *given = &op->settings.relay;
	struct identity identity;
	const int code = load_identity(op, 0, &identity);

	identity_wipe(&identity);
	if (code != BR_OK)
		return code;
	op->self = op->br->state.card;
	op->is_further = op->br->state.is_further;
	if (given->address_count > 0) {
		op->self.relays[0] = *given;
		op->self.relay_count = 1;
	} else if (given->has_key) {
		op->self.relays[0].has_key = true;
		memcpy(op->self.relays[0].key, given->key, ENDPOINT_KEY_SIZE);
	}
	operation_copy_relays(op->relays, &op->self);
	return BR_OK;
}

enum privacy operation_privacy(const struct operation *op, const struct contacts_entry *entry)
{
	return privacy_in_force(entry, (op->flags & BR_HIDDEN) != 0, op->settings.relay_only);
}

bool operation_may_use_lan(
	const struct operation *op, const struct contacts *book, const struct contacts_entry *entry)
{
	const struct settings *s = &op->settings;

	return lan_is_on(book) && !s->no_lan && !s->cover_call && !s->cover_always &&
	       exposure_allows(operation_privacy(op, entry), EXPOSURE_CONTACT);
}

// Takes the placeholder out of a card without a relay, so that its name is never looked up.
static int check_lan_only(struct operation *op)
{
	if (!lan_card_has_no_relay(&op->contact))
		return BR_OK;
	op->contact.relay_count = 0;
	if ((op->flags & (BR_LATER | BR_QUEUE)) != 0)
		return operation_fail(op, BR_INVALID, REASON(LAN_NO_LETTERS));
	return op->lan ? BR_OK : operation_fail(op, BR_INVALID, REASON(LAN_ONLY_CONTACT));
}

void operation_check_loan(struct operation *op)
{
	if (op->br->borrower != NULL && !op->lan)
		operation_warn(op, REASON(LOAN_NEEDS_DIRECT));
	else if (op->br->borrower != NULL && (op->flags & BR_LATER) != 0)
		operation_warn(op, REASON(LOAN_NO_LETTERS));
}

int operation_load_contact(struct operation *op, const char *word, unsigned flags)
{
	struct reason why;
	const struct contacts *contacts;
	const char *name;

	if (word == NULL)
		return operation_fail(op, BR_INVALID, REASON(NULL_ARGUMENT, "the contact"));
	int code = operation_contacts(op, &contacts);
	if (code != BR_OK)
		return code;
	const int result = contacts_recipient(contacts, word, &op->contact, &name, &why);
	const struct contacts_entry *entry =
		contacts_find_identity(contacts, op->contact.identity_key);
	const bool known = entry != NULL;
	op->flags = flags | (known && entry->hidden ? BR_HIDDEN : 0) |
		    (known && entry->covered ? BR_COVER : 0);
	op->privacy = operation_privacy(op, entry);
	op->lan = operation_may_use_lan(op, contacts, entry);
	op->hidden_once = op->privacy == PRIVACY_HIDDEN && privacy_of(entry) != PRIVACY_HIDDEN;
	contacts_release(contacts);
	if (result != 0) // a card that is to be stored fails as in br_contact_add
		return operation_fail(op,
			result == -EKEYREJECTED && !op->settings.introduce ? BR_ERROR : BR_INVALID,
			why);
	if (check_lan_only(op) != BR_OK)
		return BR_INVALID;
	operation_check_loan(op);
	operation_copy_relays(op->relays + OPERATION_ITS, &op->contact);
	code = operation_find_self(op);
	if (code == BR_OK &&
		app_tag(op->contact.peer.namespace_id) != app_tag(op->self.peer.namespace_id))
		code = operation_fail(op, BR_INVALID, REASON(CARD_OF_OTHER_APP));
	if (code != BR_OK)
		return code;
	choose_keys(op);
	if (!known &&
		memcmp(op->self.identity_key, op->contact.identity_key, ENDPOINT_KEY_SIZE) == 0)
		operation_warn(op, REASON(OWN_CARD));
	return BR_OK;
}

static int check_folder(struct operation *op, const char *folder)
{
	const int result = inbox_prepare(folder);

	if (result == -ENOTDIR)
		return operation_fail(op, BR_ERROR, REASON(NOT_A_FOLDER, folder));
	if (result != 0)
		return operation_fail(
			op, BR_ERROR, REASON(FOLDER_UNWRITABLE, folder, strerror(-result)));
	return BR_OK;
}

static int prepare_receiving(struct operation *op, bool listens)
{
	const struct contacts *contacts;
	int code =
		op->settings.directory != NULL ? check_folder(op, op->settings.directory) : BR_OK;

	if (code == BR_OK)
		code = operation_contacts(op, &contacts);
	if (code != BR_OK)
		return code;
	op->lan = listens && operation_may_use_lan(op, contacts, NULL);
	contacts_release(contacts);
	code = operation_find_self(op);
	if (code == BR_OK && op->self.relay_count == 0 && !op->lan)
		return operation_fail(op, BR_INVALID, REASON(NO_RELAY));
	return code;
}

int operation_prepare_receiving(struct operation *op)
{
	return prepare_receiving(op, false);
}

int operation_prepare_listening(struct operation *op)
{
	return prepare_receiving(op, true);
}
