// SPDX-License-Identifier: BSD-3-Clause
// The file of node_key.h. It comes into being whole under its name: written and synced under
// another one first, and linked, which fails when somebody else was faster; theirs counts then.
#include "controlplane/identity/node_key.h"

#include "lib/crypto/cpu.h"
#include "lib/crypto/noise.h"
#include "lib/log/advice.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_NAME "node.key"

enum { TEMPORARY_NAME_SIZE = 32 };

__attribute__((format(printf, 3, 4))) static int fail(
	char *trouble, int result, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(trouble, NODE_KEY_TEXT_SIZE, format, arguments);
	va_end(arguments);
	return result;
}

// The folder, made where it is missing; a descriptor or -errno. One that is there is opened without
// an attempt to make it, which the sandbox would refuse after the start.
static int open_folder(const char *state, char *trouble)
{
	int folder = open(state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (folder >= 0)
		return folder;
	if (errno == ENOENT && mkdir(state, 0700) != 0 && errno != EEXIST)
		return fail(trouble, -errno,
			"cannot make %s ([node] state): %s; create it with write access for this "
			"user, or set [node] state to a writable folder, then restart "
			"relay-controlplane%s",
			state, strerror(errno), ADVICE_READ_ONLY(errno, "relay-controlplane"));
	folder = open(state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (folder < 0)
		return fail(trouble, -errno,
			"cannot open %s ([node] state): %s; make it a folder that this user owns, "
			"or set [node] state to such a folder, then restart relay-controlplane",
			state, strerror(errno));
	return folder;
}

static int write_key(int folder, const char *name)
{
	uint8_t secret[32];
	int fd = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	randombytes_buf(secret, sizeof(secret));
	ssize_t written = write(fd, secret, sizeof(secret));
	int result = written == sizeof(secret) ? 0 : written < 0 ? -errno : -ENOSPC;
	sodium_memzero(secret, sizeof(secret));
	if (result == 0 && fsync(fd) != 0)
		result = -errno;
	close(fd);
	if (result == 0 && linkat(folder, name, folder, FILE_NAME, 0) != 0 && errno != EEXIST)
		result = -errno;
	unlinkat(folder, name, 0);
	if (result == 0 && fsync(folder) != 0)
		result = -errno;
	return result;
}

static int make_key(int folder, const char *state, char *trouble)
{
	char name[TEMPORARY_NAME_SIZE];
	snprintf(name, sizeof(name), "." FILE_NAME ".%ld", (long)getpid());
	unlinkat(folder, name, 0); // of a process that was killed in the middle
	int result = write_key(folder, name);
	if (result != 0)
		return fail(trouble, result,
			"cannot make %s/" FILE_NAME ": %s; %s, or set [node] state to another "
			"folder, then restart relay-controlplane%s",
			state, strerror(-result),
			result == -ENOSPC || result == -EDQUOT
				? "free space there"
				: "give this user write access there",
			ADVICE_READ_ONLY(-result, "relay-controlplane"));
	return 0;
}

static int check_key(const struct stat *st, const char *state, char *trouble)
{
	if (!S_ISREG(st->st_mode) || st->st_size != 32)
		return fail(trouble, -EINVAL,
			"%s/" FILE_NAME
			" is not the relay's key: expected a file of 32 bytes; restore it from a "
			"backup and run relayctl reload, or remove it and restart "
			"relay-controlplane to get a new key (clients that know the old one then "
			"need the new key)",
			state);
	if (st->st_uid != geteuid())
		return fail(trouble, -EPERM,
			"%s/" FILE_NAME
			" belongs to user %u, expected %u: if the key is yours, chown it and run "
			"relayctl reload, else remove it and restart relay-controlplane",
			state, (unsigned)st->st_uid, (unsigned)geteuid());
	if ((st->st_mode & 077) != 0)
		return fail(trouble, -EACCES,
			"%s/" FILE_NAME " has mode %04o, expected 0600: if others may have read "
			"it, remove it and restart relay-controlplane, else chmod 0600 and run "
			"relayctl reload",
			state, (unsigned)st->st_mode & 07777);
	return 0;
}

static int read_key(int folder, const char *state, struct node_key *key, char *trouble)
{
	struct stat st;
	int fd = openat(folder, FILE_NAME, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return fail(trouble, -errno, "cannot open %s/" FILE_NAME ": %s", state,
			strerror(errno));
	int result = fstat(fd, &st) != 0 ? fail(trouble, -errno, "cannot stat %s/" FILE_NAME ": %s",
						   state, strerror(errno))
					 : check_key(&st, state, trouble);
	if (result == 0 && read(fd, key->secret, sizeof(key->secret)) != sizeof(key->secret))
		result = fail(trouble, -EIO, "cannot read %s/" FILE_NAME, state);
	close(fd);
	return result;
}

int node_key_open(const char *state, struct node_key *key, char trouble[static NODE_KEY_TEXT_SIZE])
{
	*key = (struct node_key){0};
	trouble[0] = '\0';
	int folder = open_folder(state, trouble);
	if (folder < 0)
		return folder;
	int result = 0;
	if (faccessat(folder, FILE_NAME, F_OK, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT)
		result = make_key(folder, state, trouble);
	if (result == 0)
		result = read_key(folder, state, key, trouble);
	close(folder);
	if (result == 0)
		crypto_scalarmult_base(key->public_key, key->secret);
	else
		sodium_memzero(key, sizeof(*key));
	return result;
}

const struct noise_key_pair *node_key_for_trunks(
	const struct node_key *key, struct noise_key_pair *pair)
{
	if (!key || !cpu_has_clmul())
		return NULL;
	memcpy(pair->secret, key->secret, sizeof(pair->secret));
	memcpy(pair->public_key, key->public_key, sizeof(pair->public_key));
	return pair;
}

bool node_key_exists(const char *state)
{
	char path[PATH_MAX];
	struct stat st;
	snprintf(path, sizeof(path), "%s/" FILE_NAME, state);
	return lstat(path, &st) == 0;
}
