// SPDX-License-Identifier: BSD-3-Clause
// Rooms: group calls of up to 32 members, whose frames the workers copy to each other. A member's
// number in its room is its "seat".
//
// A member is a pair of entries ("lines") in the table of handles, so it moves, expires and is
// wiped as a call is. The line with the even index is bound to the client, and has a struct
// room_place as `peer`. The odd line has generation 0, so no packet can name it. Its `peer` and
// next hop lead to the client, which is all that a copy needs. A member at another relay is bound
// to its trunk instead (handles_far.h).
//
// A room holds no key, and holds a member's address only while the member is there. The room's
// names are keyed hashes. Main wipes a room within a second after its last member has left. The
// table is mapped when the first member enters, and takes memory as it is used.
//
// A frame writes only its sender's struct room_row, so workers share no written cache line and take
// no lock. The counters may miss a few frames, as in tallies.h.
#pragma once

#include "dataplane/table/handles.h"
#include "dataplane/table/prefix_shares.h"
#include "lib/wire/room.h"

// A room has several names at once, because a name changes with the epoch, and members' clocks may
// be an epoch apart.
enum { ROOM_NAMES = 4 };

enum { ROOM_HOLDER_CHAINS = 1 << 15 };

struct room_place {
	uint16_t room, seat;
};

// The rate limits and counters of one sending member. The sender's worker writes them, and other
// workers only read them.
struct room_row {
	// Token buckets: [0] for frames to all members, [1] to one member.
	_Atomic uint64_t full_at[2];
	_Atomic uint32_t came; // frames received from the sender
	// Copies sent to each seat; not reset for a new member.
	_Atomic uint32_t copies[ROOM_MEMBERS];
} __attribute__((aligned(64)));

// What a worker needs to send a frame to one IPv4 member, copied from the member's odd entry in the
// table of handles. A room keeps these structs together, so a frame costs no cache miss and no page
// walk for each receiver. The writer holds the lock of that entry.
struct room_exit {
	_Atomic uint32_t sequence; // a seqlock
	uint32_t address;          // the member's IPv4 address, in network order
	uint64_t handle; // the member's handle in wire format; stays after the member has left
	uint32_t route;  // packed by room_route(); ROOM_NO_ROUTE: read the handle's entry instead
	uint32_t epoch;  // the next hops' change counter when `route` was cached
	uint16_t port;
} __attribute__((aligned(32)));

enum { ROOM_NO_ROUTE = 0 };

static inline uint32_t room_route(uint16_t hop, uint8_t server)
{
	return 1u << 24 | (uint32_t)server << 16 | hop;
}

// The state of one room that workers use. Each bit mask has one bit for each seat (member number).
struct room {
	// The occupied seats. Main sets a member's bit, which is cleared when the member's handles
	// end.
	_Atomic uint32_t present;
	// For each layer, the seats that subscribe to it. Each member's worker writes that member's
	// bit.
	_Atomic uint32_t takers[ROOM_LAYERS];
	// For each sender, the seats that subscribe to it. Each member's worker writes that
	// member's bit.
	_Atomic uint32_t listeners[ROOM_MEMBERS];
	_Atomic uint64_t since; // TSC at which the room was made; main writes it before `present`
	_Alignas(64) struct room_exit exits[ROOM_MEMBERS];
	struct room_row rows[ROOM_MEMBERS];
};

// The bookkeeping of one room. Only the main lcore uses it.
struct room_entry {
	uint64_t names[ROOM_NAMES]; // hashes of the room's names; 0: unused; a live room has [0]
	uint32_t held; // seats that count as taken; rooms_sweep frees those whose member has left
	uint16_t network; // slot of the first member's source network, for the limit per network
	uint8_t next_seat, next_name;
};

// Records who holds one seat, as an element of a chained hash table. A link in a chain is the
// seat's index + 1. Only the main lcore uses it.
struct room_holder {
	uint64_t name; // a keyed hash that identifies the holder; 0: the seat is in no chain
	uint32_t next;
};

struct rooms {
	// Rooms in use; rooms from index `touched` on were never used; main writes.
	uint32_t used, touched;
	uint64_t swept; // TSC of the last rooms_sweep; only main uses it
	uint32_t seats; // seats in use in all rooms; main writes it
	uint32_t chains[ROOM_HOLDER_CHAINS];
	struct room_holder holders[ROOMS_MAX * ROOM_MEMBERS];
	// A chained hash table that finds a room by its name. A link is room * ROOM_NAMES + (index
	// of the name) + 1. Only the main lcore uses it.
	uint16_t name_chains[ROOMS_MAX * ROOM_NAMES], name_links[ROOMS_MAX * ROOM_NAMES];
	uint16_t unused[ROOMS_MAX]; // a stack of the (touched - used) free rooms; only main uses it
	uint16_t of_network[PREFIX_SHARES_PLACES]; // rooms in use per source network; only main
	struct room_entry entries[ROOMS_MAX];
	struct room all[ROOMS_MAX];
};

// ---- for any worker. `line` is a member's even entry in the table of handles ----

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
// Refreshes a member's struct room_exit from its odd entry in the table of handles. `index` may
// name either of the member's two entries. The caller has locked the odd entry.
void rooms_exit_update(struct handles *handles, uint32_t index);
// Frees a leaving member's seat. The caller has locked both of the member's entries in the table of
// handles.
void rooms_leave(struct handles *handles, const struct handle_fields *line);

// ---- main ----

// Gives a client a seat in a room, as API_ROOM_SEAT requests, and writes the answer to *out.
int rooms_enter(struct handles *handles, const struct node_addresses *addresses,
	const struct api_room_seat *request, bool draining, uint64_t now,
	struct api_room_entered *out);
// Wipes the seats and rooms that have become empty, at most twice a second. Returns how many rooms
// it has wiped.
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
