// SPDX-License-Identifier: BSD-3-Clause
// Decides whether DPDK's memory comes from hugepages, and from which NUMA node. No allocation can
// span two nodes, and AF_XDP needs all packet buffers in one. Drivers allocate on the node of their
// NIC or of the main thread. Main thread.
#pragma once

#include "dataplane/port/eal.h"

// Sets hugepages, node and warning of *eal, whose main_core is chosen. Returns 0, or -ENOMEM and a
// message.
int hugepages_choose(
	const struct config *config, struct eal *eal, char error[static EAL_ERROR_SIZE]);
