// SPDX-License-Identifier: BSD-3-Clause
// Supports MTUs that are smaller than the link's. Such an MTU is set on a route, or is a path MTU
// learnt from an ICMP error (RFC 1191, RFC 8201).
//
// A worker takes a packet's MTU from the entry of its next hop in the routing table. For each
// smaller MTU, this module makes a copy of that entry with the MTU lowered. A TURN channel or
// permission that needs the smaller MTU points to the copy, so forwarding costs nothing extra. The
// copy holds no client's address.
//
// A next hop on a bond has the port of the first member. Flows of the other members use copies too,
// which have their own port.
//
// Learnt MTUs expire after 5 to 10 minutes (RFC 1191 section 6.3). For that, time is divided into
// "rounds" of 5 minutes. An MTU that is learnt in round n expires when round n + 2 begins.
//
// An "MTU code" is a small number that holds a learnt path MTU and its round. Code 0 means that no
// MTU was learnt.
#pragma once

#include "dataplane/table/next_hops.h"

enum {
	// How many path MTU values can be stored: every value from 576 to 1,500, and then multiples
	// of 100 up to 9,200. Other values are rounded down.
	NARROW_SIZES = 1002,
	// Once a next hop has this many copies for learnt MTUs, each further MTU is rounded down to
	// one of 16 common sizes. So forged ICMP errors cannot fill the table with copies.
	NARROW_EXACT = 16,
	NARROW_ROUND_MS = 5 * 60 * 1000,
};

// Each of the NARROW_SIZES possible path MTUs has two MTU codes, one for even rounds and one for
// odd rounds. For the i-th smallest MTU, counted from 0, the code is 1 + 2 * i + round % 2.
static_assert(NEXT_HOP_LEARNT_MAX == NARROW_SIZES * 2, "two rounds");

// ---- any worker ----

// Returns the learnt path MTU of a TURN channel or permission, as an MTU code. Returns 0 if no MTU
// was learnt, or if it has expired.
// - `hop`: the next hop index that the channel or permission has cached.
// - `epoch`: the routing table's version at the time of caching, to detect a stale index.
unsigned narrow_learnt(const struct next_hops *next_hops, uint16_t hop, uint32_t epoch);

// Returns the MTU code to use after an ICMP error has reported `mtu`. `before` is the code used so
// far, and the smaller of the two MTUs wins. A reported MTU is raised to at least 576 for IPv4, or
// 1280 for IPv6.
unsigned narrow_learn(
	const struct next_hops *next_hops, unsigned family, unsigned mtu, unsigned before);

// Returns a dummy next hop index that holds only the MTU code `learnt`. While a TURN channel or
// permission has no next hop, it stores this dummy to remember its path MTU. The dummy is out of
// range, so the fast path rejects it without an extra check.
static inline uint16_t narrow_make_placeholder(unsigned learnt)
{
	return (uint16_t)(NEXT_HOP_NONE - learnt);
}

// ---- the caller holds the lock of next_hops ----

// A next hop, and the port by which a flow reaches it.
struct narrow_path {
	uint32_t hop;
	uint16_t member; // API_NO_PORT: the next hop's own port
};

// Finds the entry that has the path's port and the right MTU, and writes its index to *line.
// The right MTU is the smaller of the route's MTU and the path MTU in the MTU code `learnt`. If the
// route's MTU is locked, `learnt` is ignored.
//
// If that MTU is below the link's, or the path has a member, the result is a copy of the next hop.
// Returns false if that copy does not exist yet; call narrow_make then.
bool narrow_find(const struct next_hops *next_hops, const struct fib_group *route,
	struct narrow_path path, unsigned learnt, uint32_t *line);
// Finds or creates the copy with the path's port, and with the MTU that `route` and the MTU code
// `learnt` allow. Writes the copy's index to *line. Writes path.hop instead if no copy is needed,
// or if the table is full. The caller must hold next_hops->lock for writing.
void narrow_make(struct next_hops *next_hops, const struct fib_group *route,
	struct narrow_path path, unsigned learnt, uint32_t *line);

// Updates the copies of the next hop `hop`. Call it after that next hop has changed.
void narrow_follow(struct next_hops *next_hops, uint32_t hop);
// Frees the copies of the next hop `hop`. Call it before that next hop is removed.
void narrow_end(struct next_hops *next_hops, uint32_t hop);

// ---- main ----

// Expires the learnt path MTUs that are 5 to 10 minutes old. Call it regularly; it acts once every
// NARROW_ROUND_MS. `now_ms` may come from any clock, but always from the same one.
void narrow_tick(struct next_hops *next_hops, uint64_t now_ms);
