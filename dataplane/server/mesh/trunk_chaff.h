// SPDX-License-Identifier: BSD-3-Clause
// Sends chaff: dummy frames in trunks. An observer cannot tell them from the cells of circuits that
// are idle or carry a text. Main lcore.
//
//    this relay   after a random wait: sends a request, sized like a frame with a large cell
//    far relay    answers with a frame of the same size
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
	TRUNK_CHAFF_MS = 2000, // mean interval; with answers, one frame a second goes each way
	TRUNK_CHAFF_ANSWERS = 64,
	TRUNK_CHAFF_SHARE = 4, // most pending answers for one trunk
};

// main: rw
struct trunk_chaff {
	uint64_t due_ms; // when the next request or answer is due; 0: check now
	uint64_t ask_us; // when a random trunk slot gets the next request; 0: not scheduled
	unsigned answer_count;
	struct trunk_chaff_answer {
		uint64_t due_ms;
		uint32_t slot;
		uint16_t generation;
	} answers[TRUNK_CHAFF_ANSWERS];
};

// Sends the chaff that is due. Call it once per turn of the main loop, if there are trunks.
void trunk_chaff_tick(struct dataplane *dataplane);
// Schedules the answer to a received chaff request.
void trunk_chaff_asked(struct dataplane *dataplane, const struct trunk_event *event);
// Returns the ms until the next chaff is due, which limits the main lcore's sleep.
uint32_t trunk_chaff_left(const struct dataplane *dataplane);
