// SPDX-License-Identifier: BSD-3-Clause
// Which relays a circuit leads through: the client's own one, some that are drawn anew for each
// circuit, and the one that is to be reached. Networks are drawn first and then relays, so an
// operator of many relays in few networks gets few places. No two are in one /16 (IPv6: /32) or of
// one operator, unless there is no other way. Pure functions.
#pragma once

#include "endpoint/endpoint.h"

#include "lib/wire/cell.h"
#include "lib/wire/record.h"

enum {
	HIDDEN_KNOWN_MAX = 128,
	HIDDEN_FAILURES = 10, // that are remembered
	HIDDEN_BLAMED = 3,    // a relay that was in so many of them rests
};

struct hidden_relay {
	uint8_t key[RECORD_KEY_SIZE];
	uint32_t network; // /16 or /32 of its first address, as a number
	uint32_t operator_id;
	uint8_t told;  // bits: by whom
	uint8_t flags; // of its record
	uint16_t box_day;
	uint8_t boxes[RECORD_BOXES_SIZE]; // keys for boxes of that day and the next
	char name[64];
};

struct hidden_wish {
	const struct hidden_relay *known;
	unsigned count;
	const struct hidden_relay *first, *last; // the same relay, if it is both
	unsigned told;  // only relays that all of these have told of; 0: any
	unsigned extra; // relays between; 0: as few as hide both ends
	// Relays of circuits that failed lately, by the first bytes of their keys.
	const uint32_t (*failures)[CELL_HOPS_MAX];
	unsigned failure_count;
	// Marks of relays that others are better than: of the other circuit, and of the last that
	// failed.
	uint32_t avoided[2 * CELL_HOPS_MAX];
	void *context;
	void (*random)(void *context, void *out, size_t size);
};

// How a relay is known by its record. False: its key is none.
bool hidden_relay_read(struct hidden_relay *out, const struct record *record);
uint32_t hidden_relay_mark(const uint8_t key[static RECORD_KEY_SIZE]);

// As few relays as hide both ends are one between first and last, or two if these are one. Returns
// how many relays the path has, 0: there are not enough. near: two of them are in one network or of
// one operator, or the first is also the last.
unsigned hidden_path_draw(
	const struct hidden_wish *wish, struct hidden_relay out[static CELL_HOPS_MAX], bool *near);
