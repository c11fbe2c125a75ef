// SPDX-License-Identifier: BSD-3-Clause
// How records get around (docs/protocol/native.md, "Records"). A record that is new here goes at
// once to four neighbours, and its number to the others. Those who still lack it after a second ask
// for it. A neighbour that has told of the record itself gets neither. And each minute, and over a
// new trunk, one neighbour is asked whether its book differs.
//
// So nobody has to be believed: a record that is forged shows that its sender does not check what
// it passes on, and it is not listened to any more. Relays only get what they ask for, beside
// updates.
//
// No I/O. Messages and the time go in, messages come out. One thread.
#pragma once

#include "controlplane/mesh/book.h"
#include "lib/wire/gossip.h"

enum {
	MESH_UPDATE_TO = 4,     // neighbours that get a new record at once
	MESH_UPDATE_MS = 60000, // age of a record up to which it does
	MESH_HAVE_MS = 7200000, // and to which it is told of at all
	MESH_WISHES_MAX = 512,  // records that others have told of
	MESH_WISHES_LINK = 64,  // by one of them first
	MESH_WISH_LINKS = 3,    // that are asked for it, one after the other
	MESH_WISH_TRIES = 6,
	MESH_LISTS_MAX = 4, // messages that answer one SUM: what can be checked in a second
	MESH_ANSWERS = 600, // records a second that one relay gets when it asks
	MESH_SUM_MS = 60000,
	MESH_SUM_WAIT_MS = 2000,  // for what SUM leads to
	MESH_SUM_ONE_MS = 120000, // longest with one neighbour
};

// A trunk, as far as records go over it.
struct mesh_link {
	void *relay;       // the caller's
	bool gets_updates; // is a neighbour: it is told of updates, and asked
	bool fresh;        // has not been asked yet
	bool lies;         // has sent a forged record
	bool tells;        // has told of updates
	unsigned wishes;
	struct token_bucket signatures, answers, sums;
};

struct mesh_gossip_output {
	void *context;
	void (*send)(
		void *context, const struct mesh_link *link, const uint8_t *message, size_t size);
	// A record is new in the book.
	void (*taken)(void *context, const struct mesh_entry *entry);
};

struct mesh_wish {
	uint8_t part[GOSSIP_PART_SIZE];
	uint32_t made_s;
	// The first who have told of it, and are asked one after the other.
	struct mesh_link *links[MESH_WISH_LINKS];
	unsigned link_count, tries;
	uint64_t due_ms;
};

struct mesh_gossip {
	struct mesh_gossip_output output;
	struct mesh_book *book;
	struct mesh_judge judge;
	struct mesh_link **links;
	unsigned link_count, link_room;
	unsigned update_count;
	uint8_t updates[GOSSIP_HAVE_MAX * GOSSIP_HAVE_ITEM]; // that neighbours are told of next
	uint64_t knowing[GOSSIP_HAVE_MAX]; // of each: links that have it, a bit for each of 64
	unsigned recent;                   // records taken so far that had just been made
	unsigned wish_count;
	uint32_t wished[MESH_WISHES_MAX]; // first bytes of each id, side by side
	struct mesh_wish wishes[MESH_WISHES_MAX];
	struct {
		struct mesh_link *link; // that is being asked; NULL: none
		uint64_t since_ms, sent_ms, until_ms;
		uint64_t next_ms; // when another one is
		unsigned wanted;  // records that are still to come
		bool learned;     // something, since the last SUM
		bool fresh;       // there may be a link that has not been asked yet
	} ask;
	struct {
		uint64_t minute, bytes, last; // of the clock; in it; in the one before
	} traffic;
};

// book and judge are borrowed.
void mesh_gossip_begin(struct mesh_gossip *gossip, struct mesh_book *book,
	const struct mesh_judge *judge, const struct mesh_gossip_output *output);
void mesh_gossip_end(struct mesh_gossip *gossip);

// relay: what output.send gets back. neighbour: see struct mesh_link. ask: about its book, soon.
// NULL without memory.
struct mesh_link *mesh_gossip_join(
	struct mesh_gossip *gossip, void *relay, bool neighbour, bool ask);
void mesh_gossip_leave(struct mesh_gossip *gossip, struct mesh_link *link);
// It has become a neighbour.
void mesh_gossip_befriend(struct mesh_gossip *gossip, struct mesh_link *link);

// A control message out of a trunk. False: it is none of these.
bool mesh_gossip_receive(
	struct mesh_gossip *gossip, struct mesh_link *link, const uint8_t *message, size_t size);
// A record that has come into the book in another way, such as our own. from: NULL, or who has it.
void mesh_gossip_tell(
	struct mesh_gossip *gossip, const struct mesh_entry *entry, const struct mesh_link *from);
// The book has been told the time. Returns the time at which it wants to be called again.
uint64_t mesh_gossip_tick(struct mesh_gossip *gossip);
