// SPDX-License-Identifier: BSD-3-Clause
// Chaff: frames in trunks that mean nothing. An observer of a trunk cannot tell them from the cells
// of circuits that are kept ready or carry a text. Main lcore.
//
//    this relay   after a random wait: a frame as long as one with a large cell, which asks
//    far relay    answers by another one
//
// A client's empty cell leaves after a random wait, too, and is answered by the last relay of its
// circuit. If the far relay is that last one, the answer comes at once. Else the cell goes on, and
// the answer comes later. So a relay answers chaff at once, or after the round trip of another
// trunk.
#pragma once

#include <stdint.h>

struct dataplane;
struct trunk_event; // stage/trunk.h

enum {
	TRUNK_CHAFF_MS = 2000, // on average; with answers, there is a frame a second each way
	TRUNK_CHAFF_ANSWERS = 64,
	TRUNK_CHAFF_SHARE = 4, // answers of one trunk that may wait
};

// main: rw
struct trunk_chaff {
	uint64_t due_ms; // of anything; 0: look now
	uint64_t ask_us; // when the next slot is drawn; 0: not known yet
	unsigned answer_count;
	struct trunk_chaff_answer {
		uint64_t due_ms;
		uint32_t slot;
		uint16_t generation;
	} answers[TRUNK_CHAFF_ANSWERS];
};

// Sends what is due. Once per turn of the loop, if there are trunks.
void trunk_chaff_tick(struct dataplane *dataplane);
// Chaff that asks has come.
void trunk_chaff_asked(struct dataplane *dataplane, const struct trunk_event *event);
// How many ms main may sleep because of it.
uint32_t trunk_chaff_left(const struct dataplane *dataplane);
