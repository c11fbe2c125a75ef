// SPDX-License-Identifier: BSD-3-Clause
// Flags for a TURN peer's address, in the messages that install permissions
// (api_permissions_install) and bind channels (api_channel_bind). The flags are stored in
// reserved[0] of the peer's struct net_address.
#pragma once

enum {
	// The peer address leads to the relay's own machine, and the client may reach other
	// programs there. Without this flag, a packet to one of the relay's addresses can reach
	// only a TURN allocation.
	API_PEER_HOST = 1,
};
