// SPDX-License-Identifier: BSD-3-Clause
// The box keys of the contacts' relays, read ahead so that a covered text causes no question. One
// reading brings the whole of a small mesh. In a large one, the contacts' relays take turns.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/mesh/box.h"

enum { COVER_RELAYS_MAX = 64 };

struct cover_relay {
	uint8_t key[ENDPOINT_KEY_SIZE];
	uint64_t read_ms; // when it was last asked for or found; 0: never
	bool found;
	struct box_relay box;
};

// Zeros are an empty one.
struct cover_relays {
	struct cover_relay relays[COVER_RELAYS_MAX];
	unsigned count;
	uint64_t version; // of the contacts that name these relays
};

// Starts a reading for the contacts' relay that has waited longest.
void cover_relays_read(struct cover_relays *relays, const struct contacts *contacts,
	struct hidden_boxes *boxes, uint64_t now_ms);
// Stores what a reading has brought. Returns false if a relay has still to be asked for.
bool cover_relays_store(
	struct cover_relays *relays, const struct hidden_boxes *boxes, uint64_t now_ms);
// Finds a relay's box key. Returns false if it is not known.
bool cover_relays_find(const struct cover_relays *relays, const struct hidden_boxes *boxes,
	const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms, struct box_relay *out);
