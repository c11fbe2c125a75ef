// SPDX-License-Identifier: BSD-3-Clause
// See stats_file.h.
#include "endpoint/relaycall/stats_file.h"

#include "endpoint/relaycall/relaycall.h"
#include "lib/text/decode.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

// Others on the machine must not read who has talked with whom.
static FILE *open_own(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_APPEND, 0600);
	FILE *file = fd >= 0 ? fdopen(fd, "a") : NULL;

	if (fd >= 0 && file == NULL)
		close(fd);
	return file;
}

// Whether each line begins as call_record_json makes it. The last one may be cut off.
static bool holds_records(FILE *file)
{
	static const char opening[] = "{\"direction\":\"";
	const size_t length = sizeof(opening) - 1;
	char first[sizeof(opening)];
	size_t at = 0; // in the line

	const size_t size = fread(first, 1, sizeof(first), file);
	if (fseek(file, (long)(size - text_decode(first, size, TEXT_UTF8).size), SEEK_SET) != 0)
		return false;
	for (int c = getc_unlocked(file); c != EOF; c = getc_unlocked(file)) {
		if (c == '\n')
			at = 0;
		else if (at < length && c != opening[at++])
			return false;
	}
	return !ferror(file);
}

// What is no regular file, such as a pipe, has nothing to lose. 0 or a negative errno; -EEXIST: it
// holds something else.
static int make_empty(const char *path)
{
	struct stat there;
	const bool regular = stat(path, &there) != 0 || S_ISREG(there.st_mode);
	int fd = open(path, (regular ? O_RDWR : O_WRONLY) | O_CREAT | O_CLOEXEC, 0600);
	FILE *file = fd >= 0 ? fdopen(fd, regular ? "r+" : "w") : NULL;

	if (file == NULL) {
		int result = -errno;
		if (fd >= 0)
			close(fd);
		return result;
	}
	int result = regular && !holds_records(file) ? -EEXIST : 0;
	if (result == 0 && regular && ftruncate(fd, 0) != 0)
		result = -errno;
	fclose(file);
	return result;
}

int stats_file_begin(const char *path)
{
	int result = path != NULL ? make_empty(path) : 0;

	if (result == -EEXIST)
		return relaycall_fail(RELAYCALL_FAILED,
			"%s holds something other than call statistics, so it is not overwritten: "
			"name another file, or remove this file",
			path);
	if (result != 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "cannot write %s: %s", path, strerror(-result));
	return RELAYCALL_OK;
}

int stats_file_append(const json_t *object, const char *path)
{
	FILE *file = open_own(path);
	if (file == NULL)
		return -errno;
	int result = object != NULL && json_dumpf(object, file, JSON_COMPACT) == 0 &&
				     fputc('\n', file) != EOF
			     ? 0
			     : -EIO;
	if (fclose(file) != 0 && result == 0)
		result = -errno;
	return result;
}
