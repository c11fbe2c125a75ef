// SPDX-License-Identifier: BSD-3-Clause
// Serves TURN credentials at /credentials (draft-uberti-behave-turn-rest). The control plane checks
// the API key and makes the answer, so this process holds no secret. Requests come without TLS to
// [credentials] listen, or through a tunnel from a TLS connection. Nothing here waits. The main
// thread calls these functions, except for the last three.
#pragma once

#include "lib/net/address.h"

#include <stddef.h>
#include <stdint.h>

struct credentials;

// `run` is the folder of the sockets, borrowed. `epoll` becomes readable when credentials_ready has
// work. Returns nullptr without memory or descriptors.
[[nodiscard]] struct credentials *credentials_open(const char *run, int epoll);
void credentials_close(struct credentials *credentials);
// Tries now to open the port, unless it is open.
void credentials_take_port(struct credentials *credentials);
void credentials_ready(struct credentials *credentials);
// Runs every 100 ms, before credentials_ready.
void credentials_tick(struct credentials *credentials);

// Tells if credentials are served, and `fd` has come to their TLS port of `address`. The hello of
// Python looks like that of a client of letters, so that port is not for relay-services. Any
// thread.
bool credentials_own_port(int fd, const struct net_address *address);
// Tells if credentials are served, and the beginning of an HTTP request asks for them. Any thread.
bool credentials_are_asked(const uint8_t *request, size_t length);
// Gives the main thread a copy of a tunnel's end. Returns 0 or a negative errno. Any thread.
[[nodiscard]] int credentials_give(int fd);
