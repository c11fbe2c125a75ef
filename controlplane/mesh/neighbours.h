// SPDX-License-Identifier: BSD-3-Clause
// Which relays this one tells of records, and how it becomes known itself.
//
// Eight neighbours are dialled: two that are configured, the three that have been proven for the
// longest time, and three drawn by chance, of which one is replaced each hour. An operator that
// fills the book with keys gets a share of the drawn ones only, and no larger one than its networks
// have. Relays that dial this one displace none of them.
#pragma once

#include "lib/wire/trunk.h"

#include <stdint.h>

enum {
	MESH_NEIGHBOURS = 8,
	MESH_NEIGHBOURS_SEEDS = 2,
	MESH_NEIGHBOURS_OLDEST = 3,
	MESH_NEIGHBOURS_GUESTS = 32, // that have dialled us
	MESH_LOOK_MS = 1000,         // between two looks at them, and
	MESH_SETTLED_MS = 8000,      // as long as none is missing
	MESH_REPLACE_MS = 3600000,
	MESH_TELLS = 16,        // records that come before one that tells of none is replaced, and
	MESH_FULL_MS = 600000,  // before it is drawn again
	MESH_GROWN = 4,         // times the book's size at a draw: then the draw is repeated,
	MESH_YOUNG_MS = 120000, // unless it is older than this
	MESH_TRIAL_MS = 30000,  // between relays that are only tried
	MESH_TRIAL_UP_MS = 5000,
	MESH_KEPT_MS = 10000,   // how long a look keeps a trunk; longer than to the next one
	MESH_TRIED_MS = 600000, // before one is tried again, and
	MESH_LOST_MS = 60000,   // before one that has been proven lately is
};

struct mesh_neighbours {
	struct mesh_neighbour {
		uint8_t id[TRUNK_ID_SIZE];
		bool set;
		uint64_t since_ms;
		unsigned recent; // records that had been made lately and come by then
		unsigned among;  // records in the book when it was drawn; 0: it was not drawn
	} list[MESH_NEIGHBOURS];
	bool settled; // all are there, and up
	uint64_t next_ms, replace_ms, trial_ms;
	uint64_t seeds_ms; // until then no seed is dialled
	unsigned seeds_failed;
};
