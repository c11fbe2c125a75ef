// SPDX-License-Identifier: BSD-3-Clause
// Empty files and folders that are made ahead, once an epoch. No system call changes an inode's
// time of birth, which would tell when a chunk or a part's first letter came. So the store renames
// a spare one. If none is left, it makes a new one. Any thread.
//
//     spare/fNUMBER, spare/dNUMBER
#pragma once

#include <stdatomic.h>

struct spares {
	int folder;                         // -1: there are none
	unsigned files;                     // number of spare files after a refill
	atomic_uint next_file, next_folder; // any thread: rw
};

// Opens and fills the folder. store: descriptor. A failure leaves fewer spares, or none.
void spares_open(struct spares *spares, int store, unsigned files);
// Replaces the spare files and folders that were used. Blocks.
void spares_refill(struct spares *spares);
// Works as openat with O_RDWR, O_CREAT and O_EXCL: returns a descriptor, or -1 and errno.
int spares_make_file(struct spares *spares, int folder, const char *name);
// Works as mkdirat: returns 0, or -1 and errno.
int spares_make_folder(struct spares *spares, int folder, const char *name);
