// SPDX-License-Identifier: BSD-3-Clause
// See mail_store.h.
#include "endpoint/mail/mail_store.h"

#include "endpoint/mail/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { NAME_SIZE = 16, RECORD_MAX = 256 << 20 };

static const char state_name[] = "letters", first_name[] = "sent-first";

// ---- records ----

void mail_store_fail(struct mail_store *store, int error, const char *name)
{
	const char *what = "does not fit into memory";
	char location[PATH_MAX];

	if (store->error != 0)
		return;
	if (error == -EPROTONOSUPPORT)
		what = "was written by a later release: use that release";
	else if (error == -EBADMSG && name == state_name)
		what = "is damaged: restore it from a backup, or remove it; if you remove it, "
		       "letters now on their way to you cannot be opened";
	else if (error == -EBADMSG && strstr(name, MAIL_ARCHIVE_PREFIX) == name)
		what = "is damaged: restore it from a backup, or remove it; if you remove it, an "
		       "old message may be shown again";
	else if (error == -EBADMSG)
		what = "is damaged: restore it from a backup, or remove it; if you remove it, the "
		       "messages in the outbox are lost";
	store->error = error;
	snprintf(store->message, sizeof(store->message), "%.380s %s",
		record_location(store->storage, name, location), what);
}

void mail_store_keep_copy(struct mail_store *store, bool keeps)
{
	record_free(store->copy.data, store->copy.size);
	store->copy = (struct mail_copy){.is_wanted = keeps};
}

// Frees the bytes of a record, or keeps them as the copy.
static void release(struct mail_store *store, const char *name, void *data, size_t size)
{
	if (store->copy.is_wanted && name == state_name && store->error == 0) {
		record_free(store->copy.data, store->copy.size);
		store->copy = (struct mail_copy){true, data, size};
	} else {
		record_free(data, size);
	}
}

// Compares by words, because WebAssembly's memcmp goes by bytes and is as slow as the checksum.
static bool is_copy(const struct mail_copy *copy, const char *data, size_t size)
{
	const char *known = copy->data;
	uint64_t difference = 0, a, b;
	size_t at = 0;

	if (size == 0 || size != copy->size)
		return false;
	for (; at + sizeof(a) <= size; at += sizeof(a)) {
		memcpy(&a, data + at, sizeof(a));
		memcpy(&b, known + at, sizeof(b));
		difference |= a ^ b;
	}
	return difference == 0 && memcmp(data + at, known + at, size - at) == 0;
}

void mail_store_get(
	struct mail_store *store, const char *name, struct mail_state *out, uint8_t *checksum)
{
	char *data = NULL;
	size_t size = 0;

	*out = (struct mail_state){0};
	if (store->error != 0)
		return;
	int result = record_read(store->storage, name, RECORD_MAX, &data, &size, store->message);
	if (result != 0) {
		store->error = result != -ENOENT ? result : 0;
		return;
	}
	result = is_copy(&store->copy, data, size)
			 ? mail_state_read_trusted(out, (const uint8_t *)data, size)
			 : mail_state_read(out, (const uint8_t *)data, size);
	if (result != 0)
		mail_store_fail(store, result, name);
	else if (size > 0 && checksum != NULL)
		memcpy(checksum, data + size - MAIL_KEY_SIZE, MAIL_KEY_SIZE);
	release(store, name, data, size);
}

void mail_store_put(struct mail_store *store, const char *name, const struct mail_state *state,
	const uint8_t *checksum)
{
	uint8_t *data = NULL;
	size_t size = 0;

	if (store->error != 0 || !store->writable)
		return;
	if (mail_state_write(state, &data, &size) != 0)
		mail_store_fail(store, -ENOMEM, name);
	else if (checksum == NULL ||
		 memcmp(checksum, data + size - MAIL_KEY_SIZE, MAIL_KEY_SIZE) != 0)
		store->error = record_write(store->storage, name, data, size, store->message);
	release(store, name, data, size);
}

void mail_store_yield(const struct mail_state *state)
{
	const struct mail_store *store = state->store;

	if (store != NULL && store->writable && store->yield != NULL)
		store->yield(store->context);
}

// ---- reply keys ----

static const char *replies_name(unsigned number, char name[static NAME_SIZE])
{
	snprintf(name, NAME_SIZE, "reply-keys-%u", number);
	return name;
}

static void unload_replies(struct mail_store *store)
{
	char name[NAME_SIZE];
	uint8_t *data = NULL;
	size_t size = 0;

	if (store->replies.changed && store->error == 0 && store->writable) {
		replies_name(store->replies_number, name);
		if (reply_book_write(&store->replies, &data, &size) != 0)
			mail_store_fail(store, -ENOMEM, name);
		else
			store->error =
				record_write(store->storage, name, data, size, store->message);
		record_free(data, size);
	}
	reply_book_free(&store->replies);
	store->replies_number = REPLY_NO_BOOK;
}

struct reply_book *mail_store_replies(struct mail_store *store, unsigned number)
{
	char name[NAME_SIZE], *data = NULL;
	size_t size = 0;

	if (store->replies_number == number)
		return &store->replies;
	unload_replies(store);
	store->replies_number = number;
	if (store->error != 0)
		return &store->replies;
	int result = record_read(store->storage, replies_name(number, name), RECORD_MAX, &data,
		&size, store->message);
	if (result != 0) {
		store->error = result != -ENOENT ? result : 0;
		return &store->replies;
	}
	result = reply_book_read(&store->replies, (const uint8_t *)data, size);
	record_free(data, size);
	// A damaged book is replaced, because contacts send again what does not open.
	if (result == -EBADMSG)
		store->replies.changed = true;
	else if (result != 0)
		mail_store_fail(store, result, name);
	return &store->replies;
}

// ---- pages ----

static const char *page_name(uint32_t number, char name[static NAME_SIZE])
{
	snprintf(name, NAME_SIZE, "sent-%u", number);
	return name;
}

static bool page_exists(const struct mail_store *store)
{
	return !sodium_is_zero(store->checksum, sizeof(store->checksum));
}

static void unload_page(const struct mail_state *state)
{
	struct mail_store *store = state->store;
	char name[NAME_SIZE];

	if (store->page.changed || (state->changed && page_exists(store)))
		mail_store_put(
			store, page_name(store->loaded, name), &store->page, store->checksum);
	mail_state_free(&store->page);
	memset(store->checksum, 0, sizeof(store->checksum));
	store->loaded = MAIL_NO_PAGE;
}

struct mail_state *mail_store_page(struct mail_state *state, uint32_t number)
{
	struct mail_store *store = state->store;
	char name[NAME_SIZE];

	if (store->loaded != number) {
		mail_store_yield(state);
		unload_page(state);
		mail_store_get(store, page_name(number, name), &store->page, store->checksum);
		store->loaded = number;
	}
	return &store->page;
}

struct mail_sent *mail_walk_next(struct mail_state *state, struct mail_walk *walk)
{
	if (state->store != NULL && walk->page < state->store->first)
		walk->page = state->store->first;
	for (; state->store != NULL && walk->page < state->pages &&
		(walk->end == 0 || walk->page < walk->end);
		walk->page++) {
		struct mail_state *page = mail_store_page(state, walk->page);
		if (walk->at < page->sent_count)
			return &page->sents[walk->at++];
		walk->at = 0;
	}
	walk->page = state->pages;
	return walk->at < state->sent_count ? &state->sents[walk->at++] : NULL;
}

static void index_page(struct mail_state *state, const struct mail_state *page, uint32_t number)
{
	if (!mail_cursors_add_page(state, page, number))
		mail_store_fail(state->store, -ENOMEM, state_name);
}

// Moves the oldest messages of the state into new pages. At least a page's worth stays.
static void add_pages(struct mail_state *state)
{
	struct mail_store *store = state->store;
	const uint32_t size = store->page_size != 0 ? store->page_size : MAIL_PAGE_SIZE;
	char name[NAME_SIZE];
	uint32_t moved = 0;

	for (; state->sent_count - moved >= 2 * size; moved += size) {
		const struct mail_state page = {.sents = state->sents + moved, .sent_count = size};
		mail_store_put(store, page_name(state->pages, name), &page, NULL);
		index_page(state, &page, state->pages++);
	}
	mail_remove_sents(state, 0, moved);
}

static bool holds(const struct mail_state *page, const struct mail_sent *sent)
{
	for (uint32_t i = 0; i < page->sent_count; i++)
		if (memcmp(page->sents[i].id, sent->id, MAIL_ID_SIZE) == 0 &&
			mail_same_person(&page->sents[i].to, &sent->to))
			return true;
	return false;
}

// Takes over the pages that are newer than the state, after a crash or from a backup.
static void adopt_pages(struct mail_state *state)
{
	for (;; state->pages++) {
		const struct mail_state *page = mail_store_page(state, state->pages);
		if (!page_exists(state->store))
			return;
		for (uint32_t at = 0; at < state->sent_count; at++) {
			uint32_t end = at;
			while (end < state->sent_count && holds(page, &state->sents[end]))
				end++;
			mail_remove_sents(state, at, end - at);
		}
		index_page(state, page, state->pages);
		state->changed = true;
	}
}

// Takes back removed pages that the user has restored. The next sweep indexes or removes them.
static void adopt_restored(struct mail_state *state)
{
	struct mail_store *store = state->store;
	const uint32_t first = store->first;

	for (; store->first > 0; store->first--) {
		(void)mail_store_page(state, store->first - 1);
		if (!page_exists(store))
			break;
	}
	if (store->first == first)
		return;
	mail_store_put(store, first_name, &(struct mail_state){.pages = store->first}, NULL);
	state->swept = 0;
	state->changed = true;
}

static void remove_pages_before(struct mail_store *store, uint32_t first)
{
	char name[NAME_SIZE];

	mail_store_put(store, first_name, &(struct mail_state){.pages = first}, NULL);
	for (; store->writable && store->error == 0 && store->first < first; store->first++)
		store->error = record_write(
			store->storage, page_name(store->first, name), NULL, 0, store->message);
}

uint32_t mail_store_sweep(struct mail_state *state,
	void (*age)(void *context, struct mail_state *state, struct mail_state *page),
	void *context)
{
	struct mail_store *store = state->store;
	uint32_t first = store->first, missing = 0;

	state->changed = true;
	while (state->cursor_count > 0)
		mail_remove_cursor(state, state->cursor_count - 1);
	for (uint32_t number = first; number < state->pages; number++) {
		struct mail_state *page = mail_store_page(state, number);
		if (!page_exists(store) && store->error == 0) {
			page->changed = true; // an empty record closes the gap for adopt_pages
			missing++;
		}
		age(context, state, page);
		index_page(state, page, number);
		if (number == first && page->sent_count == 0)
			first++;
	}
	mail_cursors_sort(state);
	unload_page(state);
	if (first > store->first)
		remove_pages_before(store, first);
	return missing;
}

// ---- the state ----

static int load(struct mail_store *store, struct mail_state *state, bool writable)
{
	const struct br_storage *storage = store->storage;
	struct mail_state removed;

	*store = (struct mail_store){.storage = storage,
		.page_size = store->page_size,
		.recent_rows = store->recent_rows,
		.yield = store->yield,
		.context = store->context,
		.copy = store->copy,
		.writable = writable,
		.lock = -1,
		.loaded = MAIL_NO_PAGE,
		.replies_number = REPLY_NO_BOOK};
	if (writable) {
		store->lock = record_lock(storage, state_name, store->message);
		store->error = store->lock < 0 ? store->lock : 0;
	}
	mail_store_get(store, state_name, state, NULL);
	state->store = store;
	mail_store_get(store, first_name, &removed, NULL);
	store->first = removed.pages;
	mail_state_free(&removed);
	if (state->pages < store->first)
		state->pages = store->first;
	adopt_restored(state);
	adopt_pages(state);
	unload_page(state);
	// Pages are added here, so the next step repeats an interrupted write and leaves no part of
	// it.
	if (writable)
		add_pages(state);
	mail_cursors_sort(state);
	if (writable) {
		mail_archive_reads(state);
		mail_archive_cursors(state);
	}
	return store->error != 0 ? mail_store_close(state) : 0;
}

int mail_store_open(struct mail_store *store, struct mail_state *state)
{
	return load(store, state, true);
}

int mail_store_read(struct mail_store *store, struct mail_state *state)
{
	return load(store, state, false);
}

int mail_store_close(struct mail_state *state)
{
	const struct mail_store *store = state->store;

	unload_page(state);
	unload_replies(state->store);
	if (state->changed)
		mail_store_put(state->store, state_name, state, NULL);
	mail_state_free(state);
	if (store->lock >= 0)
		record_unlock(store->storage, store->lock);
	return store->error;
}
