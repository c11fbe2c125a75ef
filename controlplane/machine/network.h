// SPDX-License-Identifier: BSD-3-Clause
// The kernel's interfaces and addresses.
#pragma once

#include "controlplane/machine/machine.h"

// Each appends to *out. 0 or a negative errno; -EINTR: what was there changed meanwhile.
int network_read_interfaces(struct machine *out);
int network_read_addresses(struct machine *out);

// What drivers can do with XDP, into the interfaces of *out; a kernel before 6.3 does not tell.
void network_read_xdp(struct machine *out);

// Whether a packet filter decides what comes in. Without CAP_NET_ADMIN: false.
bool network_is_filtered(void);

// Index of the interface by which the kernel sends from this address to a host of the Internet, by
// its rules and routes; 0: by none. Asks only, nothing is sent.
int network_way_out(const struct net_address *from);
