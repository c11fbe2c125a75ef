// SPDX-License-Identifier: BSD-3-Clause
// See presence.h.
#include "endpoint/client/base/presence.h"

#include "lib/crypto/blake3.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

int presence_in_memory(char path[static PRESENCE_PATH_SIZE])
{
	const int file = memfd_create("presence", MFD_CLOEXEC);

	snprintf(path, PRESENCE_PATH_SIZE, "/proc/self/fd/%d", file);
	return file;
}

uint64_t presence_offset_of(enum presence_with what, const uint8_t identity_key[static 32])
{
	uint64_t bits;

	memcpy(&bits, identity_key, sizeof(bits));
	return PRESENCE_KINDS + (bits >> 3 << 1) + what;
}

int presence_announce(const char *identity, uint64_t what)
{
	struct flock lock = {
		.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = (off_t)what, .l_len = 1};
	int file = open(identity, O_RDONLY | O_CLOEXEC);
	if (file >= 0)
		(void)fcntl(file, F_OFD_SETLK, &lock);
	return file;
}

uint64_t presence_seed(int shown, uint64_t what)
{
	struct flock lock = {
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)what, .l_len = 1};
	struct stat file;
	uint8_t hash[BLAKE3_HASH_LENGTH];
	uint64_t seed;

	if (fcntl(shown, F_OFD_GETLK, &lock) != 0 || lock.l_type != F_UNLCK ||
		fstat(shown, &file) != 0)
		return 0;
	// A copy of the identity has another inode, or runs on another kernel.
	struct {
		uint64_t what, device, inode;
		char boot[40];
	} source = {what, file.st_dev, file.st_ino, ""};
	const int boot = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	if (boot < 0)
		return 0;
	const ssize_t size = read(boot, source.boot, sizeof(source.boot));
	close(boot);
	blake3_hash(&source, sizeof(source), hash);
	memcpy(&seed, hash, sizeof(seed));
	return size > 0 ? seed : 0;
}

void presence_withdraw(int *shown)
{
	if (*shown >= 0)
		close(*shown);
	*shown = -1;
}

bool presence_seen(const char *identity, uint64_t what)
{
	struct flock lock = {
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)what, .l_len = 1};
	int file = open(identity, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return false;
	bool seen = fcntl(file, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
	close(file);
	return seen;
}
