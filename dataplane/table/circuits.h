// SPDX-License-Identifier: BSD-3-Clause
// Onion circuits (docs/protocol/onion.md, lib/wire/cell.h):
// this relay's part of each, with its keys, replay window and budgets. Pairs of clients are in a
// separate table, that of handles.
//
//    client's side --- index 2k | index 2k + 1 --- next relay, or nothing: the circuit ends here
//
// Both indexes have CELL_INDEX_BIT set, so they never collide with a pair's indexes.
//
// Place. A client behind a circuit that ends here gets a transport address that no host can have:
// 0.a.b.c or 0:ab::c, and a port. Its packets pass the stages with that source address, and packets
// to that address go back as cells. So leases, handles, cookies and budgets treat it like any other
// client. The port is the circuit's position + 1, c is the low half of its generation, and ab is
// the same for all circuits of one trunk or of one client network.
//
// Paced circuits. The relay sends exactly one cell back for each client cell that ends here.
// Packets for the client wait in `held` for its next cell, so timing does not reveal whether cells
// carry data. If `held` is full, the oldest packet is dropped.
//
// Concurrency. Main makes and ends circuits. It writes everything before it sets `generation`, and
// a worker reads that first. A worker announces bursts with cells (circuits_enter, circuits_leave).
// An ended circuit is wiped and used again only after each worker has been outside such a burst
// once (circuits_settle). Workers write numbers, windows, budgets and times, each by an atomic of
// its own.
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
	CIRCUITS_PORT = 0xFFFE, // in place of a port's number: leads to cell_seal
	// The MTU towards a client behind a circuit: the longest datagram to a client behind IPv6's
	// headers.
	CIRCUITS_MTU = HEADERS_IPV6_LENGTH + HEADERS_UDP_LENGTH + CELL_LARGE_TEXT - CELL_LENGTH -
		       CELL_CUT_MAX,
	CIRCUITS_SWEEP_MS = 100,
	CIRCUITS_SWEEP_PART = 1024, // places
	CIRCUITS_HELD = 8,          // for one client
	CIRCUITS_HELD_ALL = 4096,   // packet buffers
};

enum circuit_way { CIRCUIT_AWAY, CIRCUIT_BACK, CIRCUIT_WAYS }; // from the client, and to it

struct circuit {
	_Alignas(64) _Atomic uint16_t generation; // 0: not live
	// main: w before generation; workers: ro
	uint8_t class;        // enum cell_class
	uint8_t server;       // listen address of the client or its place, as in struct allocation
	uint8_t family;       // of client: enum net_family or NET_TRUNK
	uint8_t place_family; // enum net_family
	uint16_t client_port;
	uint8_t client[16]; // NET_TRUNK: struct api_trunk_place
	uint32_t deadline;  // tick
	_Atomic uint32_t
		heard; // workers: rw; tick of the last cell from the client, or a bit before
	// main: w, once: the next relay. 0: the circuit ends here
	_Atomic uint64_t next;        // handles_far_word of the trunk
	_Atomic uint64_t next_handle; // generation << 32 | index
	_Atomic uint64_t hop; // workers: rw; to a client's address: next hop | its epoch << 32

	_Alignas(64) _Atomic uint32_t number; // workers: rw; of the next cell to the client
	_Atomic uint8_t over; // workers: w; why the circuit must end, and which side asked
	bool paced;           // main: w before generation
	uint16_t network;     // of its place
	_Atomic uint64_t paid[CIRCUIT_WAYS]; // workers: rw; token buckets, as full_at (TSC)
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	struct trunk_window window; // of cells from the client
	_Alignas(64) struct gcm_key_data away, back;

	// The queue of a paced circuit: its write and read counters. workers: rw
	_Alignas(64) _Atomic uint32_t held_put;
	_Atomic uint32_t held_taken;
	struct rte_mbuf *_Atomic held[CIRCUITS_HELD];
};

// One worker's burst counter. While it is odd, the worker may be using circuits.
struct circuits_worker {
	_Alignas(64) _Atomic uint32_t bursts;
};

struct circuits_main; // circuits.c's own
struct rte_mbuf;

struct circuits {
	// since start; workers: ro
	struct circuit *circuits;
	uint32_t count;
	unsigned worker_count;
	struct circuits_worker *workers;
	uint8_t key_lines[CELL_LARGE + 1]; // circuit_key_prefetch's, by class
	uint64_t hz;                       // of the TSC
	uint64_t each[CELL_LARGE + 1];     // a cell's cost in TSC cycles, by class
	_Atomic uint32_t held;             // workers: rw; packet buffers of paced circuits
	uint32_t silent;                   // idle timeout: ticks without a cell from the client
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

// Prefetches the parts of a key that the cipher reads: the schedule in the first four cache lines,
// and powers of the hash key. With VAES, a short text needs the last of the 48 powers. It avoids
// __builtin_prefetch, because gcc removes calls of a function that only prefetches.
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

// Returns the circuit at this index, or NULL. The caller compares the generation.
static inline struct circuit *circuits_find_by_index(const struct circuits *c, uint32_t index)
{
	const uint32_t at = (index & ~CELL_INDEX_BIT) / 2;
	return index & CELL_INDEX_BIT && at < c->count ? &c->circuits[at] : NULL;
}

static inline uint32_t circuits_index(const struct circuits *c, const struct circuit *circuit)
{
	return CELL_INDEX_BIT | (uint32_t)(circuit - c->circuits) * 2;
}

// Tells if an address is the virtual address (place) of a client behind a circuit. No place has the
// network 0, so ::1 does not match.
static inline bool circuit_place(unsigned family, const uint8_t *address)
{
	return address[0] == 0 &&
	       (family == NET_IPV4 || (address[1] == 0 && (address[2] | address[3])));
}

// Returns the live circuit with that virtual client address (place), or NULL. address: 4 or 16
// bytes.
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

// Writes the circuit's virtual client address (16 bytes), and returns its port.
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

// Charges a cell to a token bucket that holds one second. Two workers at once may charge two cells
// as one. now: TSC.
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

// Queues a packet for the client of a paced circuit. Returns a packet to drop, possibly this one,
// or NULL.
struct rte_mbuf *circuits_hold(struct circuits *c, struct circuit *circuit, struct rte_mbuf *mbuf);
// Takes the oldest queued packet, or returns NULL.
struct rte_mbuf *circuits_take_held(struct circuits *c, struct circuit *circuit);

// Marks a circuit that a neighbouring relay or the client has closed. The main lcore ends it within
// CIRCUITS_SWEEP_MS. Returns false if no circuit has that handle.
bool circuits_mark_closed(
	struct circuits *c, struct native_handle handle, uint64_t trunk, uint8_t reason);
// Handles the client's CLOSE at the first relay. Returns false unless it has a valid proof for a
// circuit.
bool circuits_close(struct circuits *c, const struct native_close *close);

// ---- main. now: TSC ----

// Creates the table. Returns NULL without memory, or if the processor lacks AES instructions.
struct circuits *circuits_create(uint32_t count, unsigned workers, uint64_t hz);
void circuits_free(struct circuits *c); // wipes
// Sets the highest number of live circuits.
void circuits_limit(struct circuits *c, uint32_t most);

// Executes API_CIRCUIT_SET, whose addresses the caller has checked. server, family: the listen
// address that the client or trunk uses. Returns 0, -EINVAL or -ENOSPC.
int circuits_set(struct circuits *c, const struct api_circuit_set *set, unsigned server,
	unsigned family, uint64_t now, struct api_circuit_made *out);
// Executes API_HANDLES_JOIN for a circuit's next hop. Returns as struct api_handles_join describes.
int circuits_join(struct circuits *c, const struct api_handles_join *join);

// Describes a circuit that has ended. The caller wipes it.
struct circuit_ended {
	struct native_handle handle;
	uint8_t family, server;
	uint8_t client[16]; // NET_TRUNK: struct api_trunk_place
	uint16_t client_port;
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	struct api_trunk_place next; // slot API_TRUNK_NEW: none
	uint8_t reason;              // enum native_close_reason
	bool told[CIRCUIT_WAYS];     // that side already knows of the end
};
// Executes API_CIRCUIT_END. Returns false if no circuit has that handle.
bool circuits_end(struct circuits *c, struct native_handle handle, struct circuit_ended *out);
// Ends the next expired circuit from *position on. trunk_live tells if a trunk still exists.
// Returns false if this part of the table has none left. After the last part, *position is 0.
bool circuits_expire(struct circuits *c, uint64_t now,
	bool (*trunk_live)(void *context, uint32_t slot, uint16_t generation), void *context,
	bool all, uint32_t *position, struct circuit_ended *out);
// Wipes the ended circuits that no worker can be using any more.
void circuits_settle(struct circuits *c);
void circuits_count(const struct circuits *c, struct api_circuits *out);
