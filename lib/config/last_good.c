// SPDX-License-Identifier: BSD-3-Clause
// See last_good.h.
#include "lib/config/last_good.h"

#include "lib/config/lines.h"
#include "lib/config/parser.h"
#include "lib/config/typed.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TURN_OFF  "[turn]\nenabled = no\n"
#define NO_UDP    "udp = no\n"
#define NO_STUN   "stun = no\n"
#define LAST_LINE "# End of the last good settings.\n"

static void free_text(char *text)
{
	if (text != NULL)
		sodium_memzero(text, strlen(text));
	free(text);
}

static bool sets_secret(const char *line, size_t length)
{
	const char *sign = memchr(line, '=', length);
	const struct config_key *row =
		sign != NULL ? config_key_named(line, (size_t)(sign - line)) : nullptr;

	return row != nullptr && row->secret;
}

#define TURN_END_SIZE sizeof(TURN_OFF NO_UDP NO_STUN LAST_LINE)

// Ends a text that leaves out [turn]. The workers need only these two keys of it.
static void end_without_turn(char end[static TURN_END_SIZE], bool udp, bool stun)
{
	snprintf(end, TURN_END_SIZE, TURN_OFF "%s%s" LAST_LINE, udp ? "" : NO_UDP,
		stun ? "" : NO_STUN);
}

// Makes the copy's text from that of a valid file. Comments may hold former secrets.
static char *make_text(const char *file_text, const struct config *config, bool without_turn)
{
	const size_t size = strlen(file_text);
	struct config_lines lines = config_lines_begin(file_text, size);
	char *text = malloc(size + 1 + TURN_END_SIZE), *end = text;
	const char *line;
	size_t length;
	bool left_out = false;

	if (text == NULL)
		return NULL;
	while (config_lines_next(&lines, &line, &length)) {
		const size_t visible = typed_visible_length(line, length);
		if (visible == 0 || *line == '#' || *line == ';')
			continue;
		if (*line == '[')
			left_out = without_turn && typed_same_name("turn", line + 1, visible - 2);
		if (left_out || (without_turn && sets_secret(line, length)))
			continue;
		end = mempcpy(end, line, length);
		*end++ = '\n';
	}
	if (without_turn)
		end_without_turn(end, config->turn.udp, config->turn.stun);
	else
		stpcpy(end, LAST_LINE);
	return text;
}

// Returns a descriptor or a negative errno. Refuses a file that another user could read or write.
static int open_private(const char *path)
{
	const int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	struct stat st;

	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == geteuid() &&
		(st.st_mode & (S_IRWXG | S_IRWXO)) == 0)
		return fd;
	close(fd);
	return -EPERM;
}

static bool is_whole(int fd)
{
	char last[sizeof(LAST_LINE) - 1];
	const off_t at = lseek(fd, -(off_t)sizeof(last), SEEK_END);

	return at >= 0 && pread(fd, last, sizeof(last), at) == sizeof(last) &&
	       memcmp(last, LAST_LINE, sizeof(last)) == 0;
}

int last_good_start(struct last_good *copy, const char *file, struct config **out,
	char error[static CONFIG_ERROR_SIZE])
{
	const int fd = copy->path != NULL ? open_private(copy->path) : -1;

	copy->fd = fd < 0 ? -1 : fd;
	copy->error = fd < 0 && copy->path != NULL ? fd : 0;
	copy->restored = fd >= 0 && is_whole(fd) && config_load(copy->path, out, error) == 0;
	if (copy->restored)
		return 0;
	const int rc = last_good_load(copy, file, out, error);
	if (rc < 0)
		last_good_remove(copy);
	return rc;
}

int last_good_load(struct last_good *copy, const char *file, struct config **out,
	char error[static CONFIG_ERROR_SIZE])
{
	struct config *config = NULL;
	char *text = NULL;

	if (copy->path == NULL)
		return config_load(file, out, error);
	last_good_discard(copy);
	const int rc = config_load_text(file, &config, &text, error);
	if (rc < 0)
		return rc;
	copy->pending = text != NULL ? make_text(text, config, copy->without_turn) : NULL;
	free_text(text);
	if (copy->pending == NULL) {
		config_free(config);
		snprintf(error, CONFIG_ERROR_SIZE, "%s: out of memory", file);
		return -ENOMEM;
	}
	*out = config;
	return 0;
}

// Truncates first, so that a failed write cannot leave former secrets and rules in force.
static int overwrite(int fd, const char *text)
{
	const size_t length = strlen(text);
	const ssize_t written = ftruncate(fd, 0) == 0 ? pwrite(fd, text, length, 0) : -1;

	if (written < 0)
		return -errno;
	return (size_t)written == length ? 0 : -ENOSPC;
}

void last_good_commit(struct last_good *copy)
{
	if (copy->pending != NULL && copy->fd >= 0)
		copy->error = overwrite(copy->fd, copy->pending);
	last_good_discard(copy);
}

void last_good_set_stun(struct last_good *copy, bool udp, bool stun)
{
	const off_t size = copy->fd >= 0 ? lseek(copy->fd, 0, SEEK_END) : 0;
	char *text = size > 0 ? calloc(1, (size_t)size + TURN_END_SIZE) : NULL;
	char *turn = text != NULL && pread(copy->fd, text, (size_t)size, 0) == size
			     ? strstr(text, TURN_OFF)
			     : NULL;

	if (turn != NULL) {
		end_without_turn(turn, udp, stun);
		copy->error = overwrite(copy->fd, text);
	}
	free_text(text);
}

void last_good_discard(struct last_good *copy)
{
	free_text(copy->pending);
	copy->pending = NULL;
}

void last_good_fail(struct last_good *copy, const char *file)
{
	char error[CONFIG_ERROR_SIZE];
	struct config *config = NULL;

	if (!copy->restored || config_load(file, &config, error) == 0)
		last_good_remove(copy);
	config_free(config);
}

void last_good_remove(struct last_good *copy)
{
	last_good_discard(copy);
	if (copy->path == NULL || copy->fd < 0)
		return;
	unlink(copy->path);
	close(copy->fd);
	copy->fd = -1;
}
