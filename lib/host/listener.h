// SPDX-License-Identifier: BSD-3-Clause
// Opens the listening UNIX sockets (SOCK_SEQPACKET, non-blocking) by which the daemons connect to
// each other. These functions change the umask for a moment, so only one thread of a program may
// create files.
#pragma once

#include <stdbool.h>
#include <sys/types.h>

enum { LISTENER_LOOK_MS = 500 }; // interval between two calls of listener_renew

// Listens at a path that does not exist yet. The file's permissions never exceed `mode`. Returns
// the descriptor or a negative errno.
int listener_open(const char *path, mode_t mode);

// Returns true if the path is a socket that no process has open, as after a crash. A process that
// still listens there does not notice the check.
bool listener_is_stale(const char *path);

// Recreates a listening socket under the same descriptor number, if its file was deleted. Returns 1
// if it did, and the caller must then poll the descriptor anew. Otherwise returns 0 or a negative
// errno.
int listener_renew(int fd, mode_t mode);
