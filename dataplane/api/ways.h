// SPDX-License-Identifier: BSD-3-Clause
// A "way" numbers a client's transport. The dataplane identifies a client by its address, port and
// way. Messages carry the way in the reserved member of the server's struct net_endpoint.
#pragma once

#include <stdbool.h>

enum {
	WAY_UDP = 0,
	WAY_KERNEL = 4, // UDP that the kernel's NAT has redirected to the listen port
	WAYS_MAX = 8,   // all others are TCP ports of a front (front.h)
};

static inline bool way_is_front(unsigned way)
{
	return way != WAY_UDP && way != WAY_KERNEL && way < WAYS_MAX;
}
