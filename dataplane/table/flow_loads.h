// SPDX-License-Identifier: BSD-3-Clause
// Tracks each flow's recent bytes (its load), which limit how far it may drain a shared token
// bucket.
//
// All flows may use the upper half of a bucket. Of the lower half, a flow loses a twentieth with
// each doubling of its load. Under overload, the bucket's level settles where the heavy flows get
// equal rates. Lighter flows are admitted below that level, so they lose nothing (max-min
// fairness). Workers share only the level, and nothing has to count the flows.
//
// Each worker has a table, and writes it only near a limit. The table keeps no flow's name. Flows
// with the same index count as one.
#pragma once

#include "dataplane/table/keyed_hash.h"

#include <string.h>

enum {
	FLOW_LOADS = 1 << 16,
	FLOW_LOAD_DECAY = 4,      // a load covers the last 1/n second
	FLOW_LOAD_LEAST_LOG = 9,  // up to 16 kbit/s, a flow may empty the bucket
	FLOW_LOAD_DOUBLINGS = 20, // from there to 17 Gbit/s
	FLOW_LOAD_TIME_SHIFT = 12,
};

enum flow_kind : uint32_t { FLOW_ALLOCATION, FLOW_ENDPOINT, FLOW_ROOM, FLOW_IN_TRUNK };

struct flow_name {
	enum flow_kind kind;
	uint32_t number;
	uint64_t words[2];
};

struct flow_load {
	float bytes;
	uint32_t at; // TSC >> FLOW_LOAD_TIME_SHIFT
};

struct flow_loads {
	struct keyed_hash_key key;
	struct flow_load all[FLOW_LOADS];
};

// Returns a flow's load, decayed until now. The caller adds the bytes that it admits.
static inline struct flow_load *flow_load_find(
	struct flow_loads *loads, const struct flow_name *name, uint64_t now, uint64_t hz)
{
	const uint64_t words[] = {
		name->words[0], name->words[1], (uint64_t)name->kind << 32 | name->number};
	struct flow_load *load = &loads->all[keyed_hash(&loads->key, words, 3) % FLOW_LOADS];
	const uint32_t at = (uint32_t)(now >> FLOW_LOAD_TIME_SHIFT), age = at - load->at;
	const uint32_t window = (uint32_t)(hz / FLOW_LOAD_DECAY >> FLOW_LOAD_TIME_SHIFT);

	load->bytes = age < window ? load->bytes * (float)(window - age) / (float)window : 0;
	load->at = at;
	return load;
}

// Returns the cycles by which the flow may drain a bucket that holds `hz`.
static inline uint64_t flow_load_depth(const struct flow_load *load, uint64_t hz)
{
	// The bits of a float are about (log2 + 127) << 23 (IEEE 754).
	enum { LEAST = (127 + FLOW_LOAD_LEAST_LOG) << 23, RANGE = FLOW_LOAD_DOUBLINGS << 23 };
	uint32_t bits;

	memcpy(&bits, &load->bytes, sizeof(bits));
	if (bits <= LEAST)
		return hz;
	return bits - LEAST < RANGE ? hz - hz / 2 * (bits - LEAST) / RANGE : hz / 2;
}
