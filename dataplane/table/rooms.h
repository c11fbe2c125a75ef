// SPDX-License-Identifier: BSD-3-Clause
// Rooms: group calls of up to 32 members, whose frames the workers copy to each other. A member's
// number in its room is its "seat". A member subscribes to the senders that it wants, and to one of
// three layers (levels of voice quality). "Main" is the main lcore.
//
// The table of handles (handles.h) has two entries ("lines") for each call, one for each end. A
// member uses such a pair too, so it changes its address, expires and is wiped as a call does. The
// entry with the even index is bound to the client, and its `peer` holds the room and the seat. The
// odd entry has generation 0, so no packet can name it. Its `peer` and next hop lead to the client,
// so that workers can send frames there. A member at another relay is bound to the link (trunk) to
// that relay instead (handles_far.h).
//
// A room holds no key, and holds a member's address only while the member is there. The room's
// names are keyed hashes. Main wipes a room within a second after its last member has left. The
// table of rooms is mapped when the first member enters, and takes memory as it is used.
//
// To copy a frame, a worker writes only the sender's struct room_row. So workers share no written
// cache line, and take no lock. If two workers count for one sender at once, the counters may miss
// a few frames.
#pragma once

#include "dataplane/table/handles.h"
#include "dataplane/table/prefix_shares.h"
#include "lib/wire/room.h"

// The most names under which the relay finds one room. A room's name changes with each epoch (an
// hour by default), and the members' clocks may be an epoch apart.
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
	// For each seat, the frames of this sender that were copied to it. The counts are not reset
	// when a seat gets a new member.
	_Atomic uint32_t copies[ROOM_MEMBERS];
} __attribute__((aligned(64)));

// What a worker needs to send a frame to one IPv4 member, copied from the member's odd entry in the
// table of handles. A room keeps these structs together, so a frame costs no cache miss and no page
// walk for each receiver. A thread that writes this struct must hold the lock of the odd entry.
struct room_exit {
	_Atomic uint32_t sequence; // a seqlock
	uint32_t address;          // the member's IPv4 address, in network order
	uint64_t handle; // the member's handle in wire format; stays after the member has left
	// The next hop and the source address's index, packed by room_route(). With ROOM_NO_ROUTE,
	// the worker reads the member's odd entry instead.
	uint32_t route;
	uint32_t epoch; // the routing table's change counter when `route` was cached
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
	// Hashes of the room's names. 0 means unused, and names[0] is never 0 in a live room.
	uint64_t names[ROOM_NAMES];
	// A bit for each seat that counts as taken. rooms_sweep clears it after the member has
	// left.
	uint32_t held;
	// Identifies the source network of the room's first member. The room counts against that
	// network's limit on rooms.
	uint16_t network;
	uint8_t next_seat, next_name;
};

// Identifies the client (holder) that has one seat, so that the seats of one client can be limited.
// The struct is an element of a chained hash table, whose links are an index in rooms.holders + 1.
// Only the main lcore uses it.
struct room_holder {
	uint64_t name; // a keyed hash that identifies the holder; 0: the seat is in no chain
	uint32_t next;
};

struct rooms {
	// `used` counts the rooms in use. The rooms from index `touched` on have never been used.
	// Main writes both.
	uint32_t used, touched;
	uint64_t swept; // TSC of the last rooms_sweep; only main uses it
	uint32_t seats; // seats in use in all rooms; main writes it
	uint32_t chains[ROOM_HOLDER_CHAINS];
	struct room_holder holders[ROOMS_MAX * ROOM_MEMBERS];
	// A chained hash table that finds a room by its name. A link is room * ROOM_NAMES + (index
	// of the name) + 1. Only the main lcore uses it.
	uint16_t name_chains[ROOMS_MAX * ROOM_NAMES], name_links[ROOMS_MAX * ROOM_NAMES];
	// A stack of the rooms that were used and are free again. It has touched - used elements.
	// Only main uses it.
	uint16_t unused[ROOMS_MAX];
	// The number of rooms in use for each source network. Only main uses it.
	uint16_t of_network[PREFIX_SHARES_PLACES];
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

// Handles a member's MEASURE request, which asks for packet counts and also names its
// subscriptions. Stores the senders and the layer that it subscribes to, and writes the counts to
// *out.
void rooms_measure(struct handles *handles, const struct handle_fields *line,
	const struct room_measure *asked, uint64_t now, struct room_measured *out);
// Copies a member's address and next hop into its struct room_exit, from its odd entry in the table
// of handles. `index` may name either of the member's two entries. The caller has locked the odd
// entry.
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
