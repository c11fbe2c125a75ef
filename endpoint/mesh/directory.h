// SPDX-License-Identifier: BSD-3-Clause
// Which relays there are, as our own relay tells it, and their keys for boxes. One of them may be
// wanted, without telling our own relay which: the client reads the records of all relays whose ids
// begin as that one's, 32 to 64 of them, or all relays if there are not more. It asks the same for
// each of these, and again the next time, so that nothing adds up.
//
// Relays for ways are drawn by network, because one operator may have many keys in few networks:
// those have HIDDEN_DRAWN in hidden_relay.told. No I/O.
#pragma once

#include "endpoint/mesh/records.h"

enum { HIDDEN_DRAWN = 2 }; // beside the bit of what is found by its id

struct hidden_directory {
	struct hidden_records records;
	struct hidden_teller teller; // .itself: our own relay
	bool wants, has_region;
	bool any_end; // set after the start: boxes go to other relays than the wanted one, too
	uint8_t wanted[NATIVE_RELAY_ID_SIZE];
	uint64_t last;  // the first 8 bytes of the last id that is read
	uint64_t span;  // what was looked at by chance, and
	unsigned found; // relays there
	unsigned pages; // of the region
	unsigned draws; // of networks, and
	unsigned drawn; // relays that they have brought
	bool draw_next;
	int64_t clock_ms;  // our relay's wall clock less ours
	bool done, failed; // failed: it does not answer, or serves no circuits
};

// wanted: a relay's id, or NULL.
void hidden_directory_begin(struct hidden_directory *directory, const uint8_t *wanted,
	void (*random)(void *context, void *out, size_t size), void *context, uint64_t now_ms);
// As hidden_teller_ask and hidden_teller_take.
size_t hidden_directory_ask(struct hidden_directory *directory,
	void (*random)(void *context, void *out, size_t size), void *context, uint64_t now_ms,
	uint8_t *out, size_t room);
bool hidden_directory_take(
	struct hidden_directory *directory, const uint8_t *data, size_t size, uint64_t now_ms);
