// SPDX-License-Identifier: BSD-3-Clause
// Tells how near the process is to its limit on open files, without /proc. Any thread.
#pragma once

#include <sys/eventfd.h>

#include <unistd.h>

// Returns the number that the next descriptor would get, or the limit if none is left. The kernel
// gives out the lowest free number, so all below it are in use.
static inline int descriptor_lowest_free(void)
{
	const int fd = eventfd(0, EFD_CLOEXEC);

	if (fd < 0)
		return getdtablesize();
	close(fd);
	return fd;
}
