// SPDX-License-Identifier: BSD-3-Clause
// What this relay tells all others of itself: its record, and when that is made anew.
#pragma once

#include "lib/rate/token_bucket.h"
#include "controlplane/mesh/handshake.h"
#include "lib/config/config.h"

enum {
	// After three changes of the record. Others take one in MESH_BOOK_OF_KEY_MS, and may have
	// heard of the first one late.
	MESH_SELF_CHANGE_MS = 660000,
	MESH_SPOKEN = 1024,
};

struct mesh_self {
	struct record_signer signer;
	struct mesh_told record;
	struct token_bucket changes;
	uint64_t made_ms;    // wall; 0: there is none yet
	uint64_t reached_ms; // when this relay was last found to be public; 0: never
	uint64_t counted_ms; // when the book was last searched for a missing relay
	uint64_t unsure_ms;  // until then, an earlier control plane may have sent to anybody
	uint32_t spoken[MESH_SPOKEN];     // seconds: when something went to an address of that hash
	uint8_t flags;                    // of the record
	uint16_t box_day;                 // of its first key for boxes
	uint8_t boxes[RECORD_BOXES_SIZE]; // these keys; zeros: it tells none
	bool stale;
	bool superseded;    // the last holder of the home address may have told a later one
	bool has_new_boxes; // the record lacks them
	struct net_address external[CONFIG_LISTEN_MAX]; // at the last tick
};
