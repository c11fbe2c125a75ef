// SPDX-License-Identifier: BSD-3-Clause
// Remembers which recipients still need a push notification, so that a restart of this process
// loses none. The list is an in-memory file that the control plane creates. The file is an array of
// recipients' 32-byte addresses, with zeros in free slots.
//
// The file must never be on a disk, because an address also serves as the decryption key for that
// recipient's stored push token.
//
// If there is no file (fd -1) or a write fails, the push is still sent, unless the process restarts
// first. Only the event loop's thread calls these functions.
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
// Returns false if the file had the size 0, as it has after a reboot.
bool backlog_drain(int fd, void (*take)(void *context, const uint8_t *address), void *context);
// Moves the contents of the file *fd to the file `next`, closes *fd, and sets it to `next`. If
// `next` is -1, the contents are discarded.
void backlog_move(int *fd, int next);
