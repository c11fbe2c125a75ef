// SPDX-License-Identifier: BSD-3-Clause
// The table of trunks. A trunk is an encrypted link to another relay (docs/protocol/native.md). The
// table holds each trunk's keys, replay windows and remote address. Only the main lcore ("main")
// creates and changes trunks. Each worker sends from its own copy of a trunk.
//
//    frame        one encrypted datagram of a trunk
//    slot         a trunk's position in the table
//    generation   a number that changes each time a slot is reused
//    key set      a receive key and a send key; a trunk has two sets, for key rotation
//    key index    a number in each frame, by which the receiver finds the key
//    tick         the unit of time: 2^22 TSC cycles, or 1 to 4 ms (ticks.h)
//
// If a relay is not directly reachable, its trunk is tunnelled through the trunk to a third relay.
// The tunnelled trunk has its own payload size and sequence numbers.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/table/ciphers.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ways.h"
#include "dataplane/table/ticks.h"
#include "dataplane/table/trunk_window.h"
#include "lib/wire/trunk.h"

#include <stdatomic.h>
#include <stdint.h>

enum {
	TRUNKS_USUAL = 1024,
	TRUNKS_MAX = 16384,
	TRUNK_SETS = 2,
	TRUNKS_INDEX_BUCKET = 8,
	TRUNKS_RETIRED = 4096,   // how many retired keys are remembered, to refuse their reuse
	TRUNK_OLD_MS = 30000,    // how long a replaced receive key keeps working
	TRUNK_KEYS_MS = 3600000, // the longest lifetime of a set of keys
	// A token bucket limits the bytes received from a trunk. A new trunk's bucket starts
	// only 1/64 full, so that a relay cannot evade the limit by reconnecting.
	TRUNK_FIRST_PART = 64,
};

// One receive key of a trunk and its replay windows, shared by all workers. Workers write only
// `windows` and `heard`.
//
// Workers find the key through the hash table trunks.indexes. Main adds the key to that table
// atomically, after it has filled this struct. Main removes the key again before it wipes the key.
struct trunk_receive {
	_Alignas(64) struct gcm_key_data key;
	uint32_t slot;
	uint32_t deadline;  // when the key expires, in ticks
	_Atomic bool heard; // a frame has arrived under this key
	_Alignas(64) struct trunk_window windows[TRUNK_SPACES_MAX];
};

// One worker's state of one trunk. The worker writes it. Main only reads it.
//
// Each worker numbers its frames separately, and keeps counting when the keys change. A sequence
// number must never repeat under one key, so main refuses to install recently retired keys again.
struct trunk_line {
	// The first cache line holds what the worker needs to send a frame.
	_Alignas(64) uint64_t number;   // sequence number of the next frame
	const struct gcm_key_data *key; // the send key; NULL: nothing can be sent
	uint32_t index;    // sent in each frame, so that the other relay finds its receive key
	uint32_t deadline; // when the send key expires, in ticks
	// The other relay's IP address. If this trunk is tunnelled through another trunk, `family`
	// is NET_TRUNK, and these bytes name that other trunk (struct api_trunk_place).
	uint8_t remote[16];
	uint16_t remote_port, source_port;
	uint8_t server, family;
	uint16_t hop; // cached next hop towards `remote`; NEXT_HOP_NONE: not looked up yet
	uint32_t hop_epoch;
	uint16_t generation; // changes each time the slot is reused; 0: the slot holds no trunk
	uint16_t room;
	uint8_t flags; // the trunk's options, such as API_TRUNK_ONE_PORT (api/trunk_messages.h)
	// How many workers may send on this trunk: those with ids 0 to sequence_spaces - 1. The
	// other workers pass their packets to one of these.
	uint8_t sequence_spaces;
	uint8_t reserved[6];
	// The id of the other relay. The struct's second cache line starts here.
	uint8_t id[TRUNK_ID_SIZE];
	// Counters of the frames that were sent and received, and of their payload bytes.
	uint64_t sent_packets, sent_bytes, received_packets, received_bytes;
	uint32_t heard_tick; // when the last frame arrived, in ticks; 0: none yet
	// A token bucket limits the bytes received from the trunk. It holds one second of traffic.
	//    spent        bytes taken from the bucket; UINT32_MAX: the trunk is new
	//    spent_tick   when the bucket was last refilled, in ticks
	uint32_t spent, spent_tick;
	// When the trunk last sent or received relayed traffic, in ticks; 0: never.
	uint32_t used_tick;
};
static_assert(sizeof(struct trunk_line) == 128, "two cache lines");

// A trunk has two key sets, so that a handshake can install new keys while traffic runs. Each set
// has a receive key and a send key, and passes through these states.
enum trunk_set_state : uint8_t {
	TRUNK_SET_FREE,    // empty
	TRUNK_SET_WAITING, // only receives, until a frame shows that the other relay has the keys
	// Sends and receives. The responder of a handshake installs new keys directly in this
	// state.
	TRUNK_SET_USED,
	TRUNK_SET_OLD,      // replaced by newer keys, but still receives for 30 s
	TRUNK_SET_RETIRING, // no longer receives; wiped once no worker can be using it
};

// The state of one set of keys: a receive key and a send key. Only the main lcore uses it.
struct trunk_set {
	enum trunk_set_state state;
	uint32_t receive_index, send_index;
	// When the keys expire, in ticks. Replaced keys expire 30 s after their replacement.
	uint32_t deadline;
	uint64_t since; // TSC at which the set was installed
	uint64_t mark;  // keyed hash of both keys; detects keys that are installed twice
};

// The main lcore's state of one trunk. Workers read it only in trunks_adopt. To change a trunk:
//
//    1. Main changes this struct, and sends COMMAND_TRUNK to each worker.
//    2. Each worker updates its own copy between two bursts (trunks_adopt).
//    3. Main wipes the keys that are no longer in use (trunks_settled).
//
// All three steps must finish before main changes the same trunk again.
struct trunk {
	bool live;
	uint8_t server; // the trunk's local IP address, as an index into the listen addresses
	uint16_t generation;
	uint16_t sequence_spaces, room, flags;
	unsigned pending; // how many workers have yet to copy the trunk's last change
	uint8_t id[TRUNK_ID_SIZE];
	uint64_t instance;
	uint64_t made; // TSC at which the trunk was made
	struct net_endpoint remote;
	struct trunk_set sets[TRUNK_SETS];
};

// One worker's token bucket that limits the traffic it forwards from one relay to another. `bytes`
// counts the bytes used up, so 0 means a full bucket. `tick` is the time of the last refill.
struct trunk_transit_spent {
	uint32_t bytes, tick;
};

struct trunks {
	uint32_t count, workers;
	uint64_t hz; // TSC frequency
	struct trunk *trunks;
	struct trunk_receive *receive; // receive keys, at [slot * TRUNK_SETS + key set]
	struct gcm_key_data *send;     // send keys, at [slot * TRUNK_SETS + key set]
	struct trunk_line *lines; // each worker's state of each trunk, at [worker * count + slot]
	// A hash table that finds the receive key for a frame. Each entry holds:
	//    upper 32 bits   the key index that the frame carries
	//    lower 32 bits   the key's position in `receive`, plus 1
	_Atomic uint64_t *indexes;
	uint32_t index_mask;  // number of buckets in `indexes`, minus 1
	struct relay_ids ids; // a hash table from a relay's id to the slot of its trunk
	struct relay_ways ways;
	// Token buckets for the traffic that is forwarded between other relays. Each worker writes
	// only its own buckets, which trunks_transit finds.
	struct trunk_transit_spent *transit;
	// Only the main lcore uses the remaining members.
	uint32_t live; // how many slots hold a trunk
	uint8_t mark_key[16];
	uint64_t *retired;
	uint32_t retired_next;
};

// ---- for workers ----

static inline struct trunk_line *trunks_line(
	const struct trunks *trunks, unsigned worker, uint32_t slot)
{
	return &trunks->lines[(size_t)worker * trunks->count + slot];
}

// Returns how many token buckets each worker has in trunks->transit, rounded up to whole cache
// lines. The buckets limit the traffic that this relay forwards between other relays.
//
// Each outgoing trunk has one bucket. All destinations without a route in trunks->ways share one
// extra bucket.
static inline size_t trunks_transit_stride(const struct trunks *trunks)
{
	return (trunks->count + 8u) & ~7u;
}
static inline struct trunk_transit_spent *trunks_transit(
	const struct trunks *trunks, unsigned worker, uint32_t slot)
{
	return &trunks->transit[worker * trunks_transit_stride(trunks) + slot];
}

// Returns the receive key that a frame's index names, or NULL.
static inline struct trunk_receive *trunks_receive(const struct trunks *trunks, uint32_t index)
{
	const _Atomic uint64_t *bucket =
		&trunks->indexes[(index & trunks->index_mask) * TRUNKS_INDEX_BUCKET];
	for (unsigned i = 0; i < TRUNKS_INDEX_BUCKET; i++) {
		uint64_t word = atomic_load_explicit(&bucket[i], memory_order_acquire);
		if (word >> 32 == index && (uint32_t)word != 0)
			return &trunks->receive[(uint32_t)word - 1];
	}
	return NULL;
}

// Returns the slot of the trunk to the relay `id`, or API_TRUNK_NEW if there is none. The worker
// may not have a send key for that trunk yet.
static inline uint32_t trunks_find(
	const struct trunks *trunks, unsigned worker, const uint8_t id[static TRUNK_ID_SIZE])
{
	const uint64_t hash = relay_ids_hash(&trunks->ids, id);
	unsigned mask = relay_ids_match(&trunks->ids, hash);
	uint32_t slot;
	while (relay_ids_next(&trunks->ids, hash, &mask, &slot)) {
		const struct trunk_line *line = trunks_line(trunks, worker, slot);
		if (memcmp(line->id, id, TRUNK_ID_SIZE) == 0)
			return slot;
	}
	return API_TRUNK_NEW;
}

// Copies main's last change of a trunk into this worker's struct trunk_line.
void trunks_adopt(struct trunks *trunks, unsigned worker, uint32_t slot,
	const struct node_addresses *addresses);

// ---- for the main lcore. `now` is the TSC ----

// Creates the table. Returns NULL without memory, or if the processor lacks AES instructions.
struct trunks *trunks_create(uint32_t count, unsigned workers, uint64_t hz);
void trunks_free(struct trunks *trunks); // also wipes the keys

// Returns the live trunk with that slot and generation, or NULL.
struct trunk *trunks_named(struct trunks *trunks, uint32_t slot, uint16_t generation);
static inline uint32_t trunks_slot(const struct trunks *trunks, const struct trunk *trunk)
{
	return (uint32_t)(trunk - trunks->trunks);
}

// Creates a trunk, or gives it new keys. `server` is the trunk's local IP address, as an index into
// the listen addresses. The function does not validate `server` or set->remote: the caller must.
//
// Sets *changed to the modified trunk, or to NULL. Even a failed call can modify a trunk. If
// *changed is not NULL, all workers must call trunks_adopt for that trunk.
//
// Returns 0 or a negative errno (see struct api_trunk_set). After -EAGAIN, try again once all
// workers have called trunks_adopt.
int trunks_set(struct trunks *trunks, const struct api_trunk_set *set, unsigned server,
	uint64_t now, struct api_trunk_name *out, struct trunk **changed);
// Changes a trunk's local and remote address. Call it only while trunk->pending is 0. Afterwards,
// all workers must call trunks_adopt.
void trunks_move(struct trunk *trunk, unsigned server, const struct net_endpoint *remote);
// Closes a trunk. Call it only while trunk->pending is 0. Afterwards, all workers must call
// trunks_adopt.
void trunks_end(struct trunks *trunks, struct trunk *trunk);
// Advances a trunk's key rotation. Starts sending with the new keys once the other relay has used
// them, and retires old keys whose time is up. Call it only while trunk->pending is 0.
// Returns true if it has changed the trunk. All workers must then call trunks_adopt.
bool trunks_age(struct trunks *trunks, struct trunk *trunk, uint64_t now);
// Returns true if the trunk has no unexpired keys that it sends with, or will send with later.
bool trunks_keys_expired(const struct trunk *trunk, uint64_t now);
// Wipes the keys that the trunk no longer uses. Call it after each change, once all workers have
// called trunks_adopt.
void trunks_settled(struct trunks *trunks, struct trunk *trunk);
// Returns the largest payload, in bytes, that one frame of this trunk can carry.
uint16_t trunk_max_payload(const struct trunk *trunk);
// Returns the key set with which the trunk sends, or NULL if it has none.
const struct trunk_set *trunk_current_keys(const struct trunk *trunk);
