// SPDX-License-Identifier: BSD-3-Clause
// This relay's part of each onion circuit: its keys, replay window and rate limits
// (docs/protocol/onion.md, lib/wire/cell.h). A circuit is a path through several relays, and
// carries datagrams of fixed size (cells). Calls between clients are in a separate table
// (handles.h). A trunk is an encrypted link to another relay. A cell names its circuit by an index,
// and the circuit at position k of the table has one index for each side:
//
//    client's side --- index 2k | index 2k + 1 --- next relay, or nothing: the circuit ends here
//
// Both indexes have CELL_INDEX_BIT set, so they never collide with the indexes of calls.
//
// Place. If a circuit ends here, its client gets a placeholder address ("place") that no host can
// have: 0.a.b.c or 0:ab::c, and a port. The relay handles the client's packets with that source
// address, and sends packets to that address back as cells. So registrations, calls, cookies and
// rate limits treat it like any other client. The port is the circuit's position + 1. c is the low
// byte of its generation, which changes with each reuse of the position. ab is the same for all
// circuits of one trunk or of one client network.
//
// Paced circuits. The relay sends exactly one cell back for each client cell that ends here.
// Packets for the client wait in `held` for its next cell, so timing does not reveal whether cells
// carry data. If `held` is full, the oldest packet is dropped.
//
// Concurrency. The main lcore ("main") makes and ends circuits. It writes everything before it sets
// `generation`, and a worker reads that first. A worker calls circuits_enter before a burst that
// has cells, and circuits_leave after it. An ended circuit is wiped and used again only after each
// worker has been outside such a burst once (circuits_settle). Workers write sequence numbers,
// replay windows, rate limits and times, each as a separate atomic.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/table/ciphers.h"
#include "dataplane/table/ticks.h"
#include "dataplane/table/trunk_window.h"
#include "lib/wire/cell.h"
#include "lib/wire/headers.h"
#include "lib/rate/token_bucket.h"

#include <rte_prefetch.h>

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
	// Stands in for the number of a DPDK port. Packets that are sent to it are encrypted as
	// cells (cell_seal).
	CIRCUITS_PORT = 0xFFFE,
	// The MTU towards a client behind a circuit: the longest datagram that a large cell carries
	// to it, plus the IPv6 and UDP headers.
	CIRCUITS_MTU = HEADERS_IPV6_LENGTH + HEADERS_UDP_LENGTH + CELL_LARGE_TEXT - CELL_LENGTH -
		       CELL_CUT_MAX,
	CIRCUITS_SWEEP_MS = 100,
	CIRCUITS_SWEEP_PART = 1024, // table slots that circuits_expire scans as one part
	CIRCUITS_HELD = 8,          // the most packets queued for one paced circuit
	CIRCUITS_HELD_ALL = 4096,   // the most packets queued for all paced circuits together
};

// The direction of a cell: away from the client, or back to it.
enum circuit_way { CIRCUIT_AWAY, CIRCUIT_BACK, CIRCUIT_WAYS };

struct circuit {
	_Alignas(64) _Atomic uint16_t generation; // 0: the slot holds no live circuit
	// Main writes the members from `class` to `deadline` before it sets `generation`. Workers
	// only read them.
	uint8_t class;  // enum cell_class
	uint8_t server; // index of the listen address that the client uses
	// Address family of `client`: enum net_family, or NET_TRUNK if the cells come from another
	// relay.
	uint8_t family;
	uint8_t place_family; // enum net_family of the client's placeholder address
	uint16_t client_port;
	// The client's IP address. If `family` is NET_TRUNK, it names the trunk from the previous
	// relay instead (struct api_trunk_place).
	uint8_t client[16];
	uint32_t deadline; // tick at which the circuit expires
	// The tick of the last cell from the client, or slightly earlier. Workers write it.
	_Atomic uint32_t heard;
	// Main writes `next` and `next_handle` once. 0 means that the circuit ends here.
	_Atomic uint64_t next; // the trunk to the next relay: generation << 32 | slot
	// The circuit's id (handle) at the next relay: generation << 32 | index.
	_Atomic uint64_t next_handle;
	// The cached next hop towards the client's address. The upper 32 bits hold the routing
	// table's change counter at the time of the lookup. Workers write it.
	_Atomic uint64_t hop;

	// Number of the next cell to the client; workers write it.
	_Alignas(64) _Atomic uint32_t number;
	// Asks main to end the circuit: the reason, and the side that has closed it. 0: no such
	// request. Workers write it.
	_Atomic uint8_t over;
	bool paced; // one cell goes back for each that comes; main sets it before `generation`
	uint16_t network; // the network part of the client's placeholder address
	// A token bucket for each direction, stored as the TSC at which it is full again. Workers
	// write them.
	_Atomic uint64_t paid[CIRCUIT_WAYS];
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	struct trunk_window window; // replay window for cells from the client
	_Alignas(64) struct gcm_key_data away, back;

	// The packets that wait for the client of a paced circuit: a ring with its write and read
	// counters. Workers write all three members.
	_Alignas(64) _Atomic uint32_t held_put;
	_Atomic uint32_t held_taken;
	struct rte_mbuf *_Atomic held[CIRCUITS_HELD];
};

// Counts one worker's calls of circuits_enter and circuits_leave. While the count is odd, the
// worker may be using circuits.
struct circuits_worker {
	_Alignas(64) _Atomic uint32_t bursts;
};

struct circuits_main; // state of the main lcore, private to circuits.c
struct rte_mbuf;

struct circuits {
	// Set when the table is created. Workers only read these members, except `held`.
	struct circuit *circuits;
	uint32_t count;
	unsigned worker_count;
	struct circuits_worker *workers;
	// For each size of cell (enum cell_class), which cache lines of an expanded key to
	// prefetch. The upper 4 bits number the first line, and the lower 4 bits the last.
	uint8_t key_lines[CELL_LARGE + 1];
	uint64_t hz;                   // TSC frequency
	uint64_t each[CELL_LARGE + 1]; // a cell's cost in a token bucket, in TSC cycles, by class
	_Atomic uint32_t held;         // packets queued for all paced circuits; workers write it
	uint32_t silent;               // idle timeout: ticks without a cell from the client
	struct circuits_main *main;
};

// ---- any worker ----

static inline void circuits_enter(const struct circuits *c, unsigned worker)
{
	_Atomic uint32_t *bursts = &c->workers[worker].bursts;
	atomic_store_explicit(bursts, atomic_load_explicit(bursts, memory_order_relaxed) + 1,
		memory_order_relaxed);
	// The counter must be visible before the worker reads any generation.
	atomic_thread_fence(memory_order_seq_cst);
}

static inline void circuits_leave(const struct circuits *c, unsigned worker)
{
	_Atomic uint32_t *bursts = &c->workers[worker].bursts;
	atomic_store_explicit(bursts, atomic_load_explicit(bursts, memory_order_relaxed) + 1,
		memory_order_release);
}

// Prefetches the parts of an expanded key that the cipher reads. These are the AES schedule in the
// first four cache lines, and some powers of the GHASH key. With VAES, a short text needs the last
// of the 48 powers. The function avoids __builtin_prefetch, because gcc removes calls of a function
// that only prefetches.
static inline void circuit_key_prefetch(
	const struct circuits *c, const struct gcm_key_data *key, unsigned class)
{
	const uint8_t *at = (const uint8_t *)key;
	const unsigned from = c->key_lines[class] >> 4, last = c->key_lines[class] & 15;
	for (unsigned i = 0; i < 4; i++)
		rte_prefetch0(at + 64 * i);
	for (unsigned i = from; i <= last; i++)
		rte_prefetch0(at + 64 * i);
}

// Returns the table slot that a cell's index names, or NULL if the index is invalid. The caller
// must check the slot's generation.
static inline struct circuit *circuits_find_by_index(const struct circuits *c, uint32_t index)
{
	const uint32_t at = (index & ~CELL_INDEX_BIT) / 2;
	return index & CELL_INDEX_BIT && at < c->count ? &c->circuits[at] : NULL;
}

static inline uint32_t circuits_index(const struct circuits *c, const struct circuit *circuit)
{
	return CELL_INDEX_BIT | (uint32_t)(circuit - c->circuits) * 2;
}

// Returns true if `address` is a placeholder address ("place") of a client behind a circuit. The
// network part of a placeholder is never 0, so ::1 does not match.
static inline bool circuit_is_placeholder(unsigned family, const uint8_t *address)
{
	return address[0] == 0 &&
	       (family == NET_IPV4 || (address[1] == 0 && (address[2] | address[3])));
}

// Returns the live circuit whose client has this placeholder address and port, or NULL. `address`
// has 4 or 16 bytes.
static inline struct circuit *circuits_find_by_place(
	const struct circuits *c, unsigned family, const uint8_t *address, uint16_t port)
{
	const uint8_t *network = address + (family == NET_IPV4 ? 1 : 2);
	if (port == 0 || port > c->count)
		return NULL;
	struct circuit *circuit = &c->circuits[port - 1];
	const uint16_t generation =
		atomic_load_explicit(&circuit->generation, memory_order_acquire);
	return generation != 0 && family == circuit->place_family &&
			       (uint8_t)generation == address[family == NET_IPV4 ? 3 : 15] &&
			       circuit->network == (network[0] << 8 | network[1])
		       ? circuit
		       : NULL;
}

// Writes the placeholder address of the circuit's client (16 bytes), and returns its port.
static inline uint16_t circuit_place_write(
	const struct circuits *c, const struct circuit *circuit, uint8_t address[static 16])
{
	const bool v4 = circuit->place_family == NET_IPV4;
	memset(address, 0, 16);
	address[v4 ? 1 : 2] = (uint8_t)(circuit->network >> 8);
	address[v4 ? 2 : 3] = (uint8_t)circuit->network;
	address[v4 ? 3 : 15] = (uint8_t)circuit->generation;
	return (uint16_t)(circuit - c->circuits + 1);
}

// Charges one cell to the circuit's rate limit in direction `way`, which allows a burst of one
// second. Returns false if the limit is exceeded. If two workers charge at once, their two cells
// may count as one. `now` is the TSC.
static inline bool circuit_charge_cell(
	const struct circuits *c, struct circuit *circuit, enum circuit_way way, uint64_t now)
{
	const uint64_t each = c->each[circuit->class];
	struct token_bucket bucket = {
		atomic_load_explicit(&circuit->paid[way], memory_order_relaxed)};
	if (!token_bucket_take(&bucket, now, each, c->hz))
		return false;
	atomic_store_explicit(&circuit->paid[way], bucket.full_at, memory_order_relaxed);
	return true;
}

// Notes that an authentic cell has come from the client.
static inline void circuit_heard(const struct circuits *c, struct circuit *circuit, uint32_t tick)
{
	const uint32_t before = atomic_load_explicit(&circuit->heard, memory_order_relaxed);
	if (tick - before > c->silent / 64)
		atomic_store_explicit(&circuit->heard, tick, memory_order_relaxed);
}

// Queues a packet until the client of a paced circuit sends its next cell. Returns NULL, or a
// packet that the caller must drop for lack of space. That may be `mbuf` itself.
struct rte_mbuf *circuits_hold(struct circuits *c, struct circuit *circuit, struct rte_mbuf *mbuf);
// Takes the oldest queued packet, or returns NULL.
struct rte_mbuf *circuits_take_held(struct circuits *c, struct circuit *circuit);

// Marks a circuit that the previous or the next relay has closed. `trunk` names the trunk that
// carried the message, packed as in circuit.next. The main lcore ends the circuit within
// CIRCUITS_SWEEP_MS. Returns false if no circuit has that handle on that trunk.
bool circuits_mark_closed(
	struct circuits *c, struct native_handle handle, uint64_t trunk, uint8_t reason);
// Handles a client's CLOSE at the first relay of its circuit. Returns true if the message names a
// circuit and its `proof`, a MAC under the circuit's path_key, is valid.
bool circuits_close(struct circuits *c, const struct native_close *close);

// ---- for the main lcore. `now` is the TSC ----

// Creates the table. Returns NULL without memory, or if the processor lacks AES instructions.
struct circuits *circuits_create(uint32_t count, unsigned workers, uint64_t hz);
void circuits_free(struct circuits *c); // also wipes the keys
// Sets the highest number of live circuits.
void circuits_limit(struct circuits *c, uint32_t most);

// Creates a circuit, as the control plane requests (API_CIRCUIT_SET). The caller has checked the
// request's addresses. `server` and `family` are the index and the family of the listen address
// that the client or trunk uses. Returns 0, -EINVAL or -ENOSPC.
int circuits_set(struct circuits *c, const struct api_circuit_set *set, unsigned server,
	unsigned family, uint64_t now, struct api_circuit_made *out);
// Links a circuit to its next relay (API_HANDLES_JOIN). The comment of struct api_handles_join
// lists the results.
int circuits_join(struct circuits *c, const struct api_handles_join *join);

// Describes a circuit that has ended. The caller wipes it.
struct circuit_ended {
	struct native_handle handle;
	uint8_t family, server;
	// The client's IP address. If `family` is NET_TRUNK, it names the trunk from the previous
	// relay instead (struct api_trunk_place).
	uint8_t client[16];
	uint16_t client_port;
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	struct api_trunk_place next; // the next relay; its slot is API_TRUNK_NEW if there is none
	uint8_t reason;              // enum native_close_reason
	// For each side of the circuit: true if that side already knows of the end.
	bool told[CIRCUIT_WAYS];
};
// Ends a circuit, as the control plane requests (API_CIRCUIT_END), and describes it in *out.
// Returns false if no circuit has that handle.
bool circuits_end(struct circuits *c, struct native_handle handle, struct circuit_ended *out);
// Scans the table from *position on, ends the next circuit that is due to end, and describes it in
// *out. With `all`, every circuit is due. The callback `trunk_live` tells if a trunk still exists.
// Returns true if it has ended a circuit. Returns false each time the scan has covered
// CIRCUITS_SWEEP_PART slots, so that the caller can pause. At the end of the table, *position is 0
// again.
bool circuits_expire(struct circuits *c, uint64_t now,
	bool (*trunk_live)(void *context, uint32_t slot, uint16_t generation), void *context,
	bool all, uint32_t *position, struct circuit_ended *out);
// Wipes the ended circuits that no worker can be using any more.
void circuits_settle(struct circuits *c);
void circuits_count(const struct circuits *c, struct api_circuits *out);
