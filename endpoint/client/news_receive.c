// SPDX-License-Identifier: BSD-3-Clause
// Acts on the records and the news in letters of contacts, strangers and own devices. See news.h.
#include "endpoint/client/news.h"

#include "endpoint/account/contacts_follow.h"
#include "endpoint/account/contacts_share.h"
#include "endpoint/client/private.h"

#include <time.h>

// ---- contacts ----

static bool follow_contact(struct operation *op, const struct contacts *book,
	const struct contacts_entry *entry, const struct account_record *record, bool is_move)
{
	const struct account_rank shown = account_record_rank(record),
				  known = contacts_rank(book, entry->identity_key);
	const enum account_order order = account_rank_compare(&shown, &known);
	const bool differs = record->has_moved && strcmp(record->card, entry->card) != 0;
	struct endpoint_contact card;
	struct reason why;

	if (entry->blocked || order == ACCOUNT_OLDER)
		return false;
	if (order == ACCOUNT_SAME || (order == ACCOUNT_FOREIGN && !(is_move && differs)))
		return true;
	if (!account_record_verify(record, entry->identity_key, &card))
		return false;
	if (order == ACCOUNT_FOREIGN || memcmp(&card.peer, &entry->peer, sizeof(card.peer)) != 0) {
		if (is_move)
			operation_tell(op, BR_NOTICE, NULL, REASON(CARD_UNPROVEN, entry->name));
		return true;
	}
	if (contacts_follow(op->contacts, record, &card, &why) != 0)
		return operation_fail(op, false, why);
	if (differs)
		operation_tell(op, BR_NOTICE, NULL, REASON(CARD_UPDATED, entry->name));
	return true;
}

// ---- own devices ----

static bool is_newer(const struct account_record *record, const struct own_account *own)
{
	const struct account_rank shown = account_record_rank(record),
				  known = account_record_rank(&own->record);

	return account_rank_compare(&shown, &known) == ACCOUNT_NEWER;
}

static void adopt_record(struct own_account *own, const void *record)
{
	if (is_newer(record, own))
		own->record = *(const struct account_record *)record;
}

static void adopt_relays(struct identity *identity, const void *context)
{
	const struct endpoint_contact *card = context;

	memcpy(identity->relays, card->relays, sizeof(identity->relays));
	identity->relay_count = card->relay_count;
}

// Loads the account. A further device first takes a newer record, and its relays.
static int follow_own(
	struct operation *op, const struct account_record *record, struct own_account *own)
{
	const uint32_t now = (uint32_t)time(NULL);
	char error[RECORD_ERROR_SIZE];
	struct endpoint_contact card;
	struct identity identity;

	if (operation_identity(op, &identity) != BR_OK)
		return BR_ERROR;
	int result = own_account_load(own, &identity, &op->br->state.card, now, error);
	if (result == 0 && identity.devices.is_further && record != NULL && is_newer(record, own) &&
		account_record_verify(record, own->identity_key, &card)) {
		const bool moves = record->has_moved && strcmp(record->card, own->card) != 0 &&
				   strcmp(record->card, own->record.card) != 0;
		if (moves)
			result = identity_change(&identity, adopt_relays, &card, error);
		if (result == 0)
			result = own_account_change(
				own, op->storage, now, adopt_record, record, error);
	}
	identity_wipe(&identity);
	own_account_wipe(own);
	return operation_check_storage(op, result, error);
}

// A removed device still has the identity key, so a change needs the signature of a listed one.
static bool hear_device(struct operation *op, const struct account_record *record,
	const struct letter_content *news)
{
	struct own_account own;
	struct reason why;

	if (follow_own(op, record, &own) != BR_OK)
		return false;
	if (news->kind != 's' || news->size < NEWS_SHARE_HEAD)
		return true;
	const uint8_t *key = news->data, *items = key + NEWS_SHARE_HEAD;
	const size_t size = news->size - NEWS_SHARE_HEAD;
	if (!account_record_lists(&own.record, key) ||
		!account_is_signed(key + ENDPOINT_KEY_SIZE, NEWS_SHARE_CONTEXT, items, size, key))
		return false;
	return contacts_merge(op->contacts, items, size, &why) == 0
		       ? true
		       : operation_fail(op, false, why);
}

bool news_receive(struct operation *op, const struct mail_person *from,
	const struct letter_content *content, char card[static ENDPOINT_CONTACT_TEXT_SIZE])
{
	struct account_record record;
	const bool has_record =
		content->record_size > 0 &&
		account_record_parse(&record, content->record, content->record_size);
	char error[CONTACTS_ERROR_SIZE];
	bool result = false;
	const struct contacts *book;

	card[0] = 0;
	if (op->joins ? state_is_own(&op->br->state, from->identity)
		      : memcmp(from->identity, op->self.identity_key, MAIL_KEY_SIZE) == 0)
		return hear_device(op, has_record ? &record : NULL, content);
	if (!has_record)
		return result;
	if (contacts_hold(op->contacts, &book, error) != 0) // the trust check reports that
		return false;
	const struct contacts_entry *entry = contacts_find_identity(book, from->identity);
	if (entry != NULL)
		result = follow_contact(op, book, entry, &record, content->kind == 'm');
	else
		memcpy(card, record.card, sizeof(record.card));
	contacts_release(book);
	return result;
}
