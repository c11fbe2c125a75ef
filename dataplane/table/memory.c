// SPDX-License-Identifier: BSD-3-Clause
// Table memory, see memory.h. Main lcore at start and end; table_memory_wipe on any lcore.
#include "dataplane/table/memory.h"

#include <rte_malloc.h>

#include <sys/mman.h>

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

void *table_memory_take(size_t count, size_t size, int socket)
{
	size_t bytes;
	if (__builtin_mul_overflow(count, size, &bytes) || bytes > SIZE_MAX - 63)
		return NULL;
	bytes = (bytes + 63) & ~(size_t)63;
#ifdef TABLE_MEMORY_MALLOC
	(void)socket;
	void *memory = aligned_alloc(64, bytes);
	if (memory != NULL)
		memset(memory, 0, bytes);
	return memory;
#else
	void *memory = rte_zmalloc_socket(NULL, bytes, 64, socket);
	// A worker may run on a NUMA node without hugepages.
	return memory || socket == SOCKET_ID_ANY ? memory : rte_zmalloc(NULL, bytes, 64);
#endif
}

void table_memory_give(void *memory, size_t count, size_t size)
{
	if (memory == NULL)
		return;
	table_memory_wipe(memory, count * size);
#ifdef TABLE_MEMORY_MALLOC
	free(memory);
#else
	rte_free(memory);
#endif
}

void *table_pages_take(size_t count, size_t size)
{
	size_t bytes;
	if (__builtin_mul_overflow(count, size, &bytes) || bytes == 0)
		return NULL;
	void *memory =
		mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	return memory == MAP_FAILED ? NULL : memory;
}

void *table_huge_pages_take(size_t count, size_t size)
{
	void *memory = table_pages_take(count, size);
	if (memory != NULL)
		madvise(memory, count * size, MADV_HUGEPAGE);
	return memory;
}

void table_pages_give(void *memory, size_t count, size_t size)
{
	if (memory == NULL)
		return;
	table_memory_wipe(memory, count * size);
	munmap(memory, count * size);
}

void table_pages_drop(void *memory, size_t count, size_t size)
{
	if (memory != NULL)
		munmap(memory, count * size);
}

void table_memory_wipe(void *memory, size_t size)
{
	explicit_bzero(memory, size);
}
