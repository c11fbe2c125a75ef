// SPDX-License-Identifier: BSD-3-Clause
// Wipes heap blocks when they are freed, also those of libraries, which leave keys and addresses in
// them. It interposes free and realloc, so only the daemons link this file, and no archive has it.
// mallopt(M_PERTURB) is not enough: it skips the blocks that go to glibc's per-thread cache.
#include "lib/sandbox/sandbox.h"

#include "lib/crypto/cpu.h"

#include <dlfcn.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

enum { PIECE = 512, LINE = 64 };

typedef uint64_t words __attribute__((vector_size(32), may_alias));

// Skips pieces that are zero, because writing would fault in the unused pages of a large table.
// GnuTLS frees two blocks of 16 KiB for each record, of which it has used little.
CPU_BODY void wipe_pieces(uint8_t *block, size_t size)
{
	const size_t head = -(uintptr_t)block % LINE;
	explicit_bzero(block, head);
	for (block += head, size -= head; size > PIECE; block += PIECE, size -= PIECE) {
		const words *piece = (const void *)block;
		words any = {0};
#pragma GCC unroll 16
		for (size_t i = 0; i < PIECE / sizeof(words); i++)
			any |= piece[i];
		if (any[0] | any[1] | any[2] | any[3])
			explicit_bzero(block, PIECE);
	}
	explicit_bzero(block, size);
}

CPU_AVX2 static void wipe_pieces_avx2(uint8_t *block, size_t size)
{
	wipe_pieces(block, size);
}

static void wipe(uint8_t *block, size_t size)
{
	if (size <= 4 * PIECE)
		explicit_bzero(block, size);
	else if (cpu_has_avx2())
		wipe_pieces_avx2(block, size);
	else
		wipe_pieces(block, size);
}

#if SANDBOX_SANITIZED

#include <sanitizer/allocator_interface.h>

// Runs before AddressSanitizer's own free, which has to stay in place.
void __sanitizer_free_hook(const volatile void *block)
{
	if (__sanitizer_get_ownership(block))
		wipe((uint8_t *)(uintptr_t)block, __sanitizer_get_allocated_size(block));
}

#else

static void (*next_free)(void *block); // glibc's, or that of a preloaded allocator

static void find_next_free(void)
{
	next_free = (void (*)(void *))dlsym(RTLD_NEXT, "free");
}

// Runs before the constructors of libraries, which already free memory.
__attribute__((used, section(".preinit_array"))) static void (*const first)(void) = find_next_free;

void free(void *block)
{
	if (!block)
		return;
	wipe(block, malloc_usable_size(block));
	if (next_free)
		next_free(block);
}

// Never calls glibc's realloc, which frees the old block or its tail unwiped.
void *realloc(void *block, size_t size)
{
	if (!block)
		return malloc(size);
	if (size == 0) {
		free(block);
		return NULL;
	}
	const size_t room = malloc_usable_size(block);
	if (size <= room && size >= room / 2)
		return block;
	// Growing by an eighth at least keeps many small steps from taking quadratic time.
	const size_t grown = room + room / 8;
	void *moved = malloc(size > room && size < grown ? grown : size);
	if (moved) {
		memcpy(moved, block, size < room ? size : room);
		free(block);
	}
	return moved;
}

#endif
