// SPDX-License-Identifier: BSD-3-Clause
// Sends to or receives from many sockets in one system call, by an io_uring (Linux 6.1). No request
// outlives the call. seccomp does not see a ring's operations, so the kernel is told to refuse all
// others.
#pragma once

#include <stdint.h>

struct uring;

enum { URING_BATCH = 64 };

struct uring_transfer {
	int fd;
	uint32_t length;
	uint8_t *bytes;
	int result; // that of send or recv, or a negative errno
};

// Makes a ring for each CPU, because the sandbox forbids new ones, and the number of threads is not
// known yet. Returns 0, or a negative errno if the kernel has made none. Main thread.
int uring_prepare(void);
// Returns one of those rings, or NULL if none is left. Main thread.
struct uring *uring_take(void);
// Closes those that are left. Main thread.
void uring_close_spares(void);
// Binds a ring to the calling thread. Returns it, or closes it and returns NULL. Accepts NULL.
struct uring *uring_enable(struct uring *uring);
// Accepts NULL.
void uring_close(struct uring *uring);
// Makes up to URING_BATCH transfers, none of which waits. Without a ring, each is a system call.
void uring_run(struct uring *uring, bool sends, struct uring_transfer *transfers, unsigned count);
