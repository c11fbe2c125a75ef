// SPDX-License-Identifier: BSD-3-Clause
// See contacts_follow.h. Both facts are marks, so a new device gets them with the contacts. A
// mark's value begins with the start of the identity key, and a long rank takes several marks.
#include "endpoint/account/contacts_follow.h"

#include "endpoint/account/private.h"
#include "lib/crypto/blake3.h"
#include "lib/wire/base64.h"

#include <sodium.h>

#include <assert.h>

enum { STEM = 11, PIECE = 23, FORMERS_MAX = 16 };

static_assert(ACCOUNT_RANK_SIZE % PIECE == 0, "a rank has whole pieces");

static char *prefix_of(const uint8_t *identity_key, char value[static MARK_VALUE_SIZE])
{
	marks_key(identity_key, value);
	value[STEM] = 0;
	return value;
}

static char *value_of(const uint8_t *identity_key, size_t number, const uint8_t *piece,
	char value[static MARK_VALUE_SIZE])
{
	prefix_of(identity_key, value)[STEM] = (char)('0' + number);
	sodium_bin2base64(value + STEM + 1, MARK_VALUE_SIZE - STEM - 1, piece, PIECE,
		sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	return value;
}

struct account_rank contacts_rank(const struct contacts *book, const uint8_t *identity_key)
{
	struct account_rank rank = {0};
	char prefix[MARK_VALUE_SIZE];
	size_t at, size;
	const size_t count =
		marks_range(&book->marks, MARK_RANK, prefix_of(identity_key, prefix), &at);

	for (size_t i = 0; i < count && i < ACCOUNT_RANK_SIZE / PIECE; i++) {
		const char *text = book->marks.all[at + i].value + STEM + 1;
		(void)base64_decode_public(
			text, strlen(text), rank.bytes + i * PIECE, PIECE, &size);
	}
	return rank;
}

static char *former_of(const struct endpoint_contact *card, char value[static MARK_VALUE_SIZE])
{
	char text[ENDPOINT_CONTACT_TEXT_SIZE] = "";
	uint8_t hash[BLAKE3_HASH_LENGTH];

	(void)endpoint_contact_format(card, text);
	blake3_hash(text, strlen(text), hash);
	return value_of(card->identity_key, 0, hash, value);
}

bool contacts_is_former(const struct contacts *book, const struct endpoint_contact *card)
{
	char value[MARK_VALUE_SIZE];

	return marks_has(&book->marks, MARK_FORMER, former_of(card, value));
}

void contacts_forget_record(struct contacts *book, const uint8_t *identity_key)
{
	char prefix[MARK_VALUE_SIZE];

	marks_clear(&book->marks, MARK_RANK, prefix_of(identity_key, prefix));
	marks_clear(&book->marks, MARK_FORMER, prefix);
}

// Returns the contact if the change has a higher rank for it, and else NULL.
static const struct contacts_entry *outranked(
	const struct contacts *book, const struct contacts_change *change)
{
	const struct account_rank known = contacts_rank(book, change->contact->identity_key);

	return account_rank_compare(change->context, &known) == ACCOUNT_NEWER
		       ? contacts_find_identity(book, change->contact->identity_key)
		       : NULL;
}

static int make_move(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_entry *entry = outranked(book, change);
	char value[MARK_VALUE_SIZE];
	size_t at;
	int result = 0;

	if (entry == NULL || memcmp(&entry->peer, &change->contact->peer, sizeof(entry->peer)) != 0)
		return 0;
	const struct endpoint_contact old = contacts_entry_card(entry);
	if (marks_range(&book->marks, MARK_FORMER, prefix_of(old.identity_key, value), &at) <
		FORMERS_MAX)
		result = contacts_mark(book, MARK_FORMER, former_of(&old, value), true, why);
	(void)marks_set(&book->marks, MARK_FORMER, former_of(change->contact, value), false);
	return result != 0 ? result : contacts_put_card(book, entry, change->contact, why);
}

static int make_rank(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct account_rank *rank = change->context;
	const uint8_t *key = change->contact->identity_key;
	char value[MARK_VALUE_SIZE];
	int result = 0;

	if (outranked(book, change) == NULL)
		return 0;
	marks_clear(&book->marks, MARK_RANK, prefix_of(key, value));
	for (size_t at = 0; result == 0 && !sodium_is_zero(rank->bytes + at, sizeof(*rank) - at);
		at += PIECE)
		result = contacts_mark(book, MARK_RANK,
			value_of(key, at / PIECE, rank->bytes + at, value), true, why);
	return result;
}

int contacts_follow(struct contacts_store *store, const struct account_record *record,
	const struct endpoint_contact *card, struct reason *why)
{
	const struct account_rank rank = account_record_rank(record);
	struct contacts_change change = {.contact = card, .context = &rank, .make = make_move};
	// The rank is written last, so that the same record finishes the move after a crash.
	const int result = record->has_moved ? contacts_apply(store, &change, true, why) : 0;

	change.make = make_rank;
	return result != 0 ? result : contacts_apply(store, &change, true, why);
}
