// SPDX-License-Identifier: BSD-3-Clause
// Rooms: up to 32 members, whose frames the workers copy to each other.
//
// A member is a pair of handles, so it moves, expires and is wiped as a call is. The even line is
// bound to the client, and has a struct room_place as `peer`. The odd line has generation 0, so no
// packet can name it. Its `peer` and next hop lead to the client, which is all that a copy needs.
// A member at another relay is bound to its trunk instead (handles_far.h).
//
// A room holds no key, and an address only while its member is there. Its names are keyed hashes.
// Main wipes it within a second after its last member. The table is mapped at the first entry, and
// takes memory as it is used.
//
// A frame writes only its sender's row, so workers share no written line and take no lock. Rows
// are as exact as tallies (tallies.h).
#pragma once

#include "dataplane/table/handles.h"
#include "dataplane/table/prefix_shares.h"
#include "lib/wire/room.h"

enum { ROOM_NAMES = 4 }; // members' clocks may be an epoch apart

enum { ROOM_HOLDER_CHAINS = 1 << 15 };

struct room_place {
	uint16_t room, seat;
};

// The sender's worker: rw; others: ro.
struct room_row {
	_Atomic uint64_t full_at[2];           // token buckets: for all, and for one member
	_Atomic uint32_t came;                 // frames from the sender
	_Atomic uint32_t copies[ROOM_MEMBERS]; // to each seat; not reset for a new member
} __attribute__((aligned(64)));

// The fields of an IPv4 member's odd line that a worker needs to send it a frame. The exits of a
// room lie together, so a frame costs no cache miss and no page walk for each receiver. Written
// while that line is locked.
struct room_exit {
	_Atomic uint32_t sequence; // a seqlock
	uint32_t address;          // network order
	uint64_t handle;           // as on the wire; stays when the member has left
	uint32_t route;            // room_route, or ROOM_NO_ROUTE: the line has to be read
	uint32_t epoch;            // of the next hop
	uint16_t port;
} __attribute__((aligned(32)));

enum { ROOM_NO_ROUTE = 0 };

static inline uint32_t room_route(uint16_t hop, uint8_t server)
{
	return 1u << 24 | (uint32_t)server << 16 | hop;
}

// Sets have a bit for each seat.
struct room {
	_Atomic uint32_t present;                 // main sets a bit; the end of the pair clears it
	_Atomic uint32_t takers[ROOM_LAYERS];     // each member's worker writes its bit
	_Atomic uint32_t listeners[ROOM_MEMBERS]; // of each sender; the same
	_Atomic uint64_t since;                   // TSC; main: w before present
	_Alignas(64) struct room_exit exits[ROOM_MEMBERS];
	struct room_row rows[ROOM_MEMBERS];
};

// main: rw
struct room_entry {
	uint64_t names[ROOM_NAMES]; // 0: none; a room in use has the first
	uint32_t held;              // seats that count; the sweep frees those whose member has left
	uint16_t network;           // the first member's place in the shares of handles
	uint8_t next_seat, next_name;
};

// The holder of a seat, in a hash table with chains. A link is the seat's index + 1. main: rw
struct room_holder {
	uint64_t name; // a keyed hash; 0: the seat is in no chain
	uint32_t next;
};

struct rooms {
	uint32_t used, touched; // main: rw; rooms from `touched` on were never used
	uint64_t swept;         // main: rw; TSC
	uint32_t seats;         // main: rw; seats in use
	uint32_t chains[ROOM_HOLDER_CHAINS];
	struct room_holder holders[ROOMS_MAX * ROOM_MEMBERS];
	// A hash table of the names. A link is room * ROOM_NAMES + the name's place + 1. main: rw
	uint16_t name_chains[ROOMS_MAX * ROOM_NAMES], name_links[ROOMS_MAX * ROOM_NAMES];
	uint16_t unused[ROOMS_MAX];                // main: rw; a stack of touched - used rooms
	uint16_t of_network[PREFIX_SHARES_PLACES]; // main: rw; rooms in use
	struct room_entry entries[ROOMS_MAX];
	struct room all[ROOMS_MAX];
};

// ---- any worker. line: a member's even line in the table of handles ----

static inline struct room_place room_place_of(const struct handle_fields *line)
{
	struct room_place place;
	memcpy(&place, line->peer, sizeof(place));
	return place;
}

// Handles a member's MEASURE: stores the seats and the layer that it subscribes to, and fills in
// the answer's counters.
void rooms_measure(struct handles *handles, const struct handle_fields *line,
	const struct room_measure *asked, uint64_t now, struct room_measured *out);
// Copies a member's odd line into its exit. index: of either line. The caller has locked the odd
// line.
void rooms_exit_update(struct handles *handles, uint32_t index);
// Frees the seat. The caller has locked both lines.
void rooms_leave(struct handles *handles, const struct handle_fields *line);

// ---- main ----

// Executes API_ROOM_SEAT.
int rooms_enter(struct handles *handles, const struct node_addresses *addresses,
	const struct api_room_seat *request, bool draining, uint64_t now,
	struct api_room_entered *out);
// Wipes the empty seats and rooms, at most twice a second. Returns the number of those rooms.
unsigned rooms_sweep(struct handles *handles, uint64_t now);
void rooms_free(struct handles *handles);

static inline uint32_t rooms_used(const struct handles *handles)
{
	return handles->rooms != NULL ? handles->rooms->used : 0;
}

static inline uint32_t rooms_seats(const struct handles *handles)
{
	return handles->rooms != NULL ? handles->rooms->seats : 0;
}
