// SPDX-License-Identifier: BSD-3-Clause
// The addresses of the ends of relayload's calls (relayload/engine.h), for generators that write
// whole frames. End n has 11.64.x.y or 2a00:b10c:64:x00::y, with x = n % 256 and y = n / 256 + 1.
#pragma once

#include "lib/net/address.h"
#include "lib/wire/headers.h"

enum { CALL_ENDS_CALLS_MAX = 30000, CALL_ENDS_PORT_FIRST = 10000, CALL_ENDS_PORTS = 30000 };

struct call_ends {
	unsigned opened;
	uint16_t ports[2 * CALL_ENDS_CALLS_MAX]; // 0: closed
};

static inline struct net_endpoint call_ends_address(
	const struct call_ends *ends, unsigned end, bool ipv6)
{
	const uint8_t x = (uint8_t)end, y = (uint8_t)(end / 256 + 1);
	const uint8_t four[4] = {11, 64, x, y},
		      six[16] = {0x2a, 0, 0xb1, 0x0c, 0, 0x64, x, [15] = y};
	return (struct net_endpoint){.address = ipv6 ? net_address_v6(six) : net_address_v4(four),
		.port = ends->ports[end]};
}

// Gives an end a new port, and returns its address.
static inline struct net_endpoint call_ends_open(struct call_ends *ends, unsigned end, bool ipv6)
{
	ends->ports[end] = (uint16_t)(CALL_ENDS_PORT_FIRST + ends->opened++ % CALL_ENDS_PORTS);
	return call_ends_address(ends, end, ipv6);
}

static inline void call_ends_close(struct call_ends *ends, unsigned end)
{
	ends->ports[end] = 0;
}

// Returns the open end that a datagram is for, or -1.
static inline int call_ends_find(const struct call_ends *ends, const struct headers *h)
{
	const uint8_t *to = h->destination;
	const unsigned end =
		h->family == NET_IPV6 ? to[6] + (to[15] - 1u) * 256 : to[2] + (to[3] - 1u) * 256;
	return end < 2 * CALL_ENDS_CALLS_MAX && ends->ports[end] == h->destination_port ? (int)end
											: -1;
}
