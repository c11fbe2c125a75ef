// SPDX-License-Identifier: BSD-3-Clause
// The address book: what other relays say of themselves (lib/wire/record.h), and what this one has
// seen of them. A relay is found here by its id, so a card with an old address still works.
//
// Any key can sign records, and keys cost nothing. So the book is bounded in all that a stranger
// can cause:
// - records: in all, of one network, and for one anchor;
// - signatures a second. What costs less is looked at first, and no record is looked at twice;
// - records of one key: three, and then one in ten minutes. For relays that are restarted more
// often
//   there are spare ones, which all keys share.
// A relay that has finished a handshake with this one within a day is proven, and stays whatever
// strangers send. The quotas of networks count in small tables under a key of this book. Two
// networks may share a place there, which can only make a quota smaller. A /24 or /48 has a place
// in each of three tables and the smallest number counts. So strangers who fill many such networks
// keep no relay of another one out.
//
// No I/O. Times are milliseconds: now_ms of the monotonic clock, wall_ms since 1970. One thread.
#pragma once

#include "lib/rate/token_bucket.h"
#include "lib/wire/record.h"

enum {
	MESH_BOOK_MAX = 16384,
	MESH_BOOK_NEAR = 16,  // records of a /24 or /48
	MESH_BOOK_WIDE = 256, // of a /16 or /32
	// That name one anchor. It has 128 reservations, two anchors may share a place in the
	// table, and some records are of relays that have just left one.
	MESH_BOOK_ANCHORED = 400,
	MESH_BOOK_SIGNATURES = 500,
	MESH_BOOK_OF_KEY = 3,
	MESH_BOOK_OF_KEY_MS = 600000,
	MESH_BOOK_SPARE = 32,
	MESH_BOOK_SPARE_MS = 5000,
	MESH_BOOK_EARLY_MS = 300000, // a record may be made so far ahead of our clock
	MESH_BOOK_PROVEN_MS = 86400000,
	MESH_BOOK_SILENT_S = 600,
	MESH_BOOK_KEPT = 64,      // records in the file
	MESH_BOOK_RECENT = 4096,  // records remembered for up to a minute
	MESH_BOOK_REFUSED = 1024, // refusals remembered for up to ten minutes
	MESH_BOOK_PLACES = 65536, // of each table of near networks; the others have fewer
	MESH_BOOK_TABLES = 3,     // of near networks
};

struct mesh_entry {
	uint8_t id[RECORD_ID_SIZE];
	uint8_t key[RECORD_KEY_SIZE]; // of X25519
	uint64_t made_ms, over_ms;    // wall: of the record, and the end of its life
	uint64_t since_ms, proven_ms; // wall: the first and the last handshake, no two a day apart
	uint64_t direct_ms;           // wall: the last handshake that passed no third relay
	uint64_t tried_ms;            // now: when a handshake was last tried
	uint64_t full_ms;             // now: until then it is not drawn as a neighbour
	uint64_t taken;               // grows with each record that is new here
	struct token_bucket changes;
	uint32_t network; // of its first address, as record_network has it
	uint16_t wide;    // place of its first address in that table
	uint32_t operator_id;
	uint8_t failures;
	bool own;
	bool reachable; // the record has an address or an anchor
	uint8_t flags;
	uint8_t families; // of its addresses: 1 IPv4, 2 IPv6
	uint16_t size;
	uint8_t record[] __attribute__((counted_by(size)));
};

enum mesh_verdict {
	MESH_TAKEN,     // new, or later than what was there
	MESH_KNOWN,     // this or a later one is there, or it has just been judged
	MESH_MALFORMED, //
	MESH_UNTIMELY,  // made in the future, or its life is over
	MESH_SPECIAL,   // has an address of no public network, or none at all
	MESH_CROWDED,   // its network, its anchor or the book has no room
	MESH_HASTY,     // too many of this key
	MESH_BUSY,      // too many signatures in this second
	MESH_UNWANTED,  // of a relay that is not admitted
	MESH_FORGED,
	MESH_VERDICT_COUNT,
};

// What is looked at when all entries are. These lie side by side, so that it does not cost a cache
// miss for each.
struct mesh_mark {
	uint64_t first;       // bytes of the id
	uint32_t made_s;      // since 1970
	uint32_t network;     // as in the entry
	uint32_t silent_s;    // now: until then clients do not draw it
	uint16_t wide;        // the same
	bool circuits;        // clients are told of it
	bool closed_circuits; // it serves circuits in a closed mesh
	bool proven;          // has ever been
};

enum { MESH_BOOK_DIGEST = 16 };

struct mesh_book {
	struct mesh_entry **list; // by id
	struct mesh_mark *marks;  // of each of the list
	unsigned count, room;
	uint64_t now_ms, wall_ms, swept_ms, pardoned_ms, taken;
	uint64_t over_ms;  // wall: no record's life is over before
	uint64_t clone_ms; // wall: when a relay elsewhere signed its record with our key; 0: never
	struct token_bucket signatures, spare;
	uint64_t signed_second, signed_now, signed_last; // signatures in this second, and the last
	uint64_t verdicts[MESH_VERDICT_COUNT];
	uint8_t hash_key[16];
	uint64_t recent[MESH_BOOK_RECENT], refused[MESH_BOOK_REFUSED];
	uint16_t near[MESH_BOOK_TABLES][MESH_BOOK_PLACES];
	uint16_t wide[MESH_BOOK_PLACES / 4];
	uint16_t anchored[MESH_BOOK_PLACES / 4];
	// Of the records whose id begins with that byte; see mesh_book_digest.
	uint8_t digests[256][MESH_BOOK_DIGEST];
	bool digested[256]; // there are such records, if not
	bool changed[256];  // since then
};

// The relays that may be in the book, and how a record came.
struct mesh_judge {
	void *context;
	bool (*admits)(void *context, const uint8_t *id);
	bool private_addresses; // are allowed
	// Of the relay that has sent it; NULL: no limit but the book's.
	struct token_bucket *signatures;
	// It came in a handshake with the relay of this id, which it has to be about. NULL: by
	// others.
	const uint8_t *proven;
	// And the relay was at an address of the record, so it may take the place of others that
	// have not shown that.
	bool stays;
	bool own;
};

struct mesh_book *mesh_book_create(void); // NULL without memory
void mesh_book_free(struct mesh_book *book);
// Before anything else after a wait: the time. Forgets records whose life is over.
void mesh_book_time(struct mesh_book *book, uint64_t now_ms, uint64_t wall_ms);

// out: the entry if it was taken. Entries are valid until the next take, time or prune.
enum mesh_verdict mesh_book_take(struct mesh_book *book, const uint8_t *data, size_t size,
	const struct mesh_judge *judge, struct mesh_entry **out);
// Takes out all whom the judge does not admit any more, but our own.
void mesh_book_prune(struct mesh_book *book, const struct mesh_judge *judge);

// id: its first `size` bytes. NULL: none.
struct mesh_entry *mesh_book_find(const struct mesh_book *book, const uint8_t *id, size_t size);

// Whether there is a record of that id's first GOSSIP_PART_SIZE bytes, made in that second or
// later.
bool mesh_book_knows(const struct mesh_book *book, const uint8_t *part, uint32_t made_s);

// Where an id with these first bytes is in the list, or would be.
unsigned mesh_book_position(const struct mesh_book *book, const uint8_t *id, size_t size);

// A handshake with it has ended well, at an address of its record; or has failed.
void mesh_book_proved(struct mesh_book *book, struct mesh_entry *entry);
void mesh_book_failed(struct mesh_book *book, struct mesh_entry *entry);
// Notes that a relay has fallen silent, or answers again. A new record ends the silence, too.
void mesh_book_set_silent(struct mesh_book *book, const uint8_t *id, bool silent);
bool mesh_book_is_proven(const struct mesh_book *book, const struct mesh_entry *entry);

// One of those that fit, by chance: each /16 or /32 is as likely as another, and in it each relay.
struct mesh_entry *mesh_book_draw(const struct mesh_book *book,
	bool (*fits)(const void *context, const struct mesh_entry *entry), const void *context);
// The one that has been proven for the longest time of those that fit.
struct mesh_entry *mesh_book_oldest(const struct mesh_book *book,
	bool (*fits)(const void *context, const struct mesh_entry *entry), const void *context);

// Whether others are told of it.
static inline bool mesh_book_tells(const struct mesh_entry *entry)
{
	return !(entry->flags & RECORD_CLOSED) && entry->reachable;
}

// Whether the record of an id, made in that second, need not be asked for: it was refused lately
// although its form was good, is of the future by our clock, or would come too soon after others of
// that relay.
bool mesh_book_refuses(const struct mesh_book *book, const uint8_t *part, uint32_t made_s);

// A hash over the records that others are told of and whose id begins with that byte; NULL: there
// are none. Two books have the same one if they have the same records there.
const uint8_t *mesh_book_digest(struct mesh_book *book, uint8_t first);

struct mesh_book_figures {
	unsigned records, proven; // without our own
};
void mesh_book_count(const struct mesh_book *book, struct mesh_book_figures *out);
// How many of these relays the /16 or /32 with the most of them has. Reads all records.
unsigned mesh_book_largest(const struct mesh_book *book);

// What is kept over a restart: our own record, and those of who has been proven for the longest
// time. Returns the size; room for MESH_BOOK_FILE_MAX is enough.
enum { MESH_BOOK_FILE_MAX = 24 + (MESH_BOOK_KEPT + 1) * (10 + RECORD_MAX) };
size_t mesh_book_write(const struct mesh_book *book, uint8_t *out);
// Takes what such a file holds, as far as it is whole. 0; -EINVAL: it is none; -EPROTONOSUPPORT: of
// a later version. own_key: ours, of Ed25519. own: our record in the file, or NULL.
int mesh_book_read(struct mesh_book *book, const uint8_t *data, size_t size,
	const struct mesh_judge *judge, const uint8_t *own_key, const uint8_t **own,
	size_t *own_size);
