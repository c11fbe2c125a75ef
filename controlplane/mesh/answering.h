// SPDX-License-Identifier: BSD-3-Clause
// Handshakes that other relays have begun: a bounded number of slots, each for some seconds. A
// slot costs its sender a cookie, so it receives at its address; no prefix of sources gets more
// than a few, and half of all is kept for addresses of relays that are configured or have a trunk.
// One thread, no I/O.
#pragma once

#include "controlplane/mesh/handshake.h"
#include "lib/net/address.h"
#include "lib/rate/token_bucket.h"

enum {
	MESH_SLOTS_MAX = 256,
	MESH_SLOTS_PREFIX = 8, // of a /24 or /48
	MESH_BEGUN_SECOND = 50,
	MESH_SLOT_MS = 5000,
};

struct mesh_slot {
	struct mesh_handshake handshake;
	struct net_endpoint remote, server;
	uint64_t until_ms;
	uint8_t sender[TRUNK_ID_SIZE]; // who says that it is, if remote lies in a trunk
	bool known;                    // at the address of such a relay
	bool settled; // what it has led to is decided, and its keys are not installed again
};

struct mesh_answering {
	struct mesh_slot *slots[MESH_SLOTS_MAX];
	unsigned count, strangers;
	struct token_bucket begun, begun_strangers;
};

// The slot of a session at a place, or NULL.
struct mesh_slot *mesh_answering_find(struct mesh_answering *answering, const uint8_t *session,
	const struct net_endpoint *remote);
// A new one, zeroed but for its place and time. NULL: no slot is free for this source, or memory.
struct mesh_slot *mesh_answering_take(struct mesh_answering *answering,
	const struct net_endpoint *remote, const struct net_endpoint *server, bool known,
	uint64_t now_ms);
void mesh_answering_drop(struct mesh_answering *answering, struct mesh_slot *slot);
// Wipes what has taken too long. now_ms UINT64_MAX: all.
void mesh_answering_tick(struct mesh_answering *answering, uint64_t now_ms);

// Whether two places lie in one /24 or /48.
bool mesh_same_prefix(const struct net_address *a, const struct net_address *b);
