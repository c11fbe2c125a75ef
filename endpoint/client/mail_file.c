// SPDX-License-Identifier: BSD-3-Clause
// See mail_file.h.
#include "endpoint/client/mail_file.h"

#include "lib/file/file.h"
#include "endpoint/account/identity.h"
#include "endpoint/client/operation.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

enum { SIZE_MAX_OF_FILE = 256 << 20 };

bool mail_file_find(struct mail_file *file, const char *identity_path)
{
	file->lock = -1;
	if (identity_beside(identity_path, "letters", file->path) == 0)
		return true;
	operation_warn(file->op, "the path of the identity file is too long");
	return false;
}

static int read_state(struct mail_file *file)
{
	char error[PATH_MAX + 128];
	char *bytes;
	size_t size;

	int result = file_private_read(file->path, SIZE_MAX_OF_FILE, &bytes, &size);
	if (result != 0) {
		file_private_explain(file->path, result, error, sizeof(error));
		return operation_fail(file->op, result, "%s", error);
	}
	result = mail_state_read(&file->state, (const uint8_t *)bytes, size);
	file_private_free(bytes, size);
	if (result == -EPROTONOSUPPORT)
		return operation_fail(file->op, result,
			"%s was written by a later release of relaycall: use that one", file->path);
	if (result == -EBADMSG)
		return operation_fail(file->op, result,
			"%s is damaged: take it from a backup, or remove it; letters that are on "
			"their way to you cannot be opened then",
			file->path);
	return result != 0
		       ? operation_fail(file->op, result, "%s: %s", file->path, strerror(-result))
		       : 0;
}

static int write_state(const struct mail_file *file)
{
	uint8_t *bytes = NULL;
	size_t size = 0;

	int result = mail_state_write(&file->state, &bytes, &size);
	if (result == 0)
		result = file_replace(file->path, bytes, size, 0600);
	file_private_free((char *)bytes, size);
	return result;
}

int mail_file_read(struct mail_file *file)
{
	file->state = (struct mail_state){0};
	return access(file->path, F_OK) != 0 && errno == ENOENT ? 0 : read_state(file);
}

int mail_file_open(struct mail_file *file)
{
	file->lock = file_lock(file->path, true);
	if (file->lock < 0)
		return operation_fail(file->op, file->lock, "cannot write %s: %s", file->path,
			strerror(-file->lock));
	const int result = read_state(file);
	if (result != 0)
		file_unlock(file->lock);
	return result;
}

int mail_file_close(struct mail_file *file)
{
	const int result = file->state.changed ? write_state(file) : 0;

	mail_state_free(&file->state);
	file_unlock(file->lock);
	return result != 0 ? operation_fail(file->op, result, "cannot write %s: %s", file->path,
				     strerror(-result))
			   : 0;
}
