// SPDX-License-Identifier: BSD-3-Clause
// UDP sockets of this machine's programs, as /proc/net/udp and /proc/net/udp6 list them.
#pragma once

#include "lib/net/address.h"

#include <stddef.h>

// Parses one line of either file. False: the heading, a connected socket unless `connected_too`, a
// sink socket of the dataplane, or nothing that can be understood. An address of
// zeros takes packets to all addresses of its family; the one of IPv6 those to IPv4 addresses, too.
[[nodiscard]] bool sockets_parse_line(
	const char *line, bool connected_too, struct net_endpoint *out);

// Lists the sockets of this process's network namespace; free(*out). 0 or -errno.
int sockets_read(bool connected_too, struct net_endpoint **out, size_t *count);

// Tells if a socket would get packets to one of the addresses.
bool sockets_meet(
	const struct net_endpoint *socket, const struct net_address *addresses, unsigned count);
