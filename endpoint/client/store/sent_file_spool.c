// SPDX-License-Identifier: BSD-3-Clause
// See sent_file_spool.h.
#include "endpoint/client/store/sent_file_spool.h"

#include "endpoint/client/base/operation.h"
#include "lib/file/file.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { BLOCK = 64 }; // of ChaCha20

void spool_crypt(
	const uint8_t key[static SPOOL_KEY_SIZE], uint64_t offset, uint8_t *bytes, size_t size)
{
	static const uint8_t nonce[crypto_stream_chacha20_NONCEBYTES]; // a key serves one copy
	uint8_t first[BLOCK] = {0};
	size_t done = 0;

	crypto_stream_chacha20_xor_ic(first, first, BLOCK, nonce, offset / BLOCK, key);
	for (size_t at = offset % BLOCK; at < BLOCK && done < size; at++)
		bytes[done++] ^= first[at];
	crypto_stream_chacha20_xor_ic(
		bytes + done, bytes + done, size - done, nonce, offset / BLOCK + 1, key);
	sodium_memzero(first, sizeof(first));
}

// Prefers /var/tmp to /tmp, which is often in memory. Returns -1 and errno if no folder works.
static int open_copy(void)
{
	const char *const folders[] = {getenv("TMPDIR"), "/var/tmp", "/tmp"};

	for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
		if (folders[i] == NULL || folders[i][0] == 0)
			continue;
		const int fd = file_open_unnamed(folders[i]);
		if (fd >= 0)
			return fd;
	}
	return -1;
}

static int cannot_copy(struct operation *op, const char *name)
{
	return operation_fail(op, -1, REASON(NO_TEMPORARY_COPY, name, strerror(errno)));
}

// Returns 0, or -1 after a message.
static int fill(struct operation *op, int copy, int from, const char *name,
	uint8_t key[static SPOOL_KEY_SIZE])
{
	uint8_t bytes[65536];
	uint64_t offset = 0;

	randombytes_buf(key, SPOOL_KEY_SIZE);
	for (ssize_t got; (got = read(from, bytes, sizeof(bytes))) != 0;) {
		if (got < 0 && errno != EAGAIN && errno != EINTR)
			return operation_fail(
				op, -1, REASON(FILE_UNREADABLE, name, strerror(errno)));
		if (got < 0) {
			(void)poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, -1);
			continue;
		}
		spool_crypt(key, offset, bytes, (size_t)got);
		offset += (uint64_t)got;
		for (ssize_t done = 0, put; done < got; done += put) {
			put = write(copy, bytes + done, (size_t)(got - done));
			if (put < 0)
				return cannot_copy(op, name);
		}
	}
	return 0;
}

int spool_stream(
	struct operation *op, int from, const char *name, uint8_t key[static SPOOL_KEY_SIZE])
{
	const int copy = open_copy();

	if (copy < 0)
		return cannot_copy(op, name);
	if (fill(op, copy, from, name, key) == 0)
		return copy;
	close(copy);
	return -1;
}

// Starts GNU tar, which writes to `out`. The archive names no user. Returns 0 or an errno.
static int start_tar(const char *path, int out, pid_t *pid)
{
	char parent[PATH_MAX], *name = strrchr(path, '/') + 1;
	char *const words[] = {"tar", "-cf", "-", "--owner=0", "--group=0", "--numeric-owner",
		"--no-unquote", "--", name, NULL};
	char *const environment[] = {NULL}; // TAR_OPTIONS could leave files out
	posix_spawn_file_actions_t actions;

	snprintf(parent, sizeof(parent), "%.*s", (int)(name - path), path);
	posix_spawn_file_actions_init(&actions);
	int result = posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
	if (result == 0)
		result = posix_spawn_file_actions_addchdir_np(&actions, parent);
	if (result == 0)
		result = posix_spawnp(pid, words[0], &actions, NULL, words, environment);
	posix_spawn_file_actions_destroy(&actions);
	return result;
}

int spool_folder(struct operation *op, const char *path, uint8_t key[static SPOOL_KEY_SIZE])
{
	int ends[2], status = -1;
	pid_t pid;

	// The copy comes first, because tar fails if TMPDIR is within the folder and changes.
	const int copy = open_copy();
	if (copy < 0)
		return cannot_copy(op, path);
	if (pipe2(ends, O_CLOEXEC) != 0) {
		close(copy);
		return operation_fail(op, -1, REASON(CANNOT_PACK, path, strerror(errno)));
	}
	const int trouble = start_tar(path, ends[1], &pid);
	close(ends[1]);
	const bool filled = trouble == 0 && fill(op, copy, ends[0], path, key) == 0;
	close(ends[0]);
	if (trouble != 0)
		operation_warn(op, REASON(NO_TAR, path, strerror(trouble)));
	else if (waitpid(pid, &status, 0) == pid && status == 0 && filled)
		return copy;
	else if (filled)
		operation_warn(op, REASON(TAR_FAILED, path));
	close(copy);
	return -1;
}
