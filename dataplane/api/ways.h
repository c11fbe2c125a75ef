// SPDX-License-Identifier: BSD-3-Clause
// A "way" is a number for the transport by which a client is connected: UDP, or a TCP port of
// relay-front. The dataplane identifies a client by its address, port and way. Messages carry the
// way in the reserved member of the server's struct net_endpoint.
#pragma once

#include <stdbool.h>

enum {
	WAY_UDP = 0,
	WAY_KERNEL = 4, // UDP that the kernel's NAT has redirected to the listen port
	// All ways are below this limit; those not named above are TCP ports of relay-front
	// (front.h).
	WAYS_MAX = 8,
};

static inline bool way_is_front(unsigned way)
{
	return way != WAY_UDP && way != WAY_KERNEL && way < WAYS_MAX;
}
