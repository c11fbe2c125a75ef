// SPDX-License-Identifier: BSD-3-Clause
// See record.h.
#include "endpoint/account/record.h"

#include <sodium.h>

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *record_location(const struct br_storage *storage, const char *name, char text[PATH_MAX])
{
	snprintf(text, PATH_MAX, "the record \"%s\"", name);
	if (storage->describe != NULL)
		storage->describe(storage->context, name, 0, text, PATH_MAX);
	return text;
}

static int explain(const struct br_storage *storage, const char *name, const char *verb, int result,
	char error[RECORD_ERROR_SIZE])
{
	char location[PATH_MAX];

	if (result < 0)
		snprintf(error, RECORD_ERROR_SIZE, "cannot %s %.420s: %s", verb,
			record_location(storage, name, location), strerror(-result));
	return result;
}

int record_read(const struct br_storage *storage, const char *name, size_t most, char **data,
	size_t *size, char error[RECORD_ERROR_SIZE])
{
	void *stored = NULL;

	*data = NULL;
	*size = 0;
	int result = storage->read(storage->context, name, &stored, size);
#ifdef __wasm__
	// Saves the copy. Elsewhere the application may have its own malloc, which tells no sizes.
	if (result == 0 && *size <= most && malloc_usable_size(stored) > *size) {
		*data = stored;
		(*data)[*size] = 0;
		return 0;
	}
#endif
	if (result == 0) {
		*data = *size <= most ? malloc(*size + 1) : NULL;
		if (*data != NULL)
			(*data)[*size] = 0;
		if (*data != NULL && *size > 0)
			memcpy(*data, stored, *size);
		record_free(stored, *size);
		if (*data != NULL)
			return 0;
		result = *size > most ? -EFBIG : -ENOMEM;
	}
	*size = 0;
	explain(storage, name, "read", result, error);
	if (storage->describe != NULL)
		storage->describe(storage->context, name, result, error, RECORD_ERROR_SIZE);
	return result;
}

bool record_is_missing(const struct br_storage *storage, const char *name)
{
	void *data = NULL;
	size_t size = 0;
	const int result = storage->read(storage->context, name, &data, &size);

	if (result == 0)
		record_free(data, size);
	return result == -ENOENT;
}

void record_free(void *data, size_t size)
{
	if (data != NULL)
		sodium_memzero(data, size);
	free(data);
}

int record_write(const struct br_storage *storage, const char *name, const void *data, size_t size,
	char error[RECORD_ERROR_SIZE])
{
	const int result = storage->write(storage->context, name, data, size);
	return explain(storage, name, "write", result, error);
}

int record_lock(const struct br_storage *storage, const char *name, char error[RECORD_ERROR_SIZE])
{
	const int lock = storage->lock != NULL ? storage->lock(storage->context, name) : 0;
	return explain(storage, name, "change", lock, error);
}

void record_unlock(const struct br_storage *storage, int lock)
{
	if (storage->unlock != NULL)
		storage->unlock(storage->context, lock);
}
