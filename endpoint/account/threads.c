// SPDX-License-Identifier: BSD-3-Clause
// See threads.h. The record is MAGIC and the entries.
#include "endpoint/account/threads.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME  "threads"
#define MAGIC "blindrelay-threads 1\n"

enum {
	HEADER = sizeof(MAGIC) - 1,
	ENTRY = sizeof(struct threads_entry),
	RECORD_MAX = HEADER + ENTRY * (THREADS_OF_STRANGERS + THREADS_OF_OTHERS),
	HOUR_S = 3600,
};
static_assert(ENTRY == 132, "a stored format");

static bool same(const uint8_t *a, const uint8_t *b)
{
	return memcmp(a, b, ENDPOINT_KEY_SIZE) == 0;
}

static bool has_key(const struct threads_entry *entry)
{
	return !sodium_is_zero(entry->key, sizeof(entry->key));
}

static bool is_outgoing(const struct threads_entry *entry)
{
	return entry->kind == THREADS_OUTGOING;
}

// Returns 0, also for a record that is missing or damaged, or a negative errno.
static int read_all(struct threads *threads, const struct br_storage *storage, char *error)
{
	*threads = (struct threads){0};
	const int result =
		record_read(storage, NAME, RECORD_MAX, &threads->record, &threads->size, error);
	if (threads->size >= HEADER && memcmp(threads->record, MAGIC, HEADER) == 0) {
		threads->entries = (struct threads_entry *)(threads->record + HEADER);
		threads->count = (threads->size - HEADER) / ENTRY;
	}
	return result == -ENOENT || result == -EFBIG ? 0 : result;
}

static int write_all(const struct threads *threads, const struct br_storage *storage, char *error)
{
	return record_write(storage, NAME, threads->record, HEADER + threads->count * ENTRY, error);
}

void threads_free(struct threads *threads)
{
	record_free(threads->record, threads->size);
	*threads = (struct threads){0};
}

// Wipes old keys, and removes old entries. Returns true if it has changed anything. A key from the
// future is wiped too, because a clock that was ahead must not keep it alive.
static bool expire(struct threads *threads, uint64_t now)
{
	const size_t count = threads->count;
	bool wiped = false;

	threads->count = 0;
	for (size_t i = 0; i < count; i++) {
		struct threads_entry *entry = &threads->entries[i];
		const int64_t hour = entry->hour[0] << 16 | entry->hour[1] << 8 | entry->hour[2];
		const int64_t age = (int64_t)now - hour * HOUR_S;
		const int64_t life = is_outgoing(entry) ? THREADS_SEND_S : THREADS_RECEIVE_S;
		if (has_key(entry) && (age >= life || age < -HOUR_S)) {
			sodium_memzero(entry->key, sizeof(entry->key));
			wiped = true;
		}
		if (llabs(age) < THREADS_REMEMBER_S)
			threads->entries[threads->count++] = *entry;
	}
	return wiped || threads->count < count;
}

void threads_load(struct threads *threads, const struct br_storage *storage, uint64_t now)
{
	char error[RECORD_ERROR_SIZE];

	(void)read_all(threads, storage, error);
	const int lock = expire(threads, now) ? record_lock(storage, NAME, error) : -1;
	if (lock < 0)
		return;
	threads_free(threads);
	(void)read_all(threads, storage, error);
	if (expire(threads, now))
		(void)write_all(threads, storage, error); // or the next call does it
	record_unlock(storage, lock);
}

const uint8_t *threads_sending_key(const struct threads *threads, const uint8_t *own_identity,
	const struct endpoint_contact *to, bool *hybrid)
{
	*hybrid = false;
	for (size_t i = 0; i < threads->count; i++) {
		const struct threads_entry *entry = &threads->entries[i];
		if (!same(entry->identity_key, to->identity_key))
			continue;
		*hybrid = true;
		if (is_outgoing(entry) && has_key(entry) &&
			same(entry->own_identity, own_identity) &&
			same(entry->delivery_key, to->peer.delivery_key))
			return entry->key;
	}
	return NULL;
}

bool threads_receives(const struct threads_entry *entry, const uint8_t *own_identity,
	const struct endpoint_peer *from)
{
	return !is_outgoing(entry) && same(entry->delivery_key, from->delivery_key) &&
	       same(entry->own_identity, own_identity) && has_key(entry);
}

static int prepend(
	struct threads *threads, const struct threads_entry *entry, uint64_t now, char *error)
{
	const size_t count = threads->count + 1, size = HEADER + count * ENTRY;
	char *record = malloc(size);

	if (record == NULL) {
		snprintf(error, RECORD_ERROR_SIZE, "there is no memory");
		return -ENOMEM;
	}
	struct threads_entry *entries = (struct threads_entry *)(record + HEADER);
	memcpy(record, MAGIC, HEADER);
	entries[0] = *entry;
	for (unsigned i = 0; i < 3; i++)
		entries[0].hour[i] = (uint8_t)(now / HOUR_S >> (16 - 8 * i));
	for (size_t i = 1; i < count; i++)
		entries[i] = threads->entries[i - 1];
	threads_free(threads);
	*threads = (struct threads){entries, count, record, size};
	return 0;
}

// Applies the limits after prepend. Strangers have a limit of their own, so they displace only
// each other.
static void trim(struct threads *threads, const struct contacts *contacts)
{
	const struct threads_entry *added = &threads->entries[0];
	const size_t per_peer = is_outgoing(added) ? 1 : THREADS_PER_SENDER;
	size_t kept = 0, of_peer = 0, of_strangers = 0, of_others = 0;

	for (size_t i = 0; i < threads->count; i++) {
		struct threads_entry *entry = &threads->entries[i];
		if (is_outgoing(entry) == is_outgoing(added) &&
			same(entry->identity_key, added->identity_key) && ++of_peer > per_peer)
			continue;
		if (entry->kind == THREADS_FROM_STRANGER &&
			contacts_find_identity(contacts, entry->identity_key) != NULL)
			entry->kind = THREADS_FROM_CONTACT;
		if (entry->kind == THREADS_FROM_STRANGER ? ++of_strangers <= THREADS_OF_STRANGERS
							 : ++of_others <= THREADS_OF_OTHERS)
			threads->entries[kept++] = *entry;
	}
	threads->count = kept;
}

int threads_add(const struct br_storage *storage, const struct contacts *contacts,
	const struct threads_entry *entry, uint64_t now, char error[RECORD_ERROR_SIZE])
{
	struct threads threads;
	const int lock = record_lock(storage, NAME, error);

	if (lock < 0)
		return lock;
	int result = read_all(&threads, storage, error);
	expire(&threads, now);
	if (result == 0)
		result = prepend(&threads, entry, now, error);
	if (result == 0) {
		trim(&threads, contacts);
		result = write_all(&threads, storage, error);
	}
	threads_free(&threads);
	record_unlock(storage, lock);
	return result;
}

int threads_forget(const struct br_storage *storage, const uint8_t *identity_key,
	char error[RECORD_ERROR_SIZE])
{
	struct threads threads;

	if (record_is_missing(storage, NAME))
		return 0;
	const int lock = record_lock(storage, NAME, error);
	if (lock < 0)
		return lock;
	int result = read_all(&threads, storage, error);
	const size_t count = threads.count;
	threads.count = 0;
	for (size_t i = 0; i < count; i++)
		if (!same(threads.entries[i].identity_key, identity_key))
			threads.entries[threads.count++] = threads.entries[i];
	if (threads.count < count)
		result = write_all(&threads, storage, error);
	threads_free(&threads);
	record_unlock(storage, lock);
	return result;
}
