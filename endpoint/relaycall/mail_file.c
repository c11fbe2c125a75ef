// SPDX-License-Identifier: BSD-3-Clause
// See mail_file.h.
#include "endpoint/relaycall/mail_file.h"

#include "endpoint/relaycall/file.h"
#include "endpoint/relaycall/identity.h"
#include "endpoint/relaycall/relaycall.h"
#include "lib/crypto/blake3.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SIZE_MAX_OF_FILE = 256 << 20 };

bool mail_file_find(struct mail_file *file, const char *identity_path)
{
	file->lock = -1;
	if (identity_beside(identity_path, "letters", file->path) == 0)
		return true;
	relaycall_fail(0, "the path of the identity file is too long");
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
		return relaycall_fail(result, "%s", error);
	}
	result = mail_state_read(&file->state, (const uint8_t *)bytes, size);
	file_private_free(bytes, size);
	if (result == -EPROTONOSUPPORT)
		return relaycall_fail(result,
			"%s was written by a later release of relaycall: use that one", file->path);
	if (result == -EBADMSG)
		return relaycall_fail(result,
			"%s is damaged: take it from a backup, or remove it; letters that are on "
			"their way to you cannot be opened then",
			file->path);
	return result != 0 ? relaycall_fail(result, "%s: %s", file->path, strerror(-result)) : 0;
}

// Each file that is written has a time of birth of its own, which nobody can set. Some file systems
// have none; there the number of the file has to be enough.
static uint64_t place_of(int fd)
{
	struct statx it = {0};
	uint8_t hash[BLAKE3_HASH_LENGTH];
	uint64_t place;

	(void)statx(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &it);
	const uint64_t all[] = {
		it.stx_ino, (uint64_t)it.stx_btime.tv_sec, (uint64_t)it.stx_btime.tv_nsec};
	blake3_hash(all, sizeof(all), hash);
	memcpy(&place, hash, sizeof(place));
	return place;
}

static int write_state(struct mail_file *file)
{
	char new_path[PATH_MAX];
	uint8_t *bytes = NULL;
	size_t size = 0;
	const int fd = file_begin(file->path, new_path);

	if (fd < 0)
		return fd;
	mail_state_mark(&file->state, place_of(fd));
	int result = mail_state_write(&file->state, &bytes, &size);
	if (result == 0) {
		result = file_finish(fd, new_path, bytes, size);
	} else {
		close(fd);
		unlink(new_path);
	}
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
		return relaycall_fail(
			file->lock, "cannot write %s: %s", file->path, strerror(-file->lock));
	const int result = read_state(file);
	if (result != 0)
		file_unlock(file->lock);
	else
		mail_state_check(&file->state, place_of(file->lock));
	return result;
}

int mail_file_close(struct mail_file *file)
{
	const int result = file->state.changed ? write_state(file) : 0;

	mail_state_free(&file->state);
	file_unlock(file->lock);
	return result != 0 ? relaycall_fail(
				     result, "cannot write %s: %s", file->path, strerror(-result))
			   : 0;
}
