// SPDX-License-Identifier: BSD-3-Clause
// See saved_lines.h.
#include "controlplane/admin/saved_lines.h"

#include "controlplane/admin/warnings.h"
#include "lib/file/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// Returns 0 or an errno. Skips a line that a crash has cut, because it may match too much.
static int replay(
	struct saved_lines *file, bool (*take)(void *context, const char *line), void *context)
{
	char *line = NULL;
	size_t room = 0;
	ssize_t length;
	FILE *in = fopen(file->path, "re");
	if (!in)
		return errno == ENOENT || errno == ENOTDIR ? 0 : errno;
	for (unsigned number = 1; (length = getline(&line, &room, in)) > 0; number++) {
		const bool has_end = line[length - 1] == '\n';
		line[length - 1] = 0;
		file->size += has_end ? length : 0;
		if (!(has_end && strlen(line) == (size_t)length - 1 && take(context, line)) &&
			!file->bad_line)
			file->bad_line = number;
	}
	const int error = feof(in) ? 0 : EIO;
	free(line);
	fclose(in);
	return error;
}

// Keeps the longer file after a failure.
static void compact(struct saved_lines *file, void (*print)(const void *context, FILE *out),
	const void *context)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	if (!out)
		return;
	print(context, out);
	const bool is_whole = !ferror(out);
	if (fclose(out) == 0 && is_whole && text && (off_t)size < file->size &&
		file_replace(file->path, text, size, 0600) == 0)
		file->size = (off_t)size;
	free(text);
}

void saved_lines_open(struct saved_lines *file, const struct config *config, const char *name,
	bool (*take)(void *context, const char *line),
	void (*print)(const void *context, FILE *out), void *context)
{
	*file = (struct saved_lines){0};
	snprintf(file->path, sizeof(file->path), "%s/%s", config->node.state, name);
	file->error = replay(file, take, context);
	file->fd = -file->error;
	if (file->error)
		return;
	if (file->size > 0)
		compact(file, print, context);
	file->fd = open(file->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (file->fd < 0)
		file->fd = -errno;
}

void saved_lines_close(struct saved_lines *file)
{
	saved_lines_flush(file);
	free(file->pending);
	if (file->fd >= 0)
		close(file->fd);
}

void saved_lines_add(struct saved_lines *file, const char *verb, const char *object)
{
	char *more;
	if (file->fd < 0 || asprintf(&more, "%s%s %s\n", file->pending ? file->pending : "", verb,
				    object) < 0) {
		file->error = file->fd < 0 ? -file->fd : ENOMEM;
		return;
	}
	free(file->pending);
	file->pending = more;
}

void saved_lines_flush(struct saved_lines *file)
{
	if (!file->pending)
		return;
	const size_t length = strlen(file->pending);
	file->error = ftruncate(file->fd, file->size)
			      ? errno
			      : -file_write(file->fd, file->pending, length);
	if (!file->error && fsync(file->fd) != 0)
		file->error = errno;
	if (file->error)
		return;
	file->size += (off_t)length;
	file->bad_line = 0;
	free(file->pending);
	file->pending = NULL;
}

void saved_lines_warn(const struct saved_lines *file, struct warnings *warnings)
{
	if (file->error)
		status_warn(warnings,
			"blocks of \"relayctl guard\" may not survive a restart, because %s cannot "
			"be used (%s): check that file and its disk%s",
			file->path, strerror(file->error),
			file->fd < 0 ? ", then restart relay-controlplane" : "");
	if (file->bad_line)
		status_warn(warnings,
			"line %u of %s is damaged and was skipped: set that rule again with "
			"\"relayctl guard\"",
			file->bad_line, file->path);
}
