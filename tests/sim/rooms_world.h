// SPDX-License-Identifier: BSD-3-Clause
// Members of one room (endpoint/group) on the lab's wires, around a model of the relay. The
// cryptography is real. A voice payload is the time at which it was sent.
#pragma once

#include "endpoint/group/private.h"
#include "tests/lab/wire.h"

enum { PEOPLE = ROOM_MEMBERS + 2, OWNER = 0 };

struct person {
	struct group *group;       // stays after leaving, with all its keys
	struct room_record record; // outlasts the group, as on a disk
	uint8_t seed[GROUP_KEY_SIZE], identity[GROUP_KEY_SIZE];
	struct wire up, down;
	bool seated;
	bool crashed;  // it keeps its seat, and does nothing
	bool stranger; // nobody's contact
	unsigned seat, loudness;
	uint64_t deaf_from; // its keys must open nothing that is sent from then on; 0: no limit
	struct judge_reading counts;
	uint32_t want; // as the relay knows them
	unsigned layer;
	unsigned events[GROUP_OUTDATED + 1];
	unsigned heard_ms[PEOPLE], heard_layer[PEOPLE]; // of each sender
};

struct rooms_world {
	uint64_t seed, now;
	struct dice dice;
	struct person people[PEOPLE];
	bool lies; // the relay repeats, misattributes and alters datagrams, and invents counts
	uint64_t frames, tried; // heard; tried with keys that must not open them
};
extern struct rooms_world world;

void world_require(bool condition, const char *promise);
void world_join(struct person *p);
void world_leave(struct person *p);
void world_run(unsigned ms);
// Requires that a person's keys open none of the last frames from before it has joined.
void world_check_past(const struct person *p);
void world_close(void);
