// SPDX-License-Identifier: BSD-3-Clause
// Converts between transport addresses and the addresses of the kernel's sockets.
#pragma once

#include "lib/net/address.h"

#include <sys/socket.h>

// Returns the length of *out.
socklen_t socket_endpoint_write(const struct net_endpoint *e, struct sockaddr_storage *out);
void socket_endpoint_read(const struct sockaddr_storage *s, struct net_endpoint *out);
