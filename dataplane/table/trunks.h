// SPDX-License-Identifier: BSD-3-Clause
// Trunks, the encrypted links to other relays (docs/protocol/native.md, first byte 8): keys, replay
// windows, and where each one leads.
//
//    frame's index -> bucket of indexes -> receive key: schedule, 16 windows
//    relay's id    -> relay_ids.h       -> slot -> the worker's own line: send key, number, place
//
// A trunk has room for two sets of keys, a set being one to receive and one to send. A handshake
// while traffic runs fills the other set:
//
//    FREE -> WAITING   installed by the handshake's initiator: it receives, and sends nothing yet
//         -> USED      one at most: a frame has come under it, or the far relay began
//         -> OLD       another set is used: it receives for 30 s more
//         -> RETIRING  no index leads to it any more, but workers may still be in their bursts
//         -> FREE      wiped
//
// Concurrency. Main alone makes and changes trunks. Workers never read `struct trunk` while packets
// flow. After a change main sends each worker a command (COMMAND_TRUNK), and the worker copies the
// change into its own line between two bursts (trunks_adopt). When all have done so, no worker uses
// the old state, and main wipes it (trunks_settled). Until then it changes nothing else of this
// trunk. Keys and windows to receive are shared: a worker finds them by one atomic word that main
// sets after the key is whole, and unsets before it retires.
//
// Transit. If a far relay is reachable only through a third relay, its trunk's `remote` names the
// trunk to the third relay (NET_TRUNK, struct api_trunk_place). Its frames travel inside that
// trunk's frames, and the third relay forwards them unchanged. The inner trunk has its own payload
// size and frame numbers.
//
// Budget. A token bucket of one second limits the bytes of data and transit from a trunk. A new
// trunk begins with a 64th of the bucket. So a relay gains nothing by reconnecting, and a closed
// trunk needs no state.
//
// Numbers. Each worker numbers its frames in its own sequence (lane), and continues under new keys.
// So no number repeats under one key. Main remembers keyed hashes of the last keys that were
// retired, and refuses them, because their numbers would begin anew.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/table/ciphers.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ways.h"
#include "dataplane/table/ticks.h"
#include "dataplane/table/trunk_window.h"
#include "lib/wire/trunk.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
	TRUNKS_USUAL = 1024,
	TRUNKS_MAX = 16384,
	TRUNK_SETS = 2,
	TRUNKS_INDEX_BUCKET = 8,
	TRUNKS_RETIRED = 4096,   // remembered
	TRUNK_OLD_MS = 30000,    // for which an old receive key works
	TRUNK_KEYS_MS = 3600000, // longest life of keys
	TRUNK_FIRST_PART = 64,   // a new trunk begins with 1/n of trunk_bytes
};

// Shared by all workers. main: w before an index leads to it; workers: windows and heard rw.
struct trunk_receive {
	_Alignas(64) struct gcm_key_data key;
	uint32_t slot;
	uint32_t deadline;  // tick
	_Atomic bool heard; // a frame has come
	_Alignas(64) struct trunk_window windows[TRUNK_LANES_MAX];
};

// One worker's state of one trunk. Worker: rw; main: ro, but for counts.
struct trunk_line {
	// to send; a cache line
	_Alignas(64) uint64_t number;   // of the next frame
	const struct gcm_key_data *key; // NULL: nothing can be sent
	uint32_t index;                 // names the far relay's receive key
	uint32_t deadline;              // of the key, tick
	uint8_t remote[16];             // where it leads; NET_TRUNK: struct api_trunk_place
	uint16_t remote_port, source_port;
	uint8_t server, family;
	uint16_t hop; // next hop towards it, NEXT_HOP_NONE: not looked up
	uint32_t hop_epoch;
	uint16_t generation; // 0: no trunk
	uint16_t room;
	uint8_t flags; // API_TRUNK_*
	uint8_t lanes; // workers with this id or higher have no lane, and hand packets over
	uint8_t reserved[6];
	// both ways
	uint8_t id[TRUNK_ID_SIZE];
	uint64_t sent_packets, sent_bytes, received_packets, received_bytes; // inside frames
	uint32_t heard_tick;        // of the last frame that came; 0: none has
	uint32_t spent, spent_tick; // of trunk_bytes; UINT32_MAX: a new trunk
	uint32_t used_tick;         // of data of clients or other relays, either way; 0: none
};
static_assert(sizeof(struct trunk_line) == 128, "two cache lines");

enum trunk_set_state {
	TRUNK_SET_FREE,
	TRUNK_SET_WAITING,
	TRUNK_SET_USED,
	TRUNK_SET_OLD,
	TRUNK_SET_RETIRING,
};

// main: rw
struct trunk_set {
	uint8_t state; // enum trunk_set_state
	uint32_t receive_index, send_index;
	uint32_t deadline; // tick: of the keys; of an old set, when it stops receiving
	uint64_t since;    // TSC
	uint64_t mark;     // keyed hash of both keys
};

// main: rw, workers: ro in trunks_adopt
struct trunk {
	bool live;
	uint8_t server; // index of the listen address
	uint16_t generation;
	uint16_t lanes, room, flags;
	unsigned pending; // workers that have not adopted the last change yet
	uint8_t id[TRUNK_ID_SIZE];
	uint64_t instance;
	uint64_t made; // TSC
	struct net_endpoint remote;
	struct trunk_set sets[TRUNK_SETS];
};

// The bytes that one worker has charged to a transit budget.
struct trunk_transit_spent {
	uint32_t bytes, tick;
};

struct trunks {
	uint32_t count, workers;
	uint64_t hz; // of the TSC
	struct trunk *trunks;
	struct trunk_receive *receive; // [slot * TRUNK_SETS + set]
	struct gcm_key_data *send;     // the same
	struct trunk_line *lines;      // [worker * count + slot]
	_Atomic uint64_t *indexes;     // index (32) | place in `receive` + 1 (32)
	uint32_t index_mask;           // buckets - 1
	struct relay_ids ids;
	struct relay_ways ways;
	struct trunk_transit_spent *transit; // trunks_transit; each worker its own: rw
	// main: rw
	uint32_t live;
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

// Returns the array stride of a worker's transit budgets, padded to whole cache lines. There is one
// budget for each outgoing trunk, and a last one for all relays that are not in `ways`.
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

// Returns the slot of the trunk to a relay, or API_TRUNK_NEW. Its line may have no key yet.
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

// Takes main's last change of a trunk into the worker's line.
void trunks_adopt(struct trunks *trunks, unsigned worker, uint32_t slot,
	const struct node_addresses *addresses);

// ---- for main. now: TSC ----

// Creates the table. Returns NULL without memory, or if the processor lacks AES instructions.
struct trunks *trunks_create(uint32_t count, unsigned workers, uint64_t hz);
void trunks_free(struct trunks *trunks); // wipes

// Returns the live trunk with that slot and generation, or NULL.
struct trunk *trunks_named(struct trunks *trunks, uint32_t slot, uint16_t generation);
static inline uint32_t trunks_slot(const struct trunks *trunks, const struct trunk *trunk)
{
	return (uint32_t)(trunk - trunks->trunks);
}

// Executes API_TRUNK_SET, whose addresses the caller has checked. Returns as struct api_trunk_set
// describes, or -EAGAIN until the trunk's last change is settled. Sets *changed to a trunk that all
// workers must adopt, or to NULL, also with -EAGAIN.
int trunks_set(struct trunks *trunks, const struct api_trunk_set *set, unsigned server,
	uint64_t now, struct api_trunk_name *out, struct trunk **changed);
// Call the following functions only while the trunk has no pending change. All workers must adopt
// the trunk afterwards.
void trunks_move(struct trunk *trunk, unsigned server, const struct net_endpoint *remote);
void trunks_end(struct trunks *trunks, struct trunk *trunk);
// Switches to a key set under which a frame has arrived, and retires an old one. Returns true if it
// changed the trunk.
bool trunks_age(struct trunks *trunks, struct trunk *trunk, uint64_t now);
// Returns true if the current or waiting keys are too old.
bool trunks_keys_expired(const struct trunk *trunk, uint64_t now);
// Wipes the keys that the trunk's last change has retired. Call it once all workers have adopted
// the change.
void trunks_settled(struct trunks *trunks, struct trunk *trunk);
// Returns the largest payload of a frame.
uint16_t trunk_room(const struct trunk *trunk);
// Returns the current key set, or NULL.
const struct trunk_set *trunk_current_keys(const struct trunk *trunk);
