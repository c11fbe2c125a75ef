// SPDX-License-Identifier: BSD-3-Clause
// Locks or wipes only the written pages of a sparse memfd. Touching its holes would allocate memory
// for them.
#pragma once

#include <stddef.h>

struct sparse_lock {
	void *mapping; // a PROT_NONE mapping that keeps the pages locked, or NULL
	size_t size;
};

// Locks the memfd's written pages into RAM, so that they are never swapped. Returns 0 or a negative
// errno. Call sparse_memory_unlock on *lock later, even after a failure.
int sparse_memory_lock(int fd, struct sparse_lock *lock);
void sparse_memory_unlock(struct sparse_lock *lock);
// Overwrites the written pages with zeros.
void sparse_memory_wipe(int fd);
