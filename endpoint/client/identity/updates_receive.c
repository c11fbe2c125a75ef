// SPDX-License-Identifier: BSD-3-Clause
// Acts on the records and the account updates in letters of contacts, strangers and own devices.
// See updates.h.
#include "endpoint/client/identity/updates.h"

#include "endpoint/account/contacts_follow.h"
#include "endpoint/account/contacts_share.h"
#include "endpoint/account/strangers.h"
#include "endpoint/client/base/admission.h"
#include "endpoint/client/mailbox/mail_inbox.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/rooms.h"
#include "endpoint/contact/contact_address.h"

#include <sodium.h>

#include <time.h>

// ---- contacts ----

static bool follow_contact(struct operation *op, const struct contacts *book,
	const struct contacts_entry *entry, const struct account_record *record, bool is_move)
{
	const enum account_order order = contacts_compare(book, entry->identity_key, record);
	const bool differs = record->has_moved && strcmp(record->card, entry->card) != 0;
	const bool has_new_keys = memcmp(record->keys[0], entry->identity_key, MAIL_KEY_SIZE) != 0;
	struct endpoint_contact card;
	struct reason why;

	// A block follows its contact to new keys.
	if ((entry->blocked && (!has_new_keys || order != ACCOUNT_NEWER)) ||
		(order == ACCOUNT_OLDER && !(is_move && has_new_keys)))
		return false;
	if (order == ACCOUNT_SAME || (order == ACCOUNT_FOREIGN && !(is_move && differs)))
		return true;
	if (!account_record_verify(record, &card))
		return false;
	if (order != ACCOUNT_NEWER ||
		(!has_new_keys && memcmp(&card.peer, &entry->peer, sizeof(card.peer)) != 0)) {
		if (is_move)
			operation_emit_reason(
				op, BR_NOTICE, NULL, REASON(CARD_UNPROVEN, entry->name));
		return true;
	}
	if (contacts_follow(op->contacts, entry->identity_key, record, &card, &why) != 0)
		return operation_fail(op, false, why);
	if (differs && !entry->blocked)
		operation_emit_reason(op, BR_NOTICE, NULL,
			has_new_keys ? REASON(KEYS_UPDATED, entry->name)
				     : REASON(CARD_UPDATED, entry->name));
	return true;
}

// Returns false if the contacts cannot be read, which the trust check reports.
static bool hear_contact(struct operation *op, const struct account_record *record, bool is_move)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *book;
	bool is_heard = false;

	for (unsigned pass = 0; pass < 2 && contacts_hold(op->contacts, &book, error) == 0;
		pass++) {
		const struct contacts_entry *entry =
			pass == 0 ? contacts_find_replaced(book, record)
				  : contacts_find_identity(book, record->keys[0]);
		is_heard = entry != NULL && follow_contact(op, book, entry, record, is_move);
		contacts_release(book);
	}
	return is_heard;
}

// Returns true if the record's card lacks the relay to which our letters go.
static bool misses_letters(const struct contacts_entry *entry, const struct account_record *record)
{
	const struct endpoint_contact stored = contacts_entry_card(entry);
	struct endpoint_contact shown;
	bool misses = endpoint_contact_parse(record->card, &shown) == 0;

	for (size_t i = 0; misses && i < shown.relay_count; i++)
		misses = !contact_same_relay(&shown.relays[i], stored.relays);
	return misses;
}

// Warns of a letter from an export or backup that is older than the contact's move. Only a contact
// can notice that, because the former relay knows nothing of the move. A further device is often
// late, and follows by itself unless it is imported, which it announces with kind 'm'.
static void report_outdated(struct operation *op, const struct mail_person *from,
	const struct letter_content *content, const struct account_record *record)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *book;

	if (contacts_hold(op->contacts, &book, error) != 0)
		return;
	const struct contacts_entry *entry = contacts_find_identity(book, from->identity);
	if (entry != NULL && !entry->blocked &&
		(content->kind == 'm' ||
			memcmp(from->delivery, entry->peer.delivery_key, MAIL_KEY_SIZE) == 0) &&
		contacts_compare(book, from->identity, record) == ACCOUNT_OLDER &&
		content->time >= contacts_record_time(book, from->identity) &&
		misses_letters(entry, record))
		operation_emit_reason(op, BR_NOTICE, NULL, REASON(CONTACT_OUTDATED, entry->name));
	contacts_release(book);
}

// Notes a stranger's card, or a contact's former keys. The record may be empty.
static void describe(struct mail_inbox *inbox, const uint8_t *identity_key,
	const struct account_record *record, struct mail_successor *out)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *book;

	if (contacts_hold(inbox->op->contacts, &book, error) != 0)
		return;
	const struct contacts_entry *entry = contacts_find_identity(book, identity_key);
	out->is_contact = entry != NULL;
	if (entry != NULL) {
		memcpy(out->card.identity, identity_key, MAIL_KEY_SIZE);
		memcpy(out->card.delivery, entry->peer.delivery_key, MAIL_KEY_SIZE);
		out->devices = record->count > 0 ? account_record_last(record)->devices
						 : (struct device_list){0};
		while (out->count < sizeof(out->formers) / MAIL_KEY_SIZE &&
			contacts_former_key(
				book, identity_key, out->count, out->formers[out->count]))
			out->count++;
	} else if (record->count > 0) {
		memcpy(inbox->card, record->card, sizeof(record->card));
		out->count = record->key_count - 1U;
		memcpy(out->formers, record->keys + 1, out->count * sizeof(out->formers[0]));
	}
	contacts_release(book);
}

// ---- strangers ----

// Keeps a stranger's record if it has replaced a card, or if a thief could show a rival one.
static void remember_stranger(struct operation *op, struct account_record *record)
{
	char error[RECORD_ERROR_SIZE];

	if (record->has_moved || record->links[0].devices.count > 0)
		(void)operation_check_storage(
			op, strangers_note(op->storage, record, error), error);
}

static void hear_again(void *op, const struct account_record *record)
{
	(void)hear_contact(op, record, false);
}

void updates_recall_stranger(struct operation *op, const uint8_t *identity_key)
{
	char error[RECORD_ERROR_SIZE];

	(void)operation_check_storage(
		op, strangers_take(op->storage, identity_key, hear_again, op, error), error);
}

// ---- own devices ----

static void adopt_relays(struct identity *identity, const void *context)
{
	const struct endpoint_contact *card = context;

	memcpy(identity->relays, card->relays, sizeof(identity->relays));
	identity->relay_count = card->relay_count;
}

// Takes the first device's record, with its relays and its keys. `letter` is unsealed.
static int follow_own(struct operation *op, struct own_account *own,
	const struct account_record *record, const struct letter_content *letter)
{
	struct own_update update = {
		.record = record, .written = letter->time, .now = (uint32_t)time(NULL)};
	struct identity identity = {.storage = op->storage};
	char error[RECORD_ERROR_SIZE];
	int code = BR_OK;

	if (own_account_compare(own, record) <
			(letter->kind == 'k' ? ACCOUNT_SAME : ACCOUNT_NEWER) ||
		!account_record_verify(record, &update.card) ||
		(!(letter->kind == 'k' && own_update_parse(&update, letter->data, letter->size)) &&
			keyring_find(&own->ring, record->keys[0]) == NULL))
		return BR_OK;
	const bool moves = record->has_moved && strcmp(record->card, own->card) != 0 &&
			   strcmp(record->card, own->record.card) != 0;
	if (moves)
		code = operation_check_storage(
			op, identity_change(&identity, adopt_relays, &update.card, error), error);
	const bool replaces = keyring_find(&own->ring, record->keys[0]) == NULL;
	if (code == BR_OK)
		code = operation_change_account(op, own, own_account_adopt, &update);
	if (code == BR_OK && replaces)
		operation_emit_reason(op, BR_NOTICE, NULL, REASON(KEYS_REPLACED));
	identity_wipe(&identity);
	sodium_memzero(&update.ring, sizeof(update.ring));
	return code;
}

// A removed device may have the identity key, so a change needs the signature of a listed one.
static bool is_signed(const struct account_record *record, const struct letter_content *letter)
{
	return letter->size >= UPDATES_SHARE_HEAD && account_record_lists(record, letter->data) &&
	       account_is_signed(letter->data + ENDPOINT_KEY_SIZE,
		       letter->kind == 'n' ? UPDATES_NAMES_CONTEXT : UPDATES_SHARE_CONTEXT,
		       letter->data + UPDATES_SHARE_HEAD, letter->size - UPDATES_SHARE_HEAD,
		       letter->data);
}

static bool merge(struct operation *op, const struct letter_content *letter)
{
	const uint8_t *items = letter->data + UPDATES_SHARE_HEAD;
	const size_t size = letter->size - UPDATES_SHARE_HEAD;
	struct reason why;

	if (letter->kind == 'n')
		return names_merge(op, items, size) == BR_OK;
	return contacts_merge(op->contacts, items, size, &why) == 0
		       ? true
		       : operation_fail(op, false, why);
}

// Returns true for the blocks that go ahead of a new card. Only their letter's record may list
// their signer, because this device takes a record with new keys only together with those.
static bool has_limits(const struct own_account *own, const struct account_record *record,
	const struct letter_content *letter)
{
	struct endpoint_contact card;

	return letter->kind == 'k' && record->count > 0 &&
	       own_account_compare(own, record) >= ACCOUNT_SAME && is_signed(record, letter) &&
	       account_record_verify(record, &card);
}

static bool hear_device(struct operation *op, const struct account_record *record,
	const struct letter_content *content)
{
	struct letter_content letter = *content;
	uint8_t plain[SERVICES_LETTER_MAX];
	struct own_account own;
	bool is_heard = operation_account(op, &own) == BR_OK;

	if (is_heard && letter.kind == 'k') {
		letter.size = updates_unseal(&own, content, plain);
		letter.data = plain;
	}
	if (is_heard && has_limits(&own, record, &letter))
		is_heard = merge(op, &letter);
	if (is_heard && op->br->state.is_further && record->count > 0)
		is_heard = follow_own(op, &own, record, &letter) == BR_OK;
	own_account_wipe(&own);
	sodium_memzero(plain, sizeof(plain));
	if (!is_heard || (letter.kind != 's' && letter.kind != 'n') ||
		letter.size < UPDATES_SHARE_HEAD)
		return is_heard;
	return is_signed(&own.record, &letter) && merge(op, &letter);
}

// Parses a letter's record, which a name's proof may follow. The record is empty after a failure.
static void parse(const struct letter_content *content, struct account_record *out,
	const struct name_proof **proof)
{
	const size_t size = content->record_size, before = size - sizeof(**proof);

	*proof = NULL;
	if (size > sizeof(**proof) && account_record_parse(out, content->record, before))
		*proof = (const struct name_proof *)(content->record + before);
	else if (size == 0 || !account_record_parse(out, content->record, size))
		out->count = 0;
}

bool updates_receive(void *context, const struct mail_person *from,
	const struct letter_content *content, struct mail_successor *sender)
{
	struct mail_inbox *inbox = context;
	struct operation *op = inbox->op;
	struct account_record record;

	inbox->card[0] = 0;
	parse(content, &record, &inbox->proof);
	if (memcmp(from->identity, inbox->own_key, MAIL_KEY_SIZE) == 0 ||
		(op->joins && record.count > 0 && state_is_own(&op->br->state, record.keys[0])))
		return hear_device(op, &record, content) &&
		       (content->kind != 'g' || updates_hear_room(op, from->identity, content));
	if (record.count > 0 && memcmp(from->identity, record.keys[0], MAIL_KEY_SIZE) != 0)
		record.count = 0;
	const bool is_heard = record.count > 0 && hear_contact(op, &record, content->kind == 'm');
	if (record.count > 0 && !is_heard)
		report_outdated(op, from, content, &record);
	if (content->id != NULL)
		admission_note_format_2(op, from->identity);
	operation_note_known(op, from->identity, inbox->own_key);
	describe(inbox, from->identity, &record, sender);
	if (inbox->card[0] != 0)
		remember_stranger(op, &record);
	if (is_heard && content->kind == 'm')
		updates_return_rooms(op, from->identity);
	return content->kind == 'g' ? updates_hear_room(op, from->identity, content) : is_heard;
}
