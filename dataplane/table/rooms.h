// SPDX-License-Identifier: BSD-3-Clause
// Rooms are group calls of up to 32 members. Workers copy each member's voice frames, without a
// lock, to the members that have subscribed to them.
//
// Terms:
// - seat: a member's number in its room, 0 to 31.
// - layer: one of three levels of voice quality. A member subscribes to one layer.
// - name: an id by which clients ask for a room. The relay stores only keyed hashes of names.
// - handle: the id that a member puts into its packets.
// - source network: the /24 (IPv4) or /56 (IPv6) of a client's IP address.
// - main: the main lcore.
//
// Each member has two adjacent entries in the table of handles (handles.h). The entry with the even
// index is for packets from the member. The odd entry is for packets to the member: it holds the
// member's IP address and next hop, or the link to the member's relay. Incoming packets cannot use
// the odd entry, because it is marked as invalid for them (generation 0).
//
// A room holds no key, and forgets a member's IP address when the member leaves. Main wipes a room
// within a second after its last member has left.
#pragma once

#include "dataplane/table/handles.h"
#include "dataplane/table/prefix_shares.h"
#include "lib/wire/room.h"

// The most names that one room can have at once. A room needs several, because its name changes
// regularly (hourly by default), and the members' clocks may differ.
enum { ROOM_NAMES = 4 };

enum { ROOM_HOLDER_CHAINS = 1 << 15 };

// A member's room and seat. It is stored in the `peer` field of the member's even entry in the
// table of handles.
struct room_place {
	uint16_t room, seat;
};

// The rate limits and counters of one sending member. The sender's worker writes them without a
// lock. If two workers serve one sender at once, the counters may miss a few frames.
struct room_row {
	// Two token buckets, each stored as the TSC time at which it will be full again. [0] limits
	// the frames that are sent to the whole room, and [1] those that are sent to one member.
	_Atomic uint64_t full_at[2];
	_Atomic uint32_t came; // frames received from the sender
	// For each seat, the frames of this sender that were copied to it. The counts are not reset
	// when a seat gets a new member.
	_Atomic uint32_t copies[ROOM_MEMBERS];
} __attribute__((aligned(64)));

// Caches what a worker needs to send a frame to one IPv4 member. This saves a CPU cache miss in the
// table of handles for each receiver. The data comes from the member's odd entry in that table.
// Lock that entry before writing this struct.
struct room_exit {
	_Atomic uint32_t sequence; // a seqlock
	uint32_t address;          // the member's IPv4 address, in network order
	uint64_t handle; // the member's handle as sent in packets; kept after the member leaves
	// The next hop towards the member and the relay's source address, as two indexes packed by
	// room_route(). If it is ROOM_NO_ROUTE, the worker must get both from the table of handles.
	uint32_t route;
	// The routing table's version when `route` was cached, to detect a stale route.
	uint32_t epoch;
	uint16_t port;
} __attribute__((aligned(32)));

enum { ROOM_NO_ROUTE = 0 };

static inline uint32_t room_route(uint16_t hop, uint8_t server)
{
	return 1u << 24 | (uint32_t)server << 16 | hop;
}

// The state of one room that workers use. Each bit mask has one bit for each seat (member number).
struct room {
	// The occupied seats. Main sets a bit when a member enters, and rooms_leave clears it.
	_Atomic uint32_t present;
	// For each layer, the seats that subscribe to it. Each member's worker writes that member's
	// bit.
	_Atomic uint32_t takers[ROOM_LAYERS];
	// Bit r of listeners[s] is set if the member in seat r wants the frames from seat s. The
	// worker that serves member r writes that bit.
	_Atomic uint32_t listeners[ROOM_MEMBERS];
	_Atomic uint64_t since; // TSC at which the room was made; main writes it before `present`
	_Alignas(64) struct room_exit exits[ROOM_MEMBERS];
	struct room_row rows[ROOM_MEMBERS];
};

// The bookkeeping of one room. Only the main lcore uses it.
struct room_entry {
	// Keyed hashes of the ids by which clients ask for this room. 0 marks an unused element.
	// names[0] is 0 only if the room is not in use.
	uint64_t names[ROOM_NAMES];
	// A bit mask of this room's seats that count as in use in the relay-wide total
	// (rooms.seats). After a member has left, its bit stays set until rooms_sweep clears it.
	uint32_t held;
	// The source network of the client that opened the room, hashed to an index into
	// rooms.of_network. The counter there limits how many rooms that network may open.
	uint16_t network;
	uint8_t next_seat, next_name;
};

// Records which client has a seat, so that the relay can limit the seats per client. It is an
// element of a chained hash table, keyed by client. Only the main lcore uses it.
struct room_holder {
	// A keyed hash of the id of the client that has the seat. 0 if no client is recorded.
	uint64_t name;
	// The next element of the chain, as its index in rooms.holders plus 1. 0 ends the chain.
	uint32_t next;
};

// The table of rooms. The kernel allocates its memory pages only when they are first used.
struct rooms {
	// `used` is the number of rooms in use. `touched` is the high-water mark: no room at that
	// index or above has ever been used. Main writes both.
	uint32_t used, touched;
	uint64_t swept; // TSC of the last rooms_sweep; only main uses it
	uint32_t seats; // seats in use in all rooms; main writes it
	uint32_t chains[ROOM_HOLDER_CHAINS];
	struct room_holder holders[ROOMS_MAX * ROOM_MEMBERS];
	// A chained hash table that finds a room by its name. Only the main lcore uses it.
	// - `name_chains` holds the first element of each chain.
	// - `name_links` holds the successor of each element.
	// The element for name i of room r is stored as r * ROOM_NAMES + i + 1. 0 ends a chain.
	uint16_t name_chains[ROOMS_MAX * ROOM_NAMES], name_links[ROOMS_MAX * ROOM_NAMES];
	// The free list: a stack of the indexes of freed rooms. Its height is `touched` minus
	// `used`. Only main uses it.
	uint16_t unused[ROOMS_MAX];
	// The number of open rooms per source network, indexed by a hash of the network. Only main
	// uses it.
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

// Handles a member's MEASURE message, which both sets its subscriptions and asks for statistics.
// Stores which senders and which layer the member wants. Writes the member's frame counts to *out.
void rooms_measure(struct handles *handles, const struct handle_fields *line,
	const struct room_measure *asked, uint64_t now, struct room_measured *out);
// Copies a member's IP address and next hop from the table of handles to the room's cache (struct
// room_exit). `index` may be the member's even or odd entry. The caller must have locked the odd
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
