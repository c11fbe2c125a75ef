// SPDX-License-Identifier: BSD-3-Clause
// See transaction.h.
#include "services/store/rados/transaction.h"

#include "services/store/rados/jobs.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { BLOCKLISTED = ESHUTDOWN }; // Ceph's EBLOCKLISTED

int visit_error(int result)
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

void visit_begin(struct visit *visit, const char *format, ...)
{
	va_list arguments;
	*visit = (struct visit){0};
	va_start(arguments, format);
	vsnprintf(visit->name, sizeof(visit->name), format, arguments);
	va_end(arguments);
}

void visits_end(struct visit *visits, size_t count)
{
	for (struct visit *visit = visits; visit < visits + count; visit++) {
		if (visit->read)
			librados.release_read_op(visit->read);
		if (visit->write)
			librados.release_write_op(visit->write);
		if (visit->values)
			librados.omap_get_end(visit->values);
		free(visit->keys);
		*visit = (struct visit){0};
	}
}

// Waits for the operation that has been started, and returns the result of librados.
static int await(struct pool *pool, struct visit *visit)
{
	if (!visit->completion)
		return visit->result;
	if (visit->result == 0) {
		librados.aio_wait_for_complete(visit->completion);
		visit->result = librados.aio_get_return_value(visit->completion);
	}
	if (visit->result == -BLOCKLISTED)
		pool->is_blocklisted = true;
	librados.aio_release(visit->completion);
	visit->completion = NULL;
	return visit->result;
}

// ---- reading ----

static struct visit_key *find(const struct visit *visit, const char *key)
{
	for (unsigned i = 0; i < visit->count; i++)
		if (strcmp(visit->keys[i].key, key) == 0)
			return &visit->keys[i];
	return NULL;
}

static struct visit_key *add(struct visit *visit, const char *key)
{
	if (visit->count == visit->room) {
		const unsigned room = visit->room ? 2 * visit->room : 8;
		struct visit_key *grown = realloc(visit->keys, room * sizeof(*grown));
		if (!grown) {
			visit->result = -ENOMEM;
			return NULL;
		}
		visit->keys = grown;
		visit->room = room;
	}
	struct visit_key *added = &visit->keys[visit->count++];
	*added = (struct visit_key){0};
	snprintf(added->key, sizeof(added->key), "%s", key);
	return added;
}

static rados_read_op_t reading(struct visit *visit)
{
	if (!visit->read)
		visit->read = librados.create_read_op();
	return visit->read;
}

void visit_want(struct visit *visit, const char *key)
{
	add(visit, key);
}

void visit_scan(struct visit *visit, const char *after, unsigned most)
{
	librados.read_op_omap_get_vals2(
		reading(visit), after, "", most, &visit->values, &visit->more, NULL);
}

void visit_want_data(struct visit *visit, uint64_t offset, void *out, size_t size)
{
	librados.read_op_read(reading(visit), offset, size, out, &visit->data_size, NULL);
}

static void start_read(struct pool *pool, struct visit *visit, bool is_usable, bool *waits)
{
	if (visit->count > 0) {
		const char *keys[visit->count];
		for (unsigned i = 0; i < visit->count; i++)
			keys[i] = visit->keys[i].key;
		librados.read_op_omap_get_vals_by_keys(
			reading(visit), keys, visit->count, &visit->values, NULL);
	}
	if (!visit->read || visit->result != 0)
		return;
	visit->part = silence_part(visit->name);
	// The beat's objects have no dot in their names, and are always tried.
	if (!is_usable || (strchr(visit->name, '.') && !silence_admits(&pool->silence, visit->part,
							       jobs_now_ms(), waits)))
		visit->result = -EAGAIN;
	else
		visit->result = librados.aio_create_completion2(NULL, NULL, &visit->completion);
	if (visit->completion)
		visit->result = librados.aio_read_op_operate(
			visit->read, pool->io, visit->completion, visit->name, 0);
}

static void take_values(struct visit *visit)
{
	const bool scans = visit->count == 0;
	char *key, *bytes;
	size_t key_size, size;
	while (librados.omap_get_next2(visit->values, &key, &bytes, &key_size, &size) == 0 && key) {
		struct visit_key *found = scans ? add(visit, key) : find(visit, key);
		if (found)
			found->value = (struct visit_value){(const uint8_t *)bytes, size};
	}
}

int visits_read(struct pool *pool, struct visit *visits, size_t count)
{
	int result = 0;
	bool waits = false;
	const bool is_usable = pool_enter(pool);
	for (size_t i = 0; i < count; i++)
		start_read(pool, &visits[i], is_usable, &waits);
	for (struct visit *visit = visits; visit < visits + count; visit++) {
		const bool was_sent = visit->completion != NULL;
		visit->is_missing = await(pool, visit) == -ENOENT;
		if (was_sent)
			silence_note(&pool->silence, visit->part, jobs_now_ms(),
				visit->result == -ETIMEDOUT);
		if (visit->result >= 0 && visit->values)
			take_values(visit);
		visit->result = visit->is_missing ? 0 : visit_error(visit->result);
		if (result == 0)
			result = visit->result;
	}
	silence_leave(&pool->silence, waits);
	pool_leave(pool);
	return result;
}

struct visit_value visit_value(const struct visit *visit, const char *key)
{
	const struct visit_key *found = find(visit, key);
	return found ? found->value : (struct visit_value){0};
}

// ---- writing ----

static rados_write_op_t writing(struct visit *visit)
{
	if (visit->write)
		return visit->write;
	visit->write = librados.create_write_op();
	if (visit->is_missing) // a comparison fails on a missing object
		librados.write_op_create(visit->write, LIBRADOS_CREATE_IDEMPOTENT, NULL);
	return visit->write;
}

void visit_expect(struct visit *visit, const char *key, const void *bytes, size_t size)
{
	librados.write_op_omap_cmp(
		writing(visit), key, LIBRADOS_CMPXATTR_OP_EQ, size ? bytes : "", size, NULL);
}

void visit_keep(struct visit *visit, const char *key)
{
	const struct visit_value value = visit_value(visit, key);
	visit_expect(visit, key, value.bytes, value.size);
}

void visit_set(struct visit *visit, const char *key, const void *bytes, size_t size)
{
	const char *value = bytes;
	if (size > 0)
		librados.write_op_omap_set(writing(visit), &key, &value, &size, 1);
	else
		librados.write_op_omap_rm_keys(writing(visit), &key, 1);
}

void visit_set_data(struct visit *visit, uint64_t offset, const void *bytes, size_t size)
{
	librados.write_op_write(writing(visit), bytes, size, offset);
}

void visit_truncate(struct visit *visit, uint64_t size)
{
	librados.write_op_truncate(writing(visit), size);
}

void visit_remove_keys(struct visit *visit, const char *first, const char *end)
{
	librados.write_op_assert_exists(writing(visit));
	librados.write_op_omap_rm_range2(visit->write, first, strlen(first), end, strlen(end));
}

void visit_remove(struct visit *visit)
{
	librados.write_op_remove(writing(visit));
}

// Gives the object a fixed time of change, so that it does not tell when a client came. A full pool
// refuses the write, where it would otherwise wait.
static void start_write(const struct pool *pool, struct visit *visit, bool is_usable)
{
	time_t changed = 1;
	if (visit->write && visit->result == 0)
		visit->result =
			is_usable ? librados.aio_create_completion2(NULL, NULL, &visit->completion)
				  : -EAGAIN;
	if (visit->completion)
		visit->result = librados.aio_write_op_operate(visit->write, pool->io,
			visit->completion, visit->name, &changed, LIBRADOS_OPERATION_FULL_TRY);
}

int visits_write(struct pool *pool, struct visit *visits, size_t count)
{
	int result = 0;
	const bool is_usable = pool_enter(pool);
	for (size_t i = 0; i < count; i++)
		start_write(pool, &visits[i], is_usable);
	for (struct visit *visit = visits; visit < visits + count; visit++) {
		const int own = await(pool, visit);
		visit->result = own == -ECANCELED || own == -ENOENT ? -ECANCELED : visit_error(own);
		if (visit->result != 0 && (result == 0 || result == -ECANCELED))
			result = visit->result;
	}
	pool_leave(pool);
	return result;
}

int visits_write_present(struct pool *pool, struct visit *visits, size_t count)
{
	const int result = visits_write(pool, visits, count);
	return result == -ECANCELED ? 0 : result;
}
