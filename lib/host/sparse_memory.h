// SPDX-License-Identifier: BSD-3-Clause
// Works on the written pages of a memfd. Touching its holes would fill them with memory.
#pragma once

#include <stddef.h>

struct sparse_lock {
	void *mapping; // NULL: nothing is locked
	size_t size;
};

// Keeps the written pages out of swap, in a mapping that cannot be read. Returns 0 or a negative
// errno. The caller unlocks in both cases.
int sparse_memory_lock(int fd, struct sparse_lock *lock);
void sparse_memory_unlock(struct sparse_lock *lock);
// Overwrites the written pages with zeros.
void sparse_memory_wipe(int fd);
