// SPDX-License-Identifier: BSD-3-Clause
// Lists the addresses whose pushes wait, in an in-memory file that outlives this process. The
// control plane creates the file. It must never be on a disk, because an address is the key that
// decrypts its push token.
//
// The file is an array of addresses, in which a free slot has zeros. If there is no file (fd -1) or
// a write fails, a push still goes out, but does not survive a restart. The event loop's thread.
#pragma once

#include "lib/crypto/epoch.h"

enum { BACKLOG_SLOTS = 1 << 18 };

// Tracks which slots of the file are in use. A zeroed struct stands for an empty file.
struct backlog {
	uint32_t slot_count, free_count;
	uint32_t free[BACKLOG_SLOTS];
};

// Stores an address, and returns its slot. The caller must not use more than BACKLOG_SLOTS slots.
uint32_t backlog_add(
	struct backlog *backlog, int fd, const uint8_t address[static EPOCH_ADDRESS_SIZE]);
void backlog_remove(struct backlog *backlog, int fd, uint32_t slot);
// Empties the file, and then passes each of its addresses to `take`. Call it before backlog_add.
// Returns false if the file had no slots, as after a reboot.
bool backlog_drain(int fd, void (*take)(void *context, const uint8_t *address), void *context);
// Moves the contents of the file *fd to the file `next`, closes *fd, and sets it to `next`. If
// `next` is -1, the contents are discarded.
void backlog_move(int *fd, int next);
