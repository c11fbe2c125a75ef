// SPDX-License-Identifier: BSD-3-Clause
// See transaction.h.
#include "services/store/rados/transaction.h"

#include "services/store/rados/jobs.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { BLOCKLISTED = ESHUTDOWN }; // Ceph's EBLOCKLISTED

int transaction_error(int result)
{
	if (result >= 0)
		return 0;
	if (result == -ETIMEDOUT || result == -EAGAIN || result == -ENOMEM ||
		result == -BLOCKLISTED)
		return -EAGAIN;
	if (result == -ENOSPC || result == -EDQUOT)
		return -ENOSPC;
	return result == -EPERM || result == -EACCES ? -EACCES : -EIO;
}

void transaction_begin(struct transaction *transaction, const char *format, ...)
{
	va_list arguments;
	*transaction = (struct transaction){0};
	va_start(arguments, format);
	vsnprintf(transaction->name, sizeof(transaction->name), format, arguments);
	va_end(arguments);
}

void transactions_end(struct transaction *transactions, size_t count)
{
	for (struct transaction *transaction = transactions; transaction < transactions + count;
		transaction++) {
		if (transaction->read)
			librados.release_read_op(transaction->read);
		if (transaction->write)
			librados.release_write_op(transaction->write);
		if (transaction->values)
			librados.omap_get_end(transaction->values);
		free(transaction->keys);
		*transaction = (struct transaction){0};
	}
}

// Waits for the operation that has been started, and returns the result of librados.
static int await(struct pool *pool, struct transaction *transaction)
{
	if (!transaction->completion)
		return transaction->result;
	if (transaction->result == 0) {
		librados.aio_wait_for_complete(transaction->completion);
		transaction->result = librados.aio_get_return_value(transaction->completion);
	}
	if (transaction->result == -BLOCKLISTED)
		pool->is_blocklisted = true;
	librados.aio_release(transaction->completion);
	transaction->completion = NULL;
	return transaction->result;
}

// ---- reading ----

static struct transaction_key *find(const struct transaction *transaction, const char *key)
{
	for (unsigned i = 0; i < transaction->count; i++)
		if (strcmp(transaction->keys[i].key, key) == 0)
			return &transaction->keys[i];
	return NULL;
}

static struct transaction_key *add(struct transaction *transaction, const char *key)
{
	if (transaction->count == transaction->room) {
		const unsigned room = transaction->room ? 2 * transaction->room : 8;
		struct transaction_key *grown = realloc(transaction->keys, room * sizeof(*grown));
		if (!grown) {
			transaction->result = -ENOMEM;
			return NULL;
		}
		transaction->keys = grown;
		transaction->room = room;
	}
	struct transaction_key *added = &transaction->keys[transaction->count++];
	*added = (struct transaction_key){0};
	snprintf(added->key, sizeof(added->key), "%s", key);
	return added;
}

static rados_read_op_t reading(struct transaction *transaction)
{
	if (!transaction->read)
		transaction->read = librados.create_read_op();
	return transaction->read;
}

void transaction_want(struct transaction *transaction, const char *key)
{
	add(transaction, key);
}

void transaction_scan(struct transaction *transaction, const char *after, unsigned most)
{
	librados.read_op_omap_get_vals2(reading(transaction), after, "", most, &transaction->values,
		&transaction->more, NULL);
}

void transaction_want_data(struct transaction *transaction, uint64_t offset, void *out, size_t size)
{
	librados.read_op_read(
		reading(transaction), offset, size, out, &transaction->data_size, NULL);
}

static void start_read(
	struct pool *pool, struct transaction *transaction, bool is_usable, bool *waits)
{
	if (transaction->count > 0) {
		const char *keys[transaction->count];
		for (unsigned i = 0; i < transaction->count; i++)
			keys[i] = transaction->keys[i].key;
		librados.read_op_omap_get_vals_by_keys(
			reading(transaction), keys, transaction->count, &transaction->values, NULL);
	}
	if (!transaction->read || transaction->result != 0)
		return;
	transaction->part = silence_part(transaction->name);
	// The beat's objects have no dot in their names, and are always tried.
	if (!is_usable ||
		(strchr(transaction->name, '.') &&
			!silence_admits(&pool->silence, transaction->part, jobs_now_ms(), waits)))
		transaction->result = -EAGAIN;
	else
		transaction->result =
			librados.aio_create_completion2(NULL, NULL, &transaction->completion);
	if (transaction->completion)
		transaction->result = librados.aio_read_op_operate(
			transaction->read, pool->io, transaction->completion, transaction->name, 0);
}

static void take_values(struct transaction *transaction)
{
	const bool scans = transaction->count == 0;
	char *key, *bytes;
	size_t key_size, size;
	while (librados.omap_get_next2(transaction->values, &key, &bytes, &key_size, &size) == 0 &&
		key) {
		struct transaction_key *found =
			scans ? add(transaction, key) : find(transaction, key);
		if (found)
			found->value = (struct transaction_value){(const uint8_t *)bytes, size};
	}
}

int transactions_read(struct pool *pool, struct transaction *transactions, size_t count)
{
	int result = 0;
	bool waits = false;
	const bool is_usable = pool_enter(pool);
	for (size_t i = 0; i < count; i++)
		start_read(pool, &transactions[i], is_usable, &waits);
	for (struct transaction *transaction = transactions; transaction < transactions + count;
		transaction++) {
		const bool was_sent = transaction->completion != NULL;
		transaction->is_missing = await(pool, transaction) == -ENOENT;
		if (was_sent)
			silence_note(&pool->silence, transaction->part, jobs_now_ms(),
				transaction->result == -ETIMEDOUT);
		if (transaction->result >= 0 && transaction->values)
			take_values(transaction);
		transaction->result =
			transaction->is_missing ? 0 : transaction_error(transaction->result);
		if (result == 0)
			result = transaction->result;
	}
	silence_leave(&pool->silence, waits);
	pool_leave(pool);
	return result;
}

struct transaction_value transaction_value(const struct transaction *transaction, const char *key)
{
	const struct transaction_key *found = find(transaction, key);
	return found ? found->value : (struct transaction_value){0};
}

// ---- writing ----

static rados_write_op_t writing(struct transaction *transaction)
{
	if (transaction->write)
		return transaction->write;
	transaction->write = librados.create_write_op();
	if (transaction->is_missing) // a comparison fails on a missing object
		librados.write_op_create(transaction->write, LIBRADOS_CREATE_IDEMPOTENT, NULL);
	return transaction->write;
}

void transaction_expect(
	struct transaction *transaction, const char *key, const void *bytes, size_t size)
{
	librados.write_op_omap_cmp(
		writing(transaction), key, LIBRADOS_CMPXATTR_OP_EQ, size ? bytes : "", size, NULL);
}

void transaction_keep(struct transaction *transaction, const char *key)
{
	const struct transaction_value value = transaction_value(transaction, key);
	transaction_expect(transaction, key, value.bytes, value.size);
}

void transaction_set(
	struct transaction *transaction, const char *key, const void *bytes, size_t size)
{
	const char *value = bytes;
	if (size > 0)
		librados.write_op_omap_set(writing(transaction), &key, &value, &size, 1);
	else
		librados.write_op_omap_rm_keys(writing(transaction), &key, 1);
}

void transaction_set_data(
	struct transaction *transaction, uint64_t offset, const void *bytes, size_t size)
{
	librados.write_op_write(writing(transaction), bytes, size, offset);
}

void transaction_truncate(struct transaction *transaction, uint64_t size)
{
	librados.write_op_truncate(writing(transaction), size);
}

void transaction_remove_keys(struct transaction *transaction, const char *first, const char *end)
{
	librados.write_op_assert_exists(writing(transaction));
	librados.write_op_omap_rm_range2(
		transaction->write, first, strlen(first), end, strlen(end));
}

void transaction_remove(struct transaction *transaction)
{
	librados.write_op_remove(writing(transaction));
}

// Gives the object a fixed time of change, so that it does not tell when a client came. A full pool
// refuses the write, where it would otherwise wait.
static void start_write(const struct pool *pool, struct transaction *transaction, bool is_usable)
{
	time_t changed = 1;
	if (transaction->write && transaction->result == 0)
		transaction->result = is_usable ? librados.aio_create_completion2(
							  NULL, NULL, &transaction->completion)
						: -EAGAIN;
	if (transaction->completion)
		transaction->result = librados.aio_write_op_operate(transaction->write, pool->io,
			transaction->completion, transaction->name, &changed,
			LIBRADOS_OPERATION_FULL_TRY);
}

int transactions_write(struct pool *pool, struct transaction *transactions, size_t count)
{
	int result = 0;
	const bool is_usable = pool_enter(pool);
	for (size_t i = 0; i < count; i++)
		start_write(pool, &transactions[i], is_usable);
	for (struct transaction *transaction = transactions; transaction < transactions + count;
		transaction++) {
		const int own = await(pool, transaction);
		transaction->result =
			own == -ECANCELED || own == -ENOENT ? -ECANCELED : transaction_error(own);
		if (transaction->result != 0 && (result == 0 || result == -ECANCELED))
			result = transaction->result;
	}
	pool_leave(pool);
	return result;
}

int transactions_write_present(struct pool *pool, struct transaction *transactions, size_t count)
{
	const int result = transactions_write(pool, transactions, count);
	return result == -ECANCELED ? 0 : result;
}
