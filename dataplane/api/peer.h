// SPDX-License-Identifier: BSD-3-Clause
// Flags for a TURN peer's address, in the messages that install permissions
// (api_permissions_install) and bind channels (api_channel_bind). The flags are stored in
// reserved[0] of the peer's struct net_address.
#pragma once

enum {
	// Allows the client to reach programs on the relay's machine through this peer address. If
	// the flag is clear and the address is the relay's own, the client can reach only TURN
	// allocations there.
	API_PEER_HOST = 1,
};
