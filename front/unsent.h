// SPDX-License-Identifier: BSD-3-Clause
// Keeps the unsent bytes in a client's socket few, because the front cannot drop them when they
// grow old. They wait in the client's queue instead. Any thread.
#pragma once

#include <sys/socket.h>

#include <stddef.h>

// For each write to a client. Without MSG_EOR, Linux appends up to 64 KiB to its last unsent
// buffer, whatever TCP_NOTSENT_LOWAT says.
constexpr int UNSENT_FLAGS = MSG_DONTWAIT | MSG_NOSIGNAL | MSG_EOR;

// Makes the socket refuse writes while 2 KiB are unsent. That costs no system call for a write.
void unsent_limit(int fd);
// Returns the size of a write that the link sends within about a round trip, or SIZE_MAX if the
// kernel does not tell. Returns 0 at the limit; epoll then reports when the socket is below it.
// The socket must have had unsent_limit. Takes a system call.
size_t unsent_room(int fd);
