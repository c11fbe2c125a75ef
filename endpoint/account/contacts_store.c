// SPDX-License-Identifier: BSD-3-Clause
// Snapshots of the contacts book; see struct contacts_store in contacts.h.
#include "endpoint/account/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

void contacts_release(const struct contacts *snapshot)
{
	struct contacts *book = (struct contacts *)snapshot;

	if (book == NULL || --book->references > 0)
		return;
	contacts_free(book);
	free(book);
}

void contacts_store_clear(struct contacts_store *store)
{
	contacts_release(store->newest);
	store->newest = NULL;
}

// Returns a deep copy with one reference, or NULL without memory.
static struct contacts *copy(const struct contacts *from)
{
	const size_t marks = from->marks.count;
	struct contacts *to = malloc(sizeof(*to));

	if (to == NULL)
		return NULL;
	*to = *from;
	to->references = 1;
	to->entries = NULL;
	to->count = 0;
	to->index = (struct contacts_index){0};
	to->marks.capacity = marks + 1;
	to->marks.all = malloc(to->marks.capacity * sizeof(struct mark));
	bool whole = to->marks.all != NULL && contacts_reserve(to, from->count + 1);
	for (size_t i = 0; whole && i < marks; i++)
		to->marks.all[i] = from->marks.all[i];
	for (size_t i = 0; whole && i < from->count; i++) {
		to->entries[to->count++] = from->entries[i];
		to->entries[i].card = strdup(from->entries[i].card);
		whole = to->entries[i].card != NULL;
		contacts_index_add(to, i);
	}
	if (whole)
		return to;
	contacts_release(to);
	return NULL;
}

int contacts_commit(struct contacts_store *store, struct contacts *draft, int result)
{
	if (result != 0) {
		contacts_release(draft);
		return result;
	}
	contacts_store_clear(store);
	draft->version = ++store->version;
	store->newest = draft;
	return 0;
}

static bool differs(
	const struct contacts_store *store, enum contacts_record record, const char *name)
{
	const bool may = store->changed == NULL || store->changed(store->storage->context, name);
	return store->newest == NULL || (may && !contacts_match_storage(store->newest, record));
}

// Asks for changes before it reads, so the next call notices a change during the read.
static int refresh(struct contacts_store *store, char error[CONTACTS_ERROR_SIZE])
{
	const struct contacts *old = store->newest;
	const bool cards = differs(store, CONTACTS_CARDS, CONTACTS_RECORD);
	const bool marks = differs(store, CONTACTS_MARKS, MARKS_RECORD);
	const bool keeps_cards = !cards && !old->uses_names;

	if (!cards && !marks && (keeps_cards || !differs(store, CONTACTS_NAMES, NAMES_RECORD)))
		return 0;
	struct contacts *book = keeps_cards ? copy(old) : malloc(sizeof(*book));
	contacts_store_clear(store); // an outdated snapshot must not outlast a failure
	if (book == NULL)
		return contacts_fail(error, -ENOMEM, "there is no memory");
	const int result = keeps_cards ? contacts_read(book, CONTACTS_MARKS, error)
				       : contacts_load(book, store->storage, error);
	book->references = 1;
	return contacts_commit(store, book, result);
}

int contacts_hold(
	struct contacts_store *store, const struct contacts **out, char error[CONTACTS_ERROR_SIZE])
{
	const int result = refresh(store, error);

	if (store->newest != NULL)
		store->newest->references++;
	*out = store->newest;
	return result;
}

uint64_t contacts_version(struct contacts_store *store)
{
	char error[CONTACTS_ERROR_SIZE];
	return refresh(store, error) == 0 ? store->version : 0;
}

int contacts_draft(
	struct contacts_store *store, struct contacts **out, char error[CONTACTS_ERROR_SIZE])
{
	const int result = refresh(store, error);

	*out = store->newest != NULL ? copy(store->newest) : NULL;
	return result != 0 || *out != NULL ? result
					   : contacts_fail(error, -ENOMEM, "there is no memory");
}
