// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// The map of the XDP baseline. xdp_relay.c writes it, channels.bpf.c reads it. A channel has two
// entries, one for each direction.
#pragma once

#include <linux/types.h>

enum { CHANNELS_PORT = 3478, CHANNELS_MAX = 1024 };

// What names a channel in a datagram: the map's key.
struct channel_flow {
	__be32 source, destination;
	__be16 source_port, destination_port;
	__be16 channel; // 0: the datagram is the peer's kind and has no ChannelData header
	__u16 zero;
};
_Static_assert(sizeof(struct channel_flow) == 16, "a key has no padding");

// How the datagram leaves: the map's value.
struct channel_rewrite {
	struct channel_flow flow;
	__u8 destination_mac[6], source_mac[6];
	__u32 interface;
};
_Static_assert(sizeof(struct channel_rewrite) == 32, "crosses into the kernel");
