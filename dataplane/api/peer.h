// SPDX-License-Identifier: BSD-3-Clause
// Flags for a TURN peer's address, in the messages that install permissions
// (api_permissions_install) and bind channels (api_channel_bind). The flags are stored in
// reserved[0] of the peer's struct net_address.
#pragma once

enum {
	// The peer's address belongs to this machine, and the client may reach local programs
	// there. Without this flag, the client can reach only the ports of TURN allocations on the
	// relay's own addresses.
	API_PEER_HOST = 1,
};
