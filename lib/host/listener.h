// SPDX-License-Identifier: BSD-3-Clause
// The UNIX sockets (SOCK_SEQPACKET, not blocking) at which the daemons wait for each other. These
// functions change the umask for a moment, so only one thread of a program may make files.
#pragma once

#include <stdbool.h>
#include <sys/types.h>

enum { LISTENER_LOOK_MS = 500 }; // between two calls of listener_renew

// Listens at a path that does not exist yet. The file's permissions never exceed `mode`. Returns
// the descriptor or a negative errno.
int listener_open(const char *path, mode_t mode);

// Returns true if the path is a socket that no process has open, as after a crash. A living
// listener notices nothing of the check.
bool listener_is_stale(const char *path);

// Listens anew, under the same descriptor, if the socket's file was deleted. Returns 1 if it did:
// the caller then has to watch the descriptor anew. Else 0, or a negative errno.
int listener_renew(int fd, mode_t mode);
