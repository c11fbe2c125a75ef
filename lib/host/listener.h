// SPDX-License-Identifier: BSD-3-Clause
// Opens the UNIX sockets (SOCK_SEQPACKET, non-blocking) by which the daemons connect to each other.
// The functions that listen change the umask for a moment, so no other thread of the process may
// create files.
#pragma once

#include <sys/types.h>

// How often a daemon should check whether its socket file was deleted (listener_renew).
enum { LISTENER_LOOK_MS = 500 };

// Listens at a path that does not exist yet. The file's permissions never exceed `mode`. Returns
// the descriptor or a negative errno.
[[nodiscard]] int listener_open(const char *path, mode_t mode);

// Does the same at FOLDER/NAME, in place of any file there. The caller knows that no other daemon
// of its kind uses the folder.
int listener_replace(const char *folder, const char *name, mode_t mode);
// Deletes the socket file FOLDER/NAME.
void listener_remove(const char *folder, const char *name);
// Connects to the listener at FOLDER/NAME. Returns the descriptor or a negative errno.
int listener_connect(const char *folder, const char *name);

// Returns true if the path is a socket that no process has open, as after a crash. A process that
// still listens there does not notice the check.
bool listener_is_stale(const char *path);

// Checks whether the socket file of the listener `fd` was deleted. If so, creates a new listening
// socket at that path, under the same descriptor number, and returns 1. The caller must then
// register `fd` with its event loop again. Otherwise returns 0 or a negative errno.
int listener_renew(int fd, mode_t mode);
