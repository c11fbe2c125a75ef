// SPDX-License-Identifier: BSD-3-Clause
// See sparse_memory.h.
#include "lib/host/sparse_memory.h"

#include <sys/mman.h>
#include <sys/param.h>

#include <errno.h>
#include <unistd.h>

// Finds the next written range at or after *end.
static bool next_range(int fd, off_t *begin, off_t *end)
{
	*begin = lseek(fd, *end, SEEK_DATA);
	*end = *begin < 0 ? -1 : lseek(fd, *begin, SEEK_HOLE);
	return *end > *begin;
}

int sparse_memory_lock(int fd, struct sparse_lock *lock)
{
	const size_t size = (size_t)lseek(fd, 0, SEEK_END);
	char *mapping = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
	int result = 0;

	if (mapping == MAP_FAILED)
		return -errno;
	*lock = (struct sparse_lock){mapping, size};
	madvise(mapping, size, MADV_DONTDUMP);
	for (off_t begin, end = 0; result == 0 && next_range(fd, &begin, &end);)
		result = mlock(mapping + begin, (size_t)(end - begin)) ? -errno : 0;
	return mprotect(mapping, size, PROT_NONE) ? -errno : result;
}

void sparse_memory_unlock(struct sparse_lock *lock)
{
	if (lock->mapping)
		munmap(lock->mapping, lock->size);
	*lock = (struct sparse_lock){0};
}

void sparse_memory_wipe(int fd)
{
	static const char zeros[1 << 14];

	for (off_t at, end = 0; next_range(fd, &at, &end);)
		for (ssize_t done = 1; done > 0 && at < end; at += done)
			done = pwrite(fd, zeros, MIN(sizeof(zeros), (size_t)(end - at)), at);
}
