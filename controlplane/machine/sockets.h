// SPDX-License-Identifier: BSD-3-Clause
// UDP sockets of this machine's programs, as sock_diag lists them. The time to read /proc/net/udp
// would grow with the square of their number, and the relay has one for each allocation.
#pragma once

#include "lib/net/address.h"

#include <stddef.h>

// Lists the sockets of this process's network namespace, without those that hold the dataplane's
// ports; free(*out). An address of zeros takes packets to all addresses of its family; the one of
// IPv6 those to IPv4 addresses, too. 0 or -errno.
int sockets_read(bool connected_too, struct net_endpoint **out, size_t *count);

// Tells if a socket would get packets to one of the addresses.
bool sockets_meet(
	const struct net_endpoint *socket, const struct net_address *addresses, unsigned count);
