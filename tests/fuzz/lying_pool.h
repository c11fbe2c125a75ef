// SPDX-License-Identifier: BSD-3-Clause
// A librados in memory that gives back damaged values. It keeps what is written, compares nothing,
// and completes each operation at once. One thread at a time may use it.
#pragma once

#include "services/store/rados/transaction.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { LIAR_ENTRIES = 256, LIAR_KEYS = 16 };

// The key "" holds the data of an object.
static struct liar_entry {
	char object[TRANSACTION_NAME_SIZE], key[TRANSACTION_KEY_SIZE];
	uint8_t *bytes;
	size_t size;
} liar_entries[LIAR_ENTRIES];
static unsigned liar_count;
// Each value that is read takes four bytes: how to damage it, where (2), and with what.
static const uint8_t *liar_input;
static size_t liar_left;

struct liar_operation {
	struct liar_entry keys[LIAR_KEYS]; // wanted, or to be written
	unsigned count, next;
	uint64_t offset;
	char *out;
	size_t out_size, *got;
};

static struct liar_entry *liar_find(const char *object, const char *key)
{
	for (struct liar_entry *entry = liar_entries; entry < liar_entries + liar_count; entry++)
		if (strcmp(entry->object, object) == 0 && strcmp(entry->key, key) == 0)
			return entry;
	return NULL;
}

// Forgets all but the first entries.
static void liar_forget(unsigned kept)
{
	for (; liar_count > kept; liar_count--)
		free(liar_entries[liar_count - 1].bytes);
}

static uint8_t *liar_copy(const struct liar_entry *entry, size_t *size)
{
	uint8_t how[4] = {0};
	if (liar_left >= sizeof(how)) {
		memcpy(how, liar_input, sizeof(how));
		liar_input += sizeof(how);
		liar_left -= sizeof(how);
	}
	const size_t own = entry ? entry->size : 0, at = (size_t)how[1] << 8 | how[2];
	*size = how[0] % 4 == 2 ? at % (own + 64) : own;
	uint8_t *bytes = malloc(*size); // exactly, so that the sanitizer sees a read behind it
	memset(bytes, how[3], *size);
	if (own > 0)
		memcpy(bytes, entry->bytes, own < *size ? own : *size);
	if (how[0] % 4 == 1 && own > 0)
		bytes[at % own] = how[3];
	return bytes;
}

static void *liar_create(void)
{
	return calloc(1, sizeof(struct liar_operation));
}

static void liar_release(void *operation)
{
	struct liar_operation *own = operation;
	for (unsigned i = 0; i < own->count; i++)
		free(own->keys[i].bytes);
	free(own);
}

static void liar_add(
	struct liar_operation *operation, const char *key, const char *bytes, size_t size)
{
	if (operation->count == LIAR_KEYS)
		return;
	struct liar_entry *entry = &operation->keys[operation->count++];
	snprintf(entry->key, sizeof(entry->key), "%s", key);
	entry->bytes = size ? memcpy(malloc(size), bytes, size) : NULL;
	entry->size = size;
}

// ---- reading ----

static void liar_want(
	void *operation, const char *const *keys, size_t count, void **values, int *result)
{
	(void)result;
	for (size_t i = 0; i < count; i++)
		liar_add(operation, keys[i], NULL, 0);
	*values = operation;
}

// Finds one key, which is another machine's in the object `clocks`.
static void liar_scan(void *operation, const char *after, const char *prefix, uint64_t most,
	void **values, unsigned char *more, int *result)
{
	(void)after, (void)prefix, (void)most, (void)more;
	liar_want(operation, (const char *[]){"0123456789abcdef"}, 1, values, result);
}

static void liar_read(
	void *operation, uint64_t offset, size_t size, char *out, size_t *got, int *result)
{
	struct liar_operation *own = operation;
	(void)result;
	own->offset = offset;
	own->out = out;
	own->out_size = size;
	own->got = got;
}

static int liar_run_read(void *operation, void *io, void *completion, const char *object, int flags)
{
	struct liar_operation *own = operation;
	size_t size;
	(void)io, (void)completion, (void)flags;
	for (struct liar_entry *key = own->keys; key < own->keys + own->count; key++)
		key->bytes = liar_copy(liar_find(object, key->key), &key->size);
	if (!own->out)
		return 0;
	uint8_t *data = liar_copy(liar_find(object, ""), &size);
	size = size > own->offset ? size - own->offset : 0;
	*own->got = size < own->out_size ? size : own->out_size;
	if (*own->got > 0)
		memcpy(own->out, data + own->offset, *own->got);
	free(data);
	return 0;
}

static int liar_next(void *values, char **key, char **bytes, size_t *key_size, size_t *size)
{
	struct liar_operation *own = values;
	*key = NULL;
	if (own->next == own->count)
		return 0;
	struct liar_entry *entry = &own->keys[own->next++];
	*key = entry->key;
	*key_size = strlen(entry->key);
	*bytes = (char *)entry->bytes;
	*size = entry->size;
	return 0;
}

// ---- writing ----

static void liar_set(void *operation, const char *const *keys, const char *const *values,
	const size_t *sizes, size_t count)
{
	for (size_t i = 0; i < count; i++)
		liar_add(operation, keys[i], values[i], sizes[i]);
}

static void liar_remove_keys(void *operation, const char *const *keys, size_t count)
{
	for (size_t i = 0; i < count; i++)
		liar_add(operation, keys[i], NULL, 0);
}

static void liar_write(void *operation, const char *bytes, size_t size, uint64_t offset)
{
	if (offset == 0)
		liar_add(operation, "", bytes, size);
}

static int liar_run_write(
	void *operation, void *io, void *completion, const char *object, time_t *changed, int flags)
{
	struct liar_operation *own = operation;
	(void)io, (void)completion, (void)changed, (void)flags;
	for (struct liar_entry *key = own->keys; key < own->keys + own->count; key++) {
		struct liar_entry *entry = liar_find(object, key->key);
		if (entry)
			free(entry->bytes);
		else if (liar_count < LIAR_ENTRIES)
			entry = &liar_entries[liar_count++];
		else
			return -ENOSPC;
		*entry = *key;
		snprintf(entry->object, sizeof(entry->object), "%s", object);
		key->bytes = NULL;
	}
	return 0;
}

static int liar_completion(void *context, rados_callback_t callback, void **completion)
{
	(void)context, (void)callback;
	*completion = liar_entries;
	return 0;
}

// It stands in for functions of any type.
__attribute__((no_sanitize("function"))) static int liar_nothing(void)
{
	return 0;
}

// Fills `librados`. All other functions do nothing, and succeed.
static void liar_install(void)
{
#define LIAR_NOTHING(name) librados.name = (__typeof__(librados.name))(void (*)(void))liar_nothing;
	LIBRADOS_FUNCTIONS(LIAR_NOTHING)
	librados.aio_create_completion2 = liar_completion;
	librados.create_read_op = librados.create_write_op = liar_create;
	librados.release_read_op = librados.release_write_op = liar_release;
	librados.read_op_omap_get_vals_by_keys = liar_want;
	librados.read_op_omap_get_vals2 = liar_scan;
	librados.read_op_read = liar_read;
	librados.aio_read_op_operate = liar_run_read;
	librados.omap_get_next2 = liar_next;
	librados.write_op_omap_set = liar_set;
	librados.write_op_omap_rm_keys = liar_remove_keys;
	librados.write_op_write = liar_write;
	librados.aio_write_op_operate = liar_run_write;
}
