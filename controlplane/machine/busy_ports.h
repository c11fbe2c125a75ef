// SPDX-License-Identifier: BSD-3-Clause
// The UDP ports that the relay shares with the kernel. busy_ports_service.c keeps them up to date.
#pragma once

#include "lib/net/port_set.h"

struct busy_ports {
	struct port_set used; // by a socket or by the NAT: no allocation gets them
	struct port_set
		avoided;  // those, and all that a new socket may get: they are allocated last
	uint64_t version; // rises when `avoided` changes
};
