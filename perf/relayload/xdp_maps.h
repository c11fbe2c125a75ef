// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// The maps that relayload shares with its XDP program.
#pragma once

#include <linux/types.h>

enum { XDP_MAPS_PORTS = 65536 };

// A key of the map `addresses`. Its value is an index of the map `ports`.
struct xdp_maps_address {
	__u8 bytes[16]; // behind an IPv4 address: zero
	__u32 ipv6;
};

// The UDP ports of one address. The thread that has bound a port writes its owner. All threads and
// the XDP program read it.
struct xdp_maps_ports {
	__u32 owner[XDP_MAPS_PORTS]; // 0: the port is not relayload's
};
