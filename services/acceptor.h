// SPDX-License-Identifier: BSD-3-Clause
// The TCP listener of [services] listen. The event loop's thread.
#pragma once

#include <sys/socket.h>

struct acceptor;
struct uv_loop_s;

// Listens, and gives each new socket to `take`. Returns 0 or a negative errno.
[[nodiscard]] int acceptor_open(struct uv_loop_s *loop, const struct sockaddr_storage *address,
	void (*take)(void *context, int fd), void *context, struct acceptor **out);
// Frees the port at once. NULL is fine.
void acceptor_close(struct acceptor *acceptor);
