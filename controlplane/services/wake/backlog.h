// SPDX-License-Identifier: BSD-3-Clause
// Lists the recipients whose push notifications have not been sent yet. The list is an in-memory
// file that the control plane creates, so it survives a restart of this process. The file must
// never be on a disk, because a recipient's address is the key that decrypts its stored push token.
//
// The file is an array of addresses, in which a free slot has zeros. If there is no file (fd -1) or
// a write fails, a push still goes out, but does not survive a restart. Only the event loop's
// thread calls these functions.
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
