// SPDX-License-Identifier: BSD-3-Clause
// See presence.h.
#include "endpoint/client/presence.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int presence_in_memory(char path[static PRESENCE_PATH_SIZE])
{
	const int file = memfd_create("presence", MFD_CLOEXEC);

	snprintf(path, PRESENCE_PATH_SIZE, "/proc/self/fd/%d", file);
	return file;
}

uint64_t presence_with(enum presence_with what, const uint8_t identity_key[static 32])
{
	uint64_t bits;

	memcpy(&bits, identity_key, sizeof(bits));
	return PRESENCE_KINDS + (bits >> 3 << 1) + what;
}

int presence_show(const char *identity, uint64_t what)
{
	struct flock lock = {
		.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = (off_t)what, .l_len = 1};
	int file = open(identity, O_RDONLY | O_CLOEXEC);
	if (file >= 0)
		(void)fcntl(file, F_OFD_SETLK, &lock);
	return file;
}

void presence_hide(int *shown)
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
