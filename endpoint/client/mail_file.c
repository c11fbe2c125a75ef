// SPDX-License-Identifier: BSD-3-Clause
// See mail_file.h.
#include "endpoint/client/mail_file.h"

#include "endpoint/account/record.h"
#include "endpoint/client/operation.h"

#include <errno.h>
#include <string.h>

enum { SIZE_MAX_OF_FILE = 256 << 20 };

int mail_file_read(struct mail_file *file)
{
	char error[RECORD_ERROR_SIZE], path[PATH_MAX];
	char *bytes;
	size_t size;

	file->state = (struct mail_state){0};
	int result =
		record_read(file->op->storage, "letters", SIZE_MAX_OF_FILE, &bytes, &size, error);
	if (result != 0)
		return result == -ENOENT ? 0 : operation_fail(file->op, result, "%s", error);
	record_location(file->op->storage, "letters", path);
	result = mail_state_read(&file->state, (const uint8_t *)bytes, size);
	record_free(bytes, size);
	if (result == -EPROTONOSUPPORT)
		return operation_fail(file->op, result,
			"%s was written by a later release of relaycall: use that one", path);
	if (result == -EBADMSG)
		return operation_fail(file->op, result,
			"%s is damaged: take it from a backup, or remove it; letters that are on "
			"their way to you cannot be opened then",
			path);
	return result != 0 ? operation_fail(file->op, result, "%s: %s", path, strerror(-result))
			   : 0;
}

static int write_state(const struct mail_file *file)
{
	char error[RECORD_ERROR_SIZE] = OPERATION_NO_MEMORY;
	uint8_t *bytes = NULL;
	size_t size = 0;

	int result = mail_state_write(&file->state, &bytes, &size);
	if (result == 0)
		result = record_write(file->op->storage, "letters", bytes, size, error);
	record_free(bytes, size);
	return result != 0 ? operation_fail(file->op, result, "%s", error) : 0;
}

int mail_file_open(struct mail_file *file)
{
	char error[RECORD_ERROR_SIZE];

	file->lock = record_lock(file->op->storage, "letters", error);
	if (file->lock < 0)
		return operation_fail(file->op, file->lock, "%s", error);
	const int result = mail_file_read(file);
	if (result != 0)
		record_unlock(file->op->storage, file->lock);
	return result;
}

int mail_file_close(struct mail_file *file)
{
	const int result = file->state.changed ? write_state(file) : 0;

	mail_state_free(&file->state);
	record_unlock(file->op->storage, file->lock);
	return result;
}
