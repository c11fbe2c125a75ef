// SPDX-License-Identifier: BSD-3-Clause
// Ports on which a relay answers Binding requests and nothing else, so that a client learns in one
// round trip what its NAT does for each destination port: port + 2 to port + 1 + count, for
// whatever port it is reached at (docs/protocol/native.md). The relay does not announce them, and
// may have fewer, or none. Arithmetic only, any thread. Ports in host order; port + 1 + count is at
// most 65535.
#pragma once

#include <stdint.h>

enum {
	STUN_PORTS_MAX = 64,
	STUN_PORTS_USUAL = 16,
};

static inline unsigned stun_ports_first(uint16_t port)
{
	return port + 2u;
}

static inline unsigned stun_ports_last(uint16_t port, unsigned count)
{
	return port + 1u + count;
}

// Whether `which` is one of them.
static inline bool stun_ports_contain(uint16_t port, unsigned count, uint16_t which)
{
	return which - stun_ports_first(port) < count;
}

// Whether one of them lies within first to last.
static inline bool stun_ports_meet(uint16_t port, unsigned count, uint16_t first, uint16_t last)
{
	return count > 0 && first <= stun_ports_last(port, count) && last >= stun_ports_first(port);
}
