// SPDX-License-Identifier: BSD-3-Clause
// Decides how many queues an af_xdp port serves, and how the NIC is brought to that number. No I/O.
//
// A new number of channels takes the link down for a moment, and ice refuses it while RDMA is
// loaded. So a NIC with too many channels keeps them, and its RSS table leaves the rest out.
// Only a driver that needs half of its queues for XDP has to give them up.
#pragma once

#include "lib/net/interface_verdict.h"

struct interface_queues {
	unsigned served;   // the port has a socket on the queues 0 to served - 1
	unsigned channels; // how many the NIC is to get; 0: it keeps its own
};

// Tells if the dataplane can choose the number of queues. Otherwise it serves all that are there.
bool interface_queues_adjustable(const struct interface_facts *facts);
// Returns the most queues that the port can get. That may exceed INTERFACE_XDP_QUEUES_MAX.
unsigned interface_queues_most(const struct interface_facts *facts);
// `wanted` is the port's queues= option, or else the number of workers.
struct interface_queues interface_queues_plan(const struct interface_facts *facts, unsigned wanted);
