// SPDX-License-Identifier: BSD-3-Clause
// Reads how a client of the relay takes another client's datagrams. That is the second half of a
// pair's entry in the flow cache. Any worker may call it, whichever worker owns the allocation.
//
// The allocation's stamp is the seqlock (meters.h). The reader walks the allocation's own chains,
// because a key of another allocation may move in the hash tables at any time. It looks only
// at the newest MAPPINGS_PEERS_USUAL entries of each, and leaves older peers to the general path.
#pragma once

#include "dataplane/table/mappings.h"
#include "dataplane/table/relay_ports.h"

struct receiver {
	uint8_t client[16];
	uint16_t client_port;
	uint16_t channel; // 0: the client gets Data indications
	uint8_t client_family, server;
	// Its owner's cached next hop. Only the path's MTU may be taken from it, because the owner
	// writes these two without the stamp.
	uint16_t hop;
	uint32_t hop_epoch;
	uint32_t deadline; // the earliest of the allocation, the permission and the channel
	uint32_t slot, stamp;
	struct meters *meters;
};

// Finds the client that gets the datagrams of `from`. family: of the relayed addresses. Returns
// false if there is none, if it lacks the permission, or if its mappings are changing.
bool receiver_find(const struct relay_ports *ports, const struct peer_key *from, unsigned family,
	uint32_t tick, struct receiver *out);
