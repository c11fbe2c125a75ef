// SPDX-License-Identifier: BSD-3-Clause
// A "way" is a small number for the transport by which a client is connected: UDP, or one of the
// relay's TCP ports. The dataplane identifies a client by its IP address, port and way.
//
// API messages give the relay's end of a connection as a struct net_endpoint. That struct's member
// `reserved` holds the way.
#pragma once

#include <stdbool.h>

enum {
	WAY_UDP = 0,
	// A UDP client that sends to another port, such as 443, which a NAT rule of the kernel
	// redirects to the relay's listen port. Replies must pass through that NAT too.
	WAY_KERNEL = 4,
	// The number of ways. The values 1 to 3 and 5 to 7 each stand for one TCP listen port.
	WAYS_MAX = 8,
};

static inline bool way_is_front(unsigned way)
{
	return way != WAY_UDP && way != WAY_KERNEL && way < WAYS_MAX;
}
