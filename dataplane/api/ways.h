// SPDX-License-Identifier: BSD-3-Clause
// Defines the "way": a small number that says how a client is connected to the relay. UDP is one
// way, and each of the relay's TCP listen ports is another. The dataplane identifies a client by
// its IP address, port and way.
//
// API messages store the way with the relay's own IP address and port, in the member `reserved` of
// struct net_endpoint.
#pragma once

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
