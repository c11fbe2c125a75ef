// SPDX-License-Identifier: BSD-3-Clause
// Flags for a TURN peer's address, in the messages that install permissions
// (api_permissions_install) and bind channels (api_channel_bind). The flags are stored in
// reserved[0] of the peer's struct net_address.
#pragma once

enum {
	// Lets the client send to other programs on this machine, at the peer's address. Without
	// this flag, a packet to one of the relay's own addresses is delivered only if its port
	// belongs to a TURN allocation.
	API_PEER_HOST = 1,
};
