// SPDX-License-Identifier: BSD-3-Clause
// A "way" is a number that tells how a client is connected: by UDP, or to one of the relay's TCP
// ports. The dataplane identifies a client by its IP address, port and way. In API messages, the
// way is stored in `reserved` of the struct net_endpoint to which the client has connected.
#pragma once

#include <stdbool.h>

enum {
	WAY_UDP = 0,
	WAY_KERNEL = 4, // UDP that the kernel's NAT has redirected to the listen port
	// All ways are below this limit. Each way without a name above stands for one TCP listen
	// port (front.h).
	WAYS_MAX = 8,
};

static inline bool way_is_front(unsigned way)
{
	return way != WAY_UDP && way != WAY_KERNEL && way < WAYS_MAX;
}
