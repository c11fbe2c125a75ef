// SPDX-License-Identifier: BSD-3-Clause
// Grows the module's memory by a quarter at least. The C library grows it by 64 KiB, and V8
// collects its garbage at each growth of a large memory.
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

// Each instance of the module has its own memory, and only a build with atomics could share it.
#ifdef __wasm_atomics__
#error "sbrk has no lock: build the module without threads"
#endif

#ifdef __wasm__
enum { PAGE = 65536 };

// Replaces the library's function. malloc asks for whole pages, and returns none.
void *sbrk(intptr_t increment)
{
	static size_t spare; // pages at the end that malloc does not have yet
	const size_t size = __builtin_wasm_memory_size(0), used = size - spare;
	const size_t wanted = (size_t)increment / PAGE;

	if (wanted > spare &&
		(wanted > size / 4 || __builtin_wasm_memory_grow(0, size / 4) == SIZE_MAX) &&
		__builtin_wasm_memory_grow(0, wanted - spare) == SIZE_MAX)
		return (void *)-1;
	spare = __builtin_wasm_memory_size(0) - used - wanted;
	return (void *)(used * PAGE);
}
#endif
