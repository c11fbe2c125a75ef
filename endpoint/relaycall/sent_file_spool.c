// SPDX-License-Identifier: BSD-3-Clause
// See sent_file_spool.h.
#include "endpoint/relaycall/sent_file_spool.h"

#include "endpoint/relaycall/relaycall.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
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
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
		if (folders[i] == NULL || folders[i][0] == 0)
			continue;
		snprintf(path, sizeof(path), "%s/relaycall.XXXXXX", folders[i]);
		const int fd = mkostemp(path, O_CLOEXEC);
		if (fd >= 0) {
			unlink(path);
			return fd;
		}
	}
	return -1;
}

static int cannot_copy(const char *name)
{
	return relaycall_fail(-1,
		"cannot make a temporary copy of %s (%s): set TMPDIR to a folder with free space",
		name, strerror(errno));
}

// Returns 0, or -1 after a message.
static int fill(int copy, int from, const char *name, uint8_t key[static SPOOL_KEY_SIZE])
{
	uint8_t bytes[65536];
	uint64_t offset = 0;

	randombytes_buf(key, SPOOL_KEY_SIZE);
	for (ssize_t got; (got = read(from, bytes, sizeof(bytes))) != 0;) {
		if (got < 0 && errno != EAGAIN && errno != EINTR)
			return relaycall_fail(-1, "cannot read %s: %s", name, strerror(errno));
		if (got < 0) {
			(void)poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, -1);
			continue;
		}
		spool_crypt(key, offset, bytes, (size_t)got);
		offset += (uint64_t)got;
		for (ssize_t done = 0, put; done < got; done += put) {
			put = write(copy, bytes + done, (size_t)(got - done));
			if (put < 0)
				return cannot_copy(name);
		}
	}
	return 0;
}

int spool_stream(int from, const char *name, uint8_t key[static SPOOL_KEY_SIZE])
{
	const int copy = open_copy();

	if (copy < 0)
		return cannot_copy(name);
	if (fill(copy, from, name, key) == 0)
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
	posix_spawn_file_actions_t actions;

	snprintf(parent, sizeof(parent), "%.*s", (int)(name - path), path);
	unsetenv("TAR_OPTIONS");
	signal(SIGCHLD, SIG_DFL); // if it is ignored, the exit code is lost
	posix_spawn_file_actions_init(&actions);
	int result = posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
	if (result == 0)
		result = posix_spawn_file_actions_addchdir_np(&actions, parent);
	if (result == 0)
		result = posix_spawnp(pid, words[0], &actions, NULL, words, environ);
	posix_spawn_file_actions_destroy(&actions);
	return result;
}

int spool_folder(const char *path, uint8_t key[static SPOOL_KEY_SIZE])
{
	int ends[2], status = -1;
	pid_t pid;

	// The copy comes first, because tar fails if TMPDIR is within the folder and changes.
	const int copy = open_copy();
	if (copy < 0)
		return cannot_copy(path);
	if (pipe2(ends, O_CLOEXEC) != 0) {
		close(copy);
		return relaycall_fail(-1, "cannot pack %s: %s", path, strerror(errno));
	}
	const int trouble = start_tar(path, ends[1], &pid);
	close(ends[1]);
	const bool filled = trouble == 0 && fill(copy, ends[0], path, key) == 0;
	close(ends[0]);
	if (trouble != 0)
		relaycall_fail(0, "cannot start tar to pack %s (%s): install GNU tar", path,
			strerror(trouble));
	else if (waitpid(pid, &status, 0) == pid && status == 0 && filled)
		return copy;
	else if (filled)
		relaycall_fail(0,
			"tar could not pack all of %s, so nothing was sent: correct what it "
			"reports above",
			path);
	close(copy);
	return -1;
}
