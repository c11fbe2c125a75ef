// SPDX-License-Identifier: BSD-3-Clause
// Reads the properties of one network interface from rtnetlink.
#pragma once

#include "lib/net/interface_verdict.h"

#include <stddef.h>

// Parses the kernel's answer to RTM_GETLINK. Fills the members name, index, up, mtu, tx_dropped,
// mac, hardware and kind of *out. Sets *master to the index of the interface's master, such as a
// bridge, or to 0. Returns 0, the kernel's negative errno, or -EBADMSG for any other message.
int interface_link_read(
	const void *message, size_t length, struct interface_facts *out, uint32_t *master);
// Queries the kernel for an interface by name, or by index if name is "". The outputs and the
// result are the same as for interface_link_read. Only DPDK's main lcore calls it.
int interface_link_ask(
	const char *name, uint32_t index, struct interface_facts *out, uint32_t *master);
