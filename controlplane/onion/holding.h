// SPDX-License-Identifier: BSD-3-Clause
// Holds boxes for devices with cover traffic (docs/protocol/cover.md). Such a device sends itself
// loops. A box for it waits for the next loop and is delivered in its place, so its wire shows no
// extra datagram. If loops stop or a limit is reached, boxes are delivered without one. Memory is
// used only while loops come.
#pragma once

#include "lib/wire/box.h"

enum {
	ONION_HELD_MAX = 2048,
	ONION_HELD_EACH = 32,     // for one address
	ONION_COVERED_MAX = 8192, // addresses
};

struct onion_covered;

// Zeros are an empty one.
struct onion_holding {
	struct onion_covered *covered; // a hash table
	unsigned held_count;
	unsigned covered_count;
	unsigned sweep_at; // where an unfinished sweep goes on
	uint64_t sweep_ms;
};

// Takes a box that has reached its last relay. hash: keyed, of its address, and not 0. Returns true
// if the box is held. Otherwise the caller delivers *box, which may have been replaced.
bool onion_holding_take(
	struct onion_holding *holding, uint64_t hash, struct box_opened *box, uint64_t now_ms);
// Takes out a box whose loop has not come in time. Returns false if there is none. Looks once a
// second.
bool onion_holding_expire(struct onion_holding *holding, uint64_t now_ms, struct box_opened *out);
// Drops all boxes and addresses.
void onion_holding_forget(struct onion_holding *holding);
