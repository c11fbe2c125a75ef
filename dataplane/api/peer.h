// SPDX-License-Identifier: BSD-3-Clause
// Flags for a peer's address in struct api_permissions_install and struct api_channel_bind. They
// lie in the first reserved byte of its struct net_address.
#pragma once

enum {
	// The peer's address belongs to this machine, and the client may reach local programs at
	// it. Without this flag, the client reaches only relayed ports at the relay's own
	// addresses.
	API_PEER_HOST = 1,
};
