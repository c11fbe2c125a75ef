// SPDX-License-Identifier: BSD-3-Clause
// Tells how near the process is to its limit on open files, without /proc. Any thread.
#pragma once

#include <sys/eventfd.h>

#include <fcntl.h>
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

// Grows the table of descriptors to `count` now, or as far as the limit allows. Later each doubling
// would stop the thread that causes it for an RCU grace period.
static inline void descriptor_table_grow(int count)
{
	const int limit = getdtablesize(), fd = eventfd(0, EFD_CLOEXEC);

	if (fd < 0)
		return;
	const int last = fcntl(fd, F_DUPFD_CLOEXEC, (count < limit ? count : limit) - 1);
	if (last >= 0)
		close(last);
	close(fd);
}
