// SPDX-License-Identifier: BSD-3-Clause
// Where a packet to an address goes: links, routes (fib.h) and neighbours, mirrored from the
// kernel.
//
// main: rw, under a write lock held for one change at a time; workers: ro. A worker asks at two
// speeds:
// - Per packet: struct next_hop of a cached index, a seqlock on one cache line that is written only
//   when that neighbour's MAC or link changes. No lock, no shared written line.
// - When nothing usable is cached: next_hops_resolve_path under a read-trylock. While main writes
//   it answers NEXT_HOP_BUSY; the caller goes on with what it had, or holds the packet. It never
//   waits.
// A cached index is usable while the routes to its destination have not changed (route_changes.h),
// and the neighbour's slot has not been given to another one (created).
//
// A link on a bond has several ports. The look-up gives each flow one of them, as a copy of the
// neighbour's line (narrow.h). So a packet costs the same with and without a bond.
//
// Epochs count changes, and are compared as signed differences: right up to 2^31 changes. So no
// epoch that counts gets older than 2^30: main makes those of lines and routes younger, and a
// mapping forgets an older next hop when it is refreshed (transmit_refreshed).
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/table/fib.h"
#include "dataplane/table/limits.h"
#include "dataplane/table/route_changes.h"

#include <rte_rwlock.h>

#include <stdatomic.h>

enum {
	NEXT_HOPS_NEIGHBOURS_MAX = 32768,
	// In the place of a DPDK port, and above it the way (api/ways.h).
	PORT_FRONT = 0x100,
	PORT_REDIRECTED = PORT_FRONT + WAY_KERNEL,
	NEXT_HOPS_LINKS_MAX = 256,
	// Lines: neighbours, their copies with smaller MTUs, and those that are never live
	// (narrow.h).
	NEXT_HOP_NONE = 0xFFFF,
	NEXT_HOP_LEARNT_MAX = 2004,
	// Leads to clients behind circuits (table/circuits.h); the first line behind the
	// neighbours.
	NEXT_HOP_CIRCUITS = NEXT_HOPS_NEIGHBOURS_MAX,
	// With a way above 0 added: leads to a front's clients, or with WAY_KERNEL to the kernel.
	NEXT_HOP_WAYS = NEXT_HOP_CIRCUITS,
	NEXT_HOPS_LINES = NEXT_HOP_NONE - NEXT_HOP_LEARNT_MAX,
	NEXT_HOP_HEADER_MAX = 16, // destination, source, one VLAN tag; the ethertype follows
	NEXT_HOPS_EPOCHS_OLD = 1 << 30,
};

// One neighbour, or a copy of one with a smaller MTU or another port. main: rw, workers: ro between
// two equal even readings of sequence; workers make copies.
struct next_hop {
	_Atomic uint32_t sequence;
	uint32_t created; // epoch; meaningless while not live
	uint16_t port;    // DPDK port
	uint16_t mtu;
	uint8_t header_length; // 12 or 16
	uint8_t live, up, marked;
	uint8_t header[NEXT_HOP_HEADER_MAX];
	uint32_t ifindex; // of a copy 0, as its address
	struct net_address address;
	uint16_t narrower; // the neighbour's next copy; 0: the last
	uint16_t limit;    // of a copy: its MTU, unless the link's is smaller
	uint16_t learnt;   // of a copy: the code of a path's MTU (narrow.h); 0: a route's
	uint16_t member;   // of a copy: its own port, or API_NO_PORT for the neighbour's
} __attribute__((aligned(64)));
static_assert(sizeof(struct next_hop) == 64, "one cache line");

struct link {
	bool used, up, marked;
	uint32_t ifindex;
	uint16_t ports; // a bit for each port that sends its packets; only a bond has several
	uint16_t vlan, mtu;
	uint8_t mac[6];
	char port_interface[16];
};
static_assert(PORTS_MAX <= 16, "bits of link.ports");

struct next_hops {
	// main: rw, workers: ro
	_Atomic uint32_t epoch;            // all changes
	_Atomic uint32_t routes_epoch;     // epoch of the last change of a route or link
	_Atomic uint32_t neighbours_epoch; // of the last new neighbour, link or route: held packets
	_Atomic uint32_t round_epoch[2];   // since when what a round has learnt counts
	_Atomic unsigned round;            // 0 or 1: the one that is learning
	// since start; here, because no worker writes this line. Per-packet readers need no lock
	struct next_hop *hops;
	bool by_sockets; // since start: the port is `socket`, so the kernel routes all packets
	struct route_changes changes;
	// workers: rw by trylock, main: rw
	rte_rwlock_t lock __attribute__((aligned(64)));
	// the rest: under the lock
	struct fib fib __attribute__((aligned(64)));
	struct link links[NEXT_HOPS_LINKS_MAX];
	struct {
		char kernel_interface[16];
		char bond[16];    // the bond that sends by this port now, or ""
		uint16_t mtu_max; // what its buffers and rings hold; 0: no limit
	} ports[PORTS_MAX];
	uint32_t link_changes; // main: rw; counts new and changed links
	uint32_t *free_hops;
	uint32_t free_count;
	struct flow_table by_neighbour;
	uint32_t free_copy;  // chained by `narrower`; 0: none
	uint32_t copies_end; // no copy has ever been at or behind it
	uint32_t aged;       // epoch of the last look at old epochs
	uint64_t round_ms;   // main: rw; when the round began
};

// ---- main lcore ----

// With room for so many routes. NULL: no memory.
struct next_hops *next_hops_create_for(uint32_t routes);
void next_hops_free(struct next_hops *next_hops);
// What a port is called in the kernel, its DPDK id, MTU. Before workers start.
int next_hops_port(struct next_hops *next_hops, uint16_t port, const char *kernel_interface);
// Limits the MTU of the links that the port sends for. With 0, it lifts the limit.
void next_hops_port_limit(struct next_hops *next_hops, uint16_t port, uint16_t mtu_max);
// Has the port send for the links of a bond. With "", it sends for no bond.
void next_hops_port_bond(struct next_hops *next_hops, uint16_t port, const char *bond);
int next_hops_link_set(struct next_hops *next_hops, const struct api_link_set *link);
int next_hops_link_delete(struct next_hops *next_hops, uint32_t ifindex);
int next_hops_route_set(struct next_hops *next_hops, const struct api_route *route);
int next_hops_route_delete(struct next_hops *next_hops, const struct net_prefix *prefix);
int next_hops_neighbour_set(struct next_hops *next_hops, const struct api_neighbour *neighbour);
int next_hops_neighbour_delete(struct next_hops *next_hops, const struct api_neighbour *neighbour);
// Has all cached next hops looked up again.
void next_hops_invalidate(struct next_hops *next_hops);
// A new control plane connection starts from nothing: entries not set again until next_hops_sweep
// is called are deleted by it.
void next_hops_mark(struct next_hops *next_hops);
void next_hops_sweep(struct next_hops *next_hops);

// ---- workers ----

enum next_hop_verdict {
	NEXT_HOP_FOUND,
	NEXT_HOP_UNRESOLVED, // wanted says which neighbour is missing
	NEXT_HOP_NO_ROUTE,
	NEXT_HOP_BLACKHOLE,
	NEXT_HOP_BLOCKED, // by a rule of the guard (stage/transmit.c)
	NEXT_HOP_LINK_DOWN,
	NEXT_HOP_BUSY,
	NEXT_HOP_LOCAL, // the kernel's: to an address of our own, or by an interface that is no
			// port
};

// from: index of the own address that the packet leaves from, as own_address_find tells; its own
// table of routes is asked first. flow: a hash of the flow, chooses a bond's member, and among
// equal-cost hops; one whose neighbour is missing is passed over while another has its own. learnt:
// what is known of the path's MTU (narrow.h); 0: nothing. *index is set when found, and *epoch
// unless busy.
// wanted->ifindex: 0, or the interface of a neighbour that is missing, also when another hop was
// found.
enum next_hop_verdict next_hops_resolve_path(struct next_hops *next_hops, unsigned from,
	const struct net_address *destination, uint32_t flow, unsigned learnt, uint16_t *index,
	uint32_t *epoch, struct api_neighbour_wanted *wanted);

// A consistent copy of one neighbour's line, taken by next_hop_read.
struct next_hop_view {
	uint64_t header[NEXT_HOP_HEADER_MAX / 8]; // in words, so that it stays in registers
	uint16_t port, mtu;
	uint8_t header_length;
	uint8_t up;
};

// False: the slot is dead, was given away after `epoch`, or is being written.
static inline bool next_hop_read(const struct next_hops *next_hops, uint16_t index, uint32_t epoch,
	struct next_hop_view *out)
{
	const struct next_hop *hop = &next_hops->hops[index];
	uint32_t before = atomic_load_explicit(&hop->sequence, memory_order_acquire);
	bool usable = hop->live && (int32_t)(epoch - hop->created) >= 0;
	out->port = hop->port;
	out->mtu = hop->mtu;
	out->header_length = hop->header_length;
	out->up = hop->up;
	memcpy(out->header, hop->header, NEXT_HOP_HEADER_MAX);
	atomic_thread_fence(memory_order_acquire);
	uint32_t after = atomic_load_explicit(&hop->sequence, memory_order_relaxed);
	return usable && before == after && !(before & 1);
}

// The way (struct allocation's server) of what came by a port.
static inline uint8_t port_way(uint16_t port)
{
	return port - (unsigned)PORT_FRONT < WAYS_MAX ? (uint8_t)(port - PORT_FRONT) : WAY_UDP;
}

// Tells if the route to an address is still what it was at `epoch`.
static inline bool next_hops_fresh(
	const struct next_hops *next_hops, unsigned family, const uint8_t *address, uint32_t epoch)
{
	uint32_t routes = atomic_load_explicit(&next_hops->routes_epoch, memory_order_acquire);
	return (int32_t)(epoch - routes) >= 0 ||
	       !route_changes_since(&next_hops->changes, family, address, epoch);
}
