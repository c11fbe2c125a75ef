// SPDX-License-Identifier: BSD-3-Clause
// Reads the kernel's interfaces and addresses.
#pragma once

#include "controlplane/machine/machine.h"

// Appends the kernel's network interfaces to *out. Returns 0 or a negative errno, which is -EINTR
// if the list changed during the netlink dump. network_read_addresses does the same for the IP
// addresses.
int network_read_interfaces(struct machine *out);
int network_read_addresses(struct machine *out);

// Sets the XDP support of each interface in *out. Kernels before 6.3 do not report it.
void network_read_xdp(struct machine *out);

// Looks up the kernel's rules and routes from this source address to the Internet. Returns the
// index of the egress interface, or 0 if there is no route. Sends no packet.
int network_egress_interface(const struct net_address *from);
