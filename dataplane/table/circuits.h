// SPDX-License-Identifier: BSD-3-Clause
// The table of the onion circuits that pass through this relay or end here. A circuit is a client's
// path through several relays (docs/protocol/onion.md).
//
// Terms:
// - cell: a datagram of a circuit. Cells have one of two fixed sizes, small or large.
// - trunk: an encrypted link to another relay.
// - generation: a number that changes whenever a table slot is reused.
// - handle: a circuit's id in cells and messages, made of an index into this table and the
//   generation. A circuit has two handles here: one for the client's side, and one for the next
//   relay's side.
// - placeholder address ("place"): a made-up IP address and port for a client whose circuit ends
//   here. With it, the rest of the relay can treat that client like any other.
// - paced circuit: a circuit that hides its timing. Its last relay queues the packets for the
//   client, and sends exactly one cell back for each cell from the client.
// - tick: a unit of time, 2^22 TSC cycles (1 to 4 ms).
//
// The main lcore ("main") creates and ends circuits. Workers use them without a lock, but only
// between circuits_enter and circuits_leave.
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
#include <stdint.h>

enum {
	// A reserved value for a packet's output port; no DPDK port has this number. A packet that
	// is sent to it is encrypted as a cell, and goes through its circuit to the client.
	CIRCUITS_PORT = 0xFFFE,
	// The MTU for packets that go to a client through its circuit. It is the largest UDP
	// payload that fits into a cell of the large size, plus the IPv6 and UDP headers.
	CIRCUITS_MTU = HEADERS_IPV6_LENGTH + HEADERS_UDP_LENGTH + CELL_LARGE_TEXT - CELL_LENGTH -
		       CELL_CUT_MAX,
	CIRCUITS_SWEEP_MS = 100,
	CIRCUITS_SWEEP_PART = 1024, // the most table slots that one call of circuits_expire scans
	CIRCUITS_HELD = 8,          // the most packets queued for one paced circuit
	CIRCUITS_HELD_ALL = 4096,   // the most packets queued for all paced circuits together
};

// The direction of a cell: away from the client, or back to it.
enum circuit_way : uint8_t { CIRCUIT_AWAY, CIRCUIT_BACK, CIRCUIT_WAYS };

// One slot of the table. Main sets a new circuit's `generation` last, and a worker reads it first.
// The fields from `class` to `deadline` never change while the circuit lives. Main reuses a slot
// only when no worker can still be using it.
struct circuit {
	_Alignas(64) _Atomic uint16_t generation; // 0: the slot holds no live circuit
	// The size of this circuit's cells, small or large (enum cell_class).
	uint8_t class;
	// The local address at which cells from the client's side arrive. The low 4 bits are an
	// index into the relay's listen addresses. The top 3 bits tell UDP from TCP (api/ways.h).
	uint8_t server;
	// Address family of `client`: enum net_family, or NET_TRUNK if the cells come from another
	// relay.
	uint8_t family;
	enum net_family place_family; // of the client's placeholder address
	uint16_t client_port;
	// The client's IP address. If `family` is NET_TRUNK, it names the trunk from the previous
	// relay instead (struct api_trunk_place).
	uint8_t client[16];
	uint32_t deadline; // the time at which the circuit expires, in ticks
	// The arrival time of the client's last cell, in ticks, for the idle timeout. To save
	// writes, workers update it only when it is older than 1/64 of that timeout.
	_Atomic uint32_t heard;
	// The trunk to the next relay, or 0 if the circuit ends here. The upper 32 bits hold the
	// trunk's generation, and the lower 32 its slot. Main writes it only once.
	_Atomic uint64_t next;
	// The circuit's handle at the next relay: generation << 32 | index. Main writes it only
	// once.
	_Atomic uint64_t next_handle;
	// Caches the route lookup for the client's address; workers write it. The low bits hold the
	// next hop. The upper 32 bits hold the routing table's version, to detect a stale result.
	_Atomic uint64_t hop;

	// The sequence number of the next cell that is sent to the client. Workers write it.
	_Alignas(64) _Atomic uint32_t number;
	// A worker sets this field to ask main to end the circuit. It is 0 until then.
	// - Bits 0 to 3: the reason (enum native_close_reason).
	// - Bits 4 to 7: who closed the circuit. CIRCUIT_AWAY is the previous relay, CIRCUIT_BACK
	//   the next relay, and CIRCUIT_WAYS a directly connected client.
	_Atomic uint8_t over;
	// True if the relay sends exactly one cell back for each cell from the client. Main sets it
	// when it creates the circuit.
	bool paced;
	// A number for the circuit's origin: its trunk, or its client's /24 or /56. The placeholder
	// address has this number in its prefix. So circuits of the same origin share the relay's
	// limits per IP prefix.
	uint16_t network;
	// The rate limit on cells: one token bucket for each direction. Each value is the TSC time
	// at which the bucket will be full again. Workers write them.
	_Atomic uint64_t paid[CIRCUIT_WAYS];
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	struct trunk_window window; // replay window for cells from the client
	_Alignas(64) struct gcm_key_data away, back;

	// The queue of a paced circuit: packets for the client wait in the ring buffer `held`.
	// `held_put` and `held_taken` are its write and read counters. Workers write all three.
	_Alignas(64) _Atomic uint32_t held_put;
	_Atomic uint32_t held_taken;
	struct rte_mbuf *_Atomic held[CIRCUITS_HELD];
};

// Counts one worker's calls of circuits_enter and circuits_leave. While the count is odd, the
// worker may be using circuits.
struct circuits_worker {
	_Alignas(64) _Atomic uint32_t bursts;
};

// The part of the table that only the main lcore uses, such as the free list (see circuits.c).
struct circuits_main;
struct rte_mbuf;

// The table of circuits. Workers only read this struct, except for the packet counter `held`.
struct circuits {
	// An array of `count` slots.
	struct circuit *circuits;
	uint32_t count;
	unsigned worker_count;
	struct circuits_worker *workers;
	// For each cell size, which cache lines of an expanded AES-GCM key to prefetch. These lines
	// hold the GHASH key powers that such a cell needs. Format: first line << 4 | last line.
	uint8_t key_lines[CELL_LARGE + 1];
	uint64_t hz; // TSC frequency
	// The rate limit for each cell size, as the average interval between cells in TSC cycles.
	uint64_t each[CELL_LARGE + 1];
	_Atomic uint32_t held; // packets queued for all paced circuits; workers write it
	uint32_t silent; // a circuit ends after this many ticks without a cell from the client
	struct circuits_main *main;
};

// ---- any worker ----

static inline void circuits_enter(const struct circuits *c, unsigned worker)
{
	_Atomic uint32_t *bursts = &c->workers[worker].bursts;
	atomic_store_explicit(bursts, atomic_load_explicit(bursts, memory_order_relaxed) + 1,
		memory_order_relaxed);
	// Main must see that this worker has entered before the worker reads any circuit.
	atomic_thread_fence(memory_order_seq_cst);
}

static inline void circuits_leave(const struct circuits *c, unsigned worker)
{
	_Atomic uint32_t *bursts = &c->workers[worker].bursts;
	atomic_store_explicit(bursts, atomic_load_explicit(bursts, memory_order_relaxed) + 1,
		memory_order_release);
}

// Prefetches the parts of `key` that AES-GCM needs for one cell: the AES round keys (the first four
// cache lines) and some GHASH key powers. `class` is the cell's size (enum cell_class).
//
// Do not use __builtin_prefetch here: gcc removes the calls of a function that does nothing else.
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

// Returns the table slot for `index`, the index part of a handle. Returns NULL if the index is
// invalid. The caller must still compare the slot's generation with the handle's.
static inline struct circuit *circuits_find_by_index(const struct circuits *c, uint32_t index)
{
	const uint32_t at = (index & ~CELL_INDEX_BIT) / 2;
	return index & CELL_INDEX_BIT && at < c->count ? &c->circuits[at] : NULL;
}

// Returns the index in the circuit's client-side handle. The handle for the next relay's side has
// that index plus 1. The flag CELL_INDEX_BIT is set in both, to mark them as a circuit's handles.
static inline uint32_t circuits_index(const struct circuits *c, const struct circuit *circuit)
{
	return CELL_INDEX_BIT | (uint32_t)(circuit - c->circuits) * 2;
}

// Returns true if `address` is a placeholder address, which stands for a client behind a circuit.
// IPv4 placeholders are in 0.0.0.0/8. IPv6 placeholders are in ::/16 but not in ::/32, so ::1 is
// not one.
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

// Writes the placeholder IP address of the circuit's client to `address`. Returns the placeholder
// port, which is the circuit's slot plus 1.
//
// The address is one that no real host can have. It is built from the two bytes of circuit->network
// (N1, N2) and the low byte of the generation (G). IPv4: 0.N1.N2.G. IPv6: 0:N1N2::G.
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

// Restarts the circuit's idle timeout. Call it after a cell from the client has been authenticated.
static inline void circuit_heard(const struct circuits *c, struct circuit *circuit, uint32_t tick)
{
	const uint32_t before = atomic_load_explicit(&circuit->heard, memory_order_relaxed);
	if (tick - before > c->silent / 64)
		atomic_store_explicit(&circuit->heard, tick, memory_order_relaxed);
}

// Queues a packet until the client of a paced circuit sends its next cell. Returns NULL, or a
// packet that the caller must drop. That is the oldest packet if this circuit's queue is full, or
// `mbuf` itself if CIRCUITS_HELD_ALL is reached.
struct rte_mbuf *circuits_hold(struct circuits *c, struct circuit *circuit, struct rte_mbuf *mbuf);
// Removes and returns the oldest packet that waits for the client of a paced circuit. Returns NULL
// if no packet waits.
struct rte_mbuf *circuits_take_held(struct circuits *c, struct circuit *circuit);

// Marks a circuit as closed at the request of the previous or the next relay. Main ends the circuit
// at its next scan of the table (every CIRCUITS_SWEEP_MS).
//
// `trunk` is the trunk on which the request arrived, as generation << 32 | slot. Returns false if
// no circuit on that trunk has this handle.
bool circuits_mark_closed(
	struct circuits *c, struct native_handle handle, uint64_t trunk, uint8_t reason);
// Handles the CLOSE message with which a directly connected client ends its circuit. Marks the
// circuit, so that main ends it. Returns false if there is no such circuit, or if the message's MAC
// is wrong.
bool circuits_close(struct circuits *c, const struct native_close *close);

// ---- for the main lcore. `now` is the TSC ----

// Creates the table. Returns NULL without memory, or if the processor lacks AES instructions.
struct circuits *circuits_create(uint32_t count, unsigned workers, uint64_t hz);
void circuits_free(struct circuits *c); // also wipes the keys
// Limits the number of live circuits to `most`. At that limit, no new circuit can be created.
void circuits_limit(struct circuits *c, uint32_t most);

// Creates a circuit. Writes its two handles and its placeholder address to *out. Returns 0, -EINVAL
// for a malformed request, or -ENOSPC if a limit on the number of circuits is reached.
// - `set`: the control plane's request. The caller must have validated the addresses in it.
// - `server`: the listen address that will receive the circuit's cells, encoded as in struct
//   circuit.
// - `family`: the family of that listen address.
int circuits_set(struct circuits *c, const struct api_circuit_set *set, unsigned server,
	unsigned family, uint64_t now, struct api_circuit_made *out);
// Extends a circuit to the next relay: stores the trunk to that relay and the circuit's handle
// there. Returns 0, -EINVAL for a malformed request, or -ENOENT if there is no such circuit.
// Returns -EALREADY if the circuit already leads somewhere else.
int circuits_join(struct circuits *c, const struct api_handles_join *join);

// Describes a circuit that has ended. The struct holds a key, so the caller must zero it after use.
struct circuit_ended {
	struct native_handle handle;
	uint8_t family, server;
	// The client's IP address. If `family` is NET_TRUNK, it names the trunk from the previous
	// relay instead (struct api_trunk_place).
	uint8_t client[16];
	uint16_t client_port;
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	// The trunk to the next relay, and the circuit's handle there. If there is no next relay,
	// next.slot is API_TRUNK_NEW.
	struct api_trunk_place next;
	enum native_close_reason reason;
	// Tells which sides need no notice that the circuit has ended. An element is true if that
	// side closed the circuit itself, or is unreachable.
	// - told[CIRCUIT_AWAY] is for the client or the previous relay.
	// - told[CIRCUIT_BACK] is for the next relay.
	bool told[CIRCUIT_WAYS];
};
// Ends a circuit, as the control plane requests (API_CIRCUIT_END), and describes it in *out.
// Returns false if no circuit has that handle.
bool circuits_end(struct circuits *c, struct native_handle handle, struct circuit_ended *out);
// Ends one circuit that has expired, was closed or has lost a trunk. With `all`, any circuit
// qualifies. The callback `trunk_live` must tell if a trunk still exists.
//
// Returns true if it has ended a circuit, which *out then describes. Returns false if it has found
// none within at most CIRCUITS_SWEEP_PART slots. *position is the scan's cursor: the caller keeps
// it between calls, and it returns to 0 at the end of the table.
bool circuits_expire(struct circuits *c, uint64_t now,
	bool (*trunk_live)(void *context, uint32_t slot, uint16_t generation), void *context,
	bool all, uint32_t *position, struct circuit_ended *out);
// Wipes the slots of ended circuits and frees them for reuse. Slots that a worker may still be
// using are left for a later call.
void circuits_settle(struct circuits *c);
void circuits_count(const struct circuits *c, struct api_circuits *out);
