// SPDX-License-Identifier: BSD-3-Clause
// See contacts_keys.h. A mark's value holds one whole key at most, so the other key of a pair is
// named by its stem.
#include "endpoint/account/contacts_keys.h"

#include "endpoint/account/private.h"

#include <stdio.h>

enum { RETIRED_MAX = 32 };     // keys of one contact
enum { STRANGERS_MAX = 1000 }; // who have written to a former card, and may become contacts

#define GUESS "?"

char *contacts_stem(const uint8_t *identity_key, char value[static MARK_VALUE_SIZE])
{
	marks_key(identity_key, value);
	value[CONTACTS_STEM] = 0;
	return value;
}

const struct contacts_entry *contacts_find_stem(const struct contacts *book, const char *stem)
{
	char value[MARK_VALUE_SIZE];

	for (size_t i = 0; i < book->count; i++)
		if (strncmp(marks_key(book->entries[i].identity_key, value), stem, CONTACTS_STEM) ==
			0)
			return &book->entries[i];
	return NULL;
}

// ---- keys of contacts ----

static char *kind_of(const uint8_t *identity_key, char kind[static MARK_KIND_SIZE])
{
	char value[MARK_VALUE_SIZE];

	snprintf(kind, MARK_KIND_SIZE, MARK_WAS "%.*s", CONTACTS_STEM,
		marks_key(identity_key, value));
	return kind;
}

bool contacts_is_retired(const struct contacts *book, const uint8_t *identity_key)
{
	char value[MARK_VALUE_SIZE];

	return marks_has(&book->marks, MARK_RETIRED, marks_key(identity_key, value)) &&
	       contacts_find_identity(book, identity_key) == NULL;
}

const struct contacts_entry *contacts_find_account(
	const struct contacts *book, const uint8_t *identity_key)
{
	const struct contacts_entry *entry = contacts_find_identity(book, identity_key);
	char value[MARK_VALUE_SIZE];
	size_t at;

	if (entry != NULL || !contacts_is_retired(book, identity_key))
		return entry;
	marks_key(identity_key, value);
	(void)marks_range(&book->marks, MARK_WAS, "", &at);
	for (; entry == NULL && at < book->marks.count; at++)
		if (strcmp(book->marks.all[at].value, value) == 0)
			entry = contacts_find_stem(
				book, book->marks.all[at].kind + strlen(MARK_WAS));
	return entry;
}

bool contacts_former_key(const struct contacts *book, const uint8_t *identity_key, unsigned number,
	uint8_t out[static ENDPOINT_KEY_SIZE])
{
	char kind[MARK_KIND_SIZE];
	size_t at;

	return number < marks_range(&book->marks, kind_of(identity_key, kind), "", &at) &&
	       identity_key_parse(book->marks.all[at + number].value, out);
}

int contacts_retire(struct contacts *book, const uint8_t *former, const uint8_t *identity_key,
	struct reason *why)
{
	char kind[MARK_KIND_SIZE], value[MARK_VALUE_SIZE];
	size_t at;
	const size_t count = marks_range(&book->marks, kind_of(identity_key, kind), "", &at);
	const bool is_kept =
		marks_has(&book->marks, kind, marks_key(former, value)) || count < RETIRED_MAX;
	const int result = contacts_mark(book, kind, value, is_kept, why);

	return result != 0 ? result : contacts_mark(book, MARK_RETIRED, value, is_kept, why);
}

void contacts_forget_keys(struct contacts *book, const uint8_t *identity_key, bool has_successor)
{
	char kind[MARK_KIND_SIZE], value[MARK_VALUE_SIZE];
	uint8_t key[ENDPOINT_KEY_SIZE];

	for (unsigned i = 0; !has_successor && contacts_former_key(book, identity_key, i, key); i++)
		(void)marks_set(&book->marks, MARK_RETIRED, marks_key(key, value), false);
	marks_clear(&book->marks, kind_of(identity_key, kind), "");
	marks_clear(&book->marks, MARK_KNOWS, contacts_stem(identity_key, value));
}

// ---- own keys: a contact without a mark knows those that the account began with ----

bool contacts_is_follower(const struct contacts *book, const uint8_t *identity_key)
{
	char value[MARK_VALUE_SIZE];
	size_t at;

	return marks_range(&book->marks, MARK_RANK, contacts_stem(identity_key, value), &at) > 0;
}

static char *pair_of(
	const uint8_t *identity_key, const uint8_t *own_key, char value[static MARK_VALUE_SIZE])
{
	char own[MARK_VALUE_SIZE];

	memcpy(contacts_stem(identity_key, value) + CONTACTS_STEM, contacts_stem(own_key, own),
		CONTACTS_STEM + 1);
	return value;
}

const struct card_keys *contacts_known_keys(
	const struct contacts *book, const uint8_t *identity_key, const struct keyring *ring)
{
	char value[MARK_VALUE_SIZE];
	size_t at;

	if (marks_range(&book->marks, MARK_KNOWS, contacts_stem(identity_key, value), &at) == 0)
		return &ring->keys[ring->count - 1];
	for (unsigned i = 1; i < ring->count; i++)
		if (marks_range(&book->marks, MARK_KNOWS,
			    pair_of(identity_key, ring->keys[i].identity_key, value), &at) > 0)
			return &ring->keys[i];
	return ring->keys;
}

static int make_known(
	struct contacts *book, const struct contacts_change *change, struct reason *why)
{
	char value[MARK_VALUE_SIZE];

	marks_clear(&book->marks, MARK_KNOWS, contacts_stem(change->identity_key, value));
	return contacts_mark(
		book, MARK_KNOWS, pair_of(change->identity_key, change->context, value), true, why);
}

static bool is_change(
	const struct contacts *book, const struct contacts_change *change, bool is_current)
{
	const uint8_t *key = change->identity_key;
	char value[MARK_VALUE_SIZE];
	size_t at;

	if (contacts_is_follower(book, key) ||
		marks_has(&book->marks, MARK_KNOWS, pair_of(key, change->context, value)))
		return false;
	if (marks_range(&book->marks, MARK_KNOWS, contacts_stem(key, value), &at) > 0)
		return is_current || strstr(book->marks.all[at].value, GUESS) != NULL;
	return contacts_find_identity(book, key) != NULL ||
	       (!is_current && marks_range(&book->marks, MARK_KNOWS, "", &at) <
				       book->count + STRANGERS_MAX);
}

int contacts_note_known(struct contacts_store *store, const uint8_t *identity_key,
	const uint8_t *own_key, bool is_current, struct reason *why)
{
	const struct contacts_change change = {
		.identity_key = identity_key, .context = own_key, .make = make_known};
	const struct contacts *book;
	const int result = contacts_hold(store, &book, reason_storage(why));

	if (result != 0)
		return reason_refine_storage(why, result);
	const bool changes = is_change(book, &change, is_current);
	contacts_release(book);
	return changes ? contacts_apply(store, &change, true, why) : 0;
}

int contacts_meet(struct contacts *book, const uint8_t *identity_key, struct reason *why)
{
	char error[IDENTITY_ERROR_SIZE], value[MARK_VALUE_SIZE];
	uint8_t own_key[ENDPOINT_KEY_SIZE];
	struct identity own;
	int result = 0;
	size_t at;

	if (marks_range(&book->marks, MARK_KNOWS, contacts_stem(identity_key, value), &at) == 0 &&
		identity_read(&own, book->storage, error) == 0 &&
		card_keys_are_replacement(own.identity_seed, own.delivery_seed)) {
		device_key(own.identity_seed, own_key);
		memcpy(strchr(pair_of(identity_key, own_key, value), 0), GUESS, sizeof(GUESS));
		result = contacts_mark(book, MARK_KNOWS, value, true, why);
	}
	identity_wipe(&own);
	return result;
}
