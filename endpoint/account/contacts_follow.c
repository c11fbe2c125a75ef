// SPDX-License-Identifier: BSD-3-Clause
// See contacts_follow.h. The facts are marks, so a new device gets them with the contacts. A
// mark's value begins with the start of the identity key, and a long rank takes several marks.
#include "endpoint/account/contacts_follow.h"

#include "endpoint/account/private.h"
#include "endpoint/account/threads.h"
#include "lib/crypto/blake3.h"
#include "lib/wire/base64.h"

#include <sodium.h>

#include <assert.h>

enum { STEM = CONTACTS_STEM, PIECE = 23, FORMERS_MAX = 16 };

static_assert(ACCOUNT_RANK_SIZE % PIECE == 0, "a rank has whole pieces");
static_assert(sizeof(struct account_heir) == PIECE, "an heir is one");

static char *value_of(const uint8_t *identity_key, size_t number, const uint8_t *piece,
	char value[static MARK_VALUE_SIZE])
{
	contacts_stem(identity_key, value)[STEM] = (char)('0' + number);
	sodium_bin2base64(value + STEM + 1, MARK_VALUE_SIZE - STEM - 1, piece, PIECE,
		sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	return value;
}

// Reads the pieces of one kind, and returns their number.
static unsigned read_pieces(const struct contacts *book, const char *kind,
	const uint8_t *identity_key, void *out, size_t room)
{
	char prefix[MARK_VALUE_SIZE];
	size_t at, size, i;
	const size_t count =
		marks_range(&book->marks, kind, contacts_stem(identity_key, prefix), &at);

	for (i = 0; i < count && i < room / PIECE; i++) {
		const char *text = book->marks.all[at + i].value + STEM + 1;
		(void)base64_decode_public(
			text, strlen(text), (uint8_t *)out + i * PIECE, PIECE, &size);
	}
	return (unsigned)i;
}

static void read_known(const struct contacts *book, const uint8_t *key, struct account_heirs *out)
{
	memset(out, 0, sizeof(*out));
	(void)read_pieces(book, MARK_RANK, key, &out->rank, sizeof(out->rank));
	out->count = read_pieces(book, MARK_HEIR, key, out->all, sizeof(out->all));
}

enum account_order contacts_compare(const struct contacts *book, const uint8_t *identity_key,
	const struct account_record *record)
{
	struct account_heirs known;

	read_known(book, identity_key, &known);
	return account_heirs_follow(&known, record);
}

uint32_t contacts_record_time(const struct contacts *book, const uint8_t *identity_key)
{
	struct account_heirs known;

	read_known(book, identity_key, &known);
	return account_rank_number(&known.rank);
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

	marks_clear(&book->marks, MARK_RANK, contacts_stem(identity_key, prefix));
	marks_clear(&book->marks, MARK_HEIR, prefix);
	marks_clear(&book->marks, MARK_FORMER, prefix);
}

// ---- following ----

// Returns the contact who has pinned the record's first key, or NULL.
static const struct contacts_entry *find_pinned(
	const struct contacts *book, const struct account_record *record)
{
	const struct account_rank rank = account_record_rank(record);
	const struct contacts_entry *entry = NULL;
	char value[MARK_VALUE_SIZE];
	size_t at;

	value_of(record->keys[0], 0, rank.bytes, value);
	for (size_t left = marks_range(&book->marks, MARK_RANK, "", &at); left > 0 && entry == NULL;
		left--, at++)
		if (memcmp(book->marks.all[at].value + STEM, value + STEM,
			    1 + ACCOUNT_ROOT_SIZE * 4 / 3) == 0)
			entry = contacts_find_stem(book, book->marks.all[at].value);
	return entry;
}

const struct contacts_entry *contacts_find_replaced(
	const struct contacts *book, const struct account_record *record)
{
	const bool is_known = contacts_find_identity(book, record->keys[0]) != NULL;
	const struct contacts_entry *entry = NULL;

	if (record->key_count == 1 || contacts_is_retired(book, record->keys[0]))
		return NULL;
	for (unsigned i = 1; entry == NULL && i < record->key_count; i++)
		entry = (is_known ? contacts_find_identity : contacts_find_account)(
			book, record->keys[i]);
	return entry != NULL || is_known ? entry : find_pinned(book, record);
}

// Returns the contact if the change has a higher rank for it, and else NULL.
static const struct contacts_entry *outranked(
	const struct contacts *book, const struct contacts_change *change)
{
	return contacts_compare(book, change->identity_key, change->context) == ACCOUNT_NEWER &&
			       (contacts_is_follower(book, change->identity_key) ||
				       account_record_has_key(
					       change->context, change->identity_key))
		       ? contacts_find_identity(book, change->identity_key)
		       : NULL;
}

static int put_known(struct contacts *book, const uint8_t *key, const struct account_heirs *known,
	struct reason *why)
{
	const struct account_rank *rank = &known->rank;
	char value[MARK_VALUE_SIZE];
	int result = 0;

	marks_clear(&book->marks, MARK_RANK, contacts_stem(key, value));
	marks_clear(&book->marks, MARK_HEIR, value);
	for (size_t at = 0; result == 0 && !sodium_is_zero(rank->bytes + at, sizeof(*rank) - at);
		at += PIECE)
		result = contacts_mark(book, MARK_RANK,
			value_of(key, at / PIECE, rank->bytes + at, value), true, why);
	for (unsigned i = 0; result == 0 && i < known->count; i++)
		result = contacts_mark(book, MARK_HEIR,
			value_of(key, 0, (const uint8_t *)&known->all[i], value), true, why);
	return result;
}

// Copies the marks of a key to another one, or removes them if `to` is NULL.
static int move_marks(struct contacts *book, const uint8_t *key, const char *to, struct reason *why)
{
	static const char *const kinds[] = {MARK_BLOCKED, MARK_CHANGED, MARK_CONFIRMED,
		MARK_FORMAT_2, MARK_HYBRID, MARK_NAMED, MARK_RELAY};
	char from[MARK_VALUE_SIZE];
	int result = contacts_move_versions(book, marks_key(key, from), to, why);

	for (size_t i = 0; result == 0 && i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (marks_has(&book->marks, kinds[i], from))
			result = contacts_mark(
				book, kinds[i], to != NULL ? to : from, to != NULL, why);
	return result;
}

static int retire_all(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct account_record *record = change->context;
	uint8_t former[ENDPOINT_KEY_SIZE];
	int result = 0;

	for (unsigned i = 1; result == 0 && i < record->key_count; i++)
		if (contacts_find_account(book, record->keys[i]) == NULL)
			result = contacts_retire(book, record->keys[i], record->keys[0], why);
	for (unsigned i = 0;
		result == 0 && contacts_former_key(book, change->identity_key, i, former); i++)
		result = contacts_retire(book, former, record->keys[0], why);
	return result;
}

// Drops the entry under which the new card was stored before its record came. Its stricter settings
// stay.
static int absorb(
	struct contacts *book, struct contacts_entry *entry, const uint8_t *key, struct reason *why)
{
	const struct contacts_entry *duplicate = contacts_find_identity(book, key);
	char value[MARK_VALUE_SIZE];

	if (duplicate == NULL)
		return 0;
	entry->hidden |= duplicate->hidden;
	entry->covered |= duplicate->covered;
	const bool is_relayed = duplicate->relayed;
	const int result = contacts_drop(book, duplicate, why);
	return result < 0 ? result
			  : contacts_mark(book, MARK_RELAY, marks_key(key, value), is_relayed, why);
}

// Gives a contact new keys. The former key keeps its marks until the card is written.
static int make_keys(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	const struct contacts_entry *entry = outranked(book, change);
	const uint8_t *former = change->identity_key, *key = change->contact->identity_key;
	struct account_heirs known;
	char value[MARK_VALUE_SIZE];

	if (entry == NULL)
		return 0;
	read_known(book, former, &known);
	int result = absorb(book, &book->entries[entry - book->entries], key, why);
	if (result == 0)
		result = move_marks(book, former, marks_key(key, value), why);
	if (result == 0)
		result = put_known(book, key, &known, why);
	if (result == 0)
		result = contacts_retire(book, former, key, why);
	if (result == 0)
		result = retire_all(book, change, why);
	if (result == 0)
		result = threads_forget(book->storage, former, reason_storage(why));
	return result != 0 ? result
			   : contacts_put_card(book, contacts_find_identity(book, former),
				     change->contact, why);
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
	if (marks_range(&book->marks, MARK_FORMER, contacts_stem(old.identity_key, value), &at) <
		FORMERS_MAX)
		result = contacts_mark(book, MARK_FORMER, former_of(&old, value), true, why);
	(void)marks_set(&book->marks, MARK_FORMER, former_of(change->contact, value), false);
	return result != 0 ? result : contacts_put_card(book, entry, change->contact, why);
}

static int make_rank(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	struct account_heirs known;
	uint8_t former[ENDPOINT_KEY_SIZE];

	if (outranked(book, change) == NULL)
		return 0;
	for (unsigned i = 0; contacts_former_key(book, change->identity_key, i, former); i++) {
		if (!contacts_is_retired(book, former))
			continue;
		(void)move_marks(book, former, NULL, why);
		contacts_forget_record(book, former);
		contacts_forget_keys(book, former, true);
	}
	const int result = retire_all(book, change, why); // the user may have stored the new card
	read_known(book, change->identity_key, &known);
	(void)account_heirs_follow(&known, change->context);
	return result != 0 ? result : put_known(book, change->identity_key, &known, why);
}

int contacts_follow(struct contacts_store *store, const uint8_t *identity_key,
	const struct account_record *record, const struct endpoint_contact *card,
	struct reason *why)
{
	const bool has_new_keys = memcmp(identity_key, card->identity_key, ENDPOINT_KEY_SIZE) != 0;
	struct contacts_change change = {.identity_key = identity_key,
		.contact = card,
		.context = record,
		.make = has_new_keys ? make_keys : make_move};
	// The rank is written last, so that the same record finishes the move after a crash.
	const int result = record->has_moved ? contacts_apply(store, &change, true, why) : 0;

	change.identity_key = card->identity_key;
	change.make = make_rank;
	return result != 0 ? result : contacts_apply(store, &change, true, why);
}
