// SPDX-License-Identifier: BSD-3-Clause
// The destination ports whose TCP connections a NIC spreads over its queues. The set is written
// while the NIC is configured. Workers read it afterwards.
#pragma once

#include <stdint.h>

struct spread_ports {
	uint64_t bits[(UINT16_MAX + 1) / 64];
	bool ipv4, ipv6; // the families for which that holds
};

static inline void spread_ports_add(struct spread_ports *set, uint16_t port)
{
	set->bits[port / 64] |= UINT64_C(1) << port % 64;
}

static inline bool spread_ports_has(const struct spread_ports *set, bool ipv6, uint16_t port)
{
	return (ipv6 ? set->ipv6 : set->ipv4) && set->bits[port / 64] >> port % 64 & 1;
}
