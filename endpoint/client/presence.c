// SPDX-License-Identifier: BSD-3-Clause
// See presence.h.
#include "endpoint/client/presence.h"

#include "endpoint/account/identity.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static int open_identity(const char *identity)
{
	char path[PATH_MAX], error[IDENTITY_ERROR_SIZE];
	return identity_find_path(path, identity, error) == 0 ? open(path, O_RDONLY | O_CLOEXEC)
							      : -1;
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
	int file = open_identity(identity);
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
	int file = open_identity(identity);
	if (file < 0)
		return false;
	bool seen = fcntl(file, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
	close(file);
	return seen;
}
