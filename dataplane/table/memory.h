// SPDX-License-Identifier: BSD-3-Clause
// Where tables get their memory: zeroed, cache-line aligned, from the hugepage heap of a socket; in
// ASan builds from malloc, because that heap hides overflows. Taken when tables are created, never
// while packets flow.
#pragma once

#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#define TABLE_MEMORY_MALLOC 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define TABLE_MEMORY_MALLOC 1
#endif
#endif

// NULL when it does not fit.
void *table_memory_take(size_t count, size_t size, int socket);
// Wipes, then frees. NULL is fine.
void table_memory_give(void *memory, size_t count, size_t size);
// The same for tables that the configuration may ask for while packets flow, when the heap is given
// away: whole pages of the system's. They are locked as all memory is.
void *table_pages_take(size_t count, size_t size);
// Does the same, and asks for transparent hugepages, which spare a large table its TLB misses.
void *table_huge_pages_take(size_t count, size_t size);
void table_pages_give(void *memory, size_t count, size_t size);
// Does not wipe, and so takes no pages for what was never written.
void table_pages_drop(void *memory, size_t count, size_t size);
// Overwrites with zeros; not optimised away.
void table_memory_wipe(void *memory, size_t size);
