// SPDX-License-Identifier: BSD-3-Clause
// The message of messages.h about a site's other machines.
#pragma once

#include "lib/net/address.h"

#include <stdint.h>

constexpr unsigned API_SITE_MACHINES = 32;

// Names the machines to which workers forward packets that arrive at a shared address
// (stage/site_forward.h). It replaces the previous list. -EINVAL: a source is no own address of its
// family, or a machine's address has no family.
struct api_site {
	uint32_t count;
	uint32_t overflow; // bit i: machines[i] gets new clients, because this machine is full
	// For IPv4 and IPv6: the index of the listen address by which the others know this machine.
	uint32_t source[2];
	struct net_address machines[API_SITE_MACHINES];
};
static_assert(sizeof(struct api_site) == 656, "wire");
