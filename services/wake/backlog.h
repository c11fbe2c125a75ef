// SPDX-License-Identifier: BSD-3-Clause
// Remembers which recipients still need a push notification, so that a restart of this process
// loses none. The control plane creates a file in RAM for this list. The file is an array of the
// recipients' 32-byte addresses, with zeros in free slots.
//
// The file must never be on a disk, because the addresses are secret: each one decrypts its
// recipient's stored push token.
//
// Without a file (fd -1), or after a failed write, pushes are still sent, but a restart loses them.
// Only the event loop's thread calls these functions.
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
// Takes all addresses out of the file, and calls `take` for each. The file is already empty during
// these calls. Call this function before backlog_add. Returns false if the file had the size 0, as
// it has after a reboot.
bool backlog_drain(int fd, void (*take)(void *context, const uint8_t *address), void *context);
// Moves the contents of the file *fd to the file `next`, closes *fd, and sets it to `next`. If
// `next` is -1, the contents are discarded.
void backlog_move(int *fd, int next);
