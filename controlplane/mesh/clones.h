// SPDX-License-Identifier: BSD-3-Clause
// Notices that two relays use one key, as after a copy of a machine. Both dial their peers, and
// each handshake takes the trunk away from the other one. So a third relay sees their dataplanes in
// turn:
//
//     instance X at one address, instance Y at another, instance X again
//
// A restart never brings an earlier instance back, and a change of address keeps the instance. The
// machines of a site take turns, but at the same address. The third relay tells both with CLONE,
// because closed relays get no records that would show them the copy.
#pragma once

#include "lib/wire/record.h"

struct mesh_core;
struct mesh_handshake;
struct mesh_relay;

// In struct mesh_relay. All zeros at the start.
struct mesh_clones {
	// The last two instances that have proven the key, the later one first.
	struct mesh_sighting {
		uint64_t instance, at_ms;
		// The address of the handshake, then those of the relay's record.
		struct net_address addresses[1 + RECORD_ADDRESSES_MAX];
		unsigned address_count;
	} sightings[2];
	uint64_t seen_until_ms; // the key counts as used twice until then
	uint64_t told_until_ms; // the same for our own key, by this relay's word
};

// Notes a handshake in which the relay has proven its key.
void mesh_clones_met(const struct mesh_core *core, struct mesh_relay *relay,
	const struct mesh_handshake *handshake, const struct net_endpoint *at);
// Sends CLONE if it is due. Call it when a trunk's new keys work.
void mesh_clones_tell(struct mesh_core *core, const struct mesh_relay *relay);
// Returns false if the message is no CLONE.
bool mesh_clones_take(const struct mesh_core *core, struct mesh_relay *relay,
	const uint8_t *message, size_t size);
// Tells whether a peer has lately said that another relay uses our key.
bool mesh_clones_is_told(const struct mesh_core *core);
