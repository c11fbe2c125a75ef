// SPDX-License-Identifier: BSD-3-Clause
// The table of trunks, the encrypted links to other relays (docs/protocol/native.md, first byte 8).
// It holds their keys, replay windows and remote addresses. A frame is one encrypted datagram of a
// trunk. A trunk's slot is its position in the table, and its generation changes with each reuse of
// the slot. There are two lookups, to receive and to send:
//
//    index in a frame -> hash table `indexes` -> receive key and its 16 replay windows
//    relay's id       -> relay_ids.h -> slot -> the worker's struct trunk_line (send key, address)
//
// A trunk has two sets of keys, each with a receive key and a send key. A new handshake fills the
// unused set while traffic runs. A set passes through these states:
//
//    FREE -> WAITING   installed by the handshake's initiator: it receives, and sends nothing yet
//         -> USED      the one current set: a frame has used it, or the other relay initiated it
//         -> OLD       another set is used: it receives for 30 s more
//         -> RETIRING  no index leads to it any more, but workers may still be in their bursts
//         -> FREE      wiped
//
// Concurrency. Only the main lcore ("main") makes and changes trunks. Workers never read `struct
// trunk` while packets flow. After a change main sends each worker a command (COMMAND_TRUNK), and
// the worker copies the change into its own struct trunk_line between two bursts (trunks_adopt).
// When all have done so, no worker uses the old state, and main wipes it (trunks_settled). Until
// then it changes nothing else of this trunk. The workers share the receive keys and replay
// windows. They find a key by one atomic word. Main sets that word after the key is complete, and
// clears it before it retires the key.
//
// Transit. If the other relay is reachable only through a third relay, the trunk's frames travel
// inside the frames of the trunk to the third relay. The third relay forwards them unchanged. The
// inner trunk's `remote` then names the outer trunk (family NET_TRUNK, struct api_trunk_place). The
// inner trunk has its own payload size and frame numbers.
//
// Rate limit. A token bucket of one second limits the bytes that a trunk brings, both for our
// clients and for other relays. A new trunk's bucket is only 1/64 full. So a relay gains nothing by
// reconnecting, and a closed trunk needs no state.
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
	TRUNKS_RETIRED = 4096,   // how many retired keys are remembered, to refuse their reuse
	TRUNK_OLD_MS = 30000,    // how long a replaced receive key keeps working
	TRUNK_KEYS_MS = 3600000, // the longest lifetime of a set of keys
	TRUNK_FIRST_PART = 64,   // a new trunk's token bucket starts 1/n full
};

// One receive key of a trunk and its replay windows, shared by all workers. Main fills the struct
// before it publishes the key's index. Workers write only `windows` and `heard`.
struct trunk_receive {
	_Alignas(64) struct gcm_key_data key;
	uint32_t slot;
	uint32_t deadline;  // tick at which the key expires
	_Atomic bool heard; // a frame has arrived under this key
	_Alignas(64) struct trunk_window windows[TRUNK_LANES_MAX];
};

// One worker's state of one trunk. The worker writes it. Main only reads it.
struct trunk_line {
	// The first cache line holds what the worker needs to send a frame.
	_Alignas(64) uint64_t number;   // sequence number of the next frame
	const struct gcm_key_data *key; // the send key; NULL: nothing can be sent
	uint32_t index;    // sent in each frame, so that the other relay finds its receive key
	uint32_t deadline; // tick at which the send key expires
	// The other relay's IP address. If `family` is NET_TRUNK, it names the trunk to a third
	// relay that forwards the frames (struct api_trunk_place).
	uint8_t remote[16];
	uint16_t remote_port, source_port;
	uint8_t server, family;
	uint16_t hop; // cached next hop towards `remote`; NEXT_HOP_NONE: not looked up yet
	uint32_t hop_epoch;
	uint16_t generation; // the trunk's generation; 0: the slot holds no trunk
	uint16_t room;
	uint8_t flags; // API_TRUNK_*
	// Only workers with an id below this number send frames. The other workers hand their
	// packets to one of them.
	uint8_t lanes;
	uint8_t reserved[6];
	// The second cache line serves both sending and receiving.
	uint8_t id[TRUNK_ID_SIZE];
	// Counters of the frames that were sent and received, and of their payload bytes.
	uint64_t sent_packets, sent_bytes, received_packets, received_bytes;
	uint32_t heard_tick; // tick of the last received frame; 0: none yet
	// The token bucket for the traffic from this trunk. `spent` is the bytes that are missing
	// from a full bucket, or UINT32_MAX for a new trunk. `spent_tick` is the last refill.
	uint32_t spent, spent_tick;
	// The tick at which the trunk last carried data of clients or of other relays, in either
	// direction. 0: never.
	uint32_t used_tick;
};
static_assert(sizeof(struct trunk_line) == 128, "two cache lines");

enum trunk_set_state {
	TRUNK_SET_FREE,
	TRUNK_SET_WAITING,
	TRUNK_SET_USED,
	TRUNK_SET_OLD,
	TRUNK_SET_RETIRING,
};

// The state of one set of keys: a receive key and a send key. Only the main lcore uses it.
struct trunk_set {
	uint8_t state; // enum trunk_set_state
	uint32_t receive_index, send_index;
	uint32_t deadline; // tick at which the keys expire, or at which an old set stops receiving
	uint64_t since;    // TSC at which the set was installed
	uint64_t mark;     // keyed hash of both keys, to refuse their reuse
};

// The main lcore's state of one trunk. Workers read it only in trunks_adopt.
struct trunk {
	bool live;
	uint8_t server; // index of the listen address
	uint16_t generation;
	uint16_t lanes, room, flags;
	unsigned pending; // workers that have not yet called trunks_adopt for the last change
	uint8_t id[TRUNK_ID_SIZE];
	uint64_t instance;
	uint64_t made; // TSC at which the trunk was made
	struct net_endpoint remote;
	struct trunk_set sets[TRUNK_SETS];
};

// One worker's token bucket for the traffic that it forwards between other relays (transit).
// `bytes` are missing from a full bucket, and `tick` is the time of the last refill.
struct trunk_transit_spent {
	uint32_t bytes, tick;
};

struct trunks {
	uint32_t count, workers;
	uint64_t hz; // TSC frequency
	struct trunk *trunks;
	struct trunk_receive *receive; // receive keys, at [slot * TRUNK_SETS + set]
	struct gcm_key_data *send;     // send keys, at [slot * TRUNK_SETS + set]
	struct trunk_line *lines; // each worker's state of each trunk, at [worker * count + slot]
	// A hash table that finds a frame's receive key. The upper 32 bits of a word are the index
	// that frames carry. The lower 32 bits are the key's position in `receive` + 1.
	_Atomic uint64_t *indexes;
	uint32_t index_mask; // number of buckets in `indexes`, minus 1
	struct relay_ids ids;
	struct relay_ways ways;
	// Token buckets for the traffic that is forwarded between other relays. Each worker writes
	// only its own buckets, which trunks_transit finds.
	struct trunk_transit_spent *transit;
	// Only the main lcore uses the remaining members.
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

// Returns how many token buckets for forwarded traffic (trunks->transit) each worker has, rounded
// up to whole cache lines. A worker has one bucket for each outgoing trunk. One more bucket is
// shared by all destinations for which the control plane has set no route.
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

// Creates or changes a trunk (API_TRUNK_SET). The caller has checked the addresses. `server` is the
// index of the listen address. The comment of struct api_trunk_set lists the results. Also returns
// -EAGAIN until all workers have adopted the trunk's previous change. Sets *changed to a trunk for
// which all workers must now call trunks_adopt, or to NULL. Check *changed even after -EAGAIN.
int trunks_set(struct trunks *trunks, const struct api_trunk_set *set, unsigned server,
	uint64_t now, struct api_trunk_name *out, struct trunk **changed);
// The following functions change a trunk: trunks_move gives it another remote address, and
// trunks_end ends it. Call them and trunks_age only after all workers have adopted the trunk's
// previous change. Afterwards, all workers must call trunks_adopt.
void trunks_move(struct trunk *trunk, unsigned server, const struct net_endpoint *remote);
void trunks_end(struct trunks *trunks, struct trunk *trunk);
// Rotates a trunk's keys: switches to a new set once a frame has arrived under it, and retires an
// old set. Returns true if it has changed the trunk.
bool trunks_age(struct trunks *trunks, struct trunk *trunk, uint64_t now);
// Returns true if the trunk's current keys, or its new keys that are not in use yet, are too old.
bool trunks_keys_expired(const struct trunk *trunk, uint64_t now);
// Wipes the keys that the trunk's last change has retired. Call it once all workers have adopted
// the change.
void trunks_settled(struct trunks *trunks, struct trunk *trunk);
// Returns the largest payload, in bytes, that one frame of this trunk can carry.
uint16_t trunk_max_payload(const struct trunk *trunk);
// Returns the current key set, or NULL.
const struct trunk_set *trunk_current_keys(const struct trunk *trunk);
