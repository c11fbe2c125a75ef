// SPDX-License-Identifier: BSD-3-Clause
// Supports MTUs that are smaller than the link's. Such an MTU is set on a route, or is a path MTU
// learnt from an ICMP error (RFC 1191, RFC 8201).
//
// A worker takes a packet's MTU from the entry of its next hop in the routing table. For each
// smaller MTU, this module makes a copy of that entry with the MTU lowered. A TURN channel or
// permission that needs the smaller MTU points to the copy. So forwarding costs nothing extra, and
// no client's address is stored.
//
// A copy is made when the first packet needs it, under the routing table's write lock. Once a next
// hop has NARROW_EXACT copies, further path MTUs are rounded down to one of 16 common sizes. So
// forged ICMP errors cannot fill the table.
//
// Learnt MTUs expire. Time is divided into "rounds" of 5 minutes, and an MTU is forgotten at the
// end of the round after its own. So it lasts 5 to 10 minutes (RFC 1191 section 6.3).
//
// An "MTU code" is a small number that holds a learnt path MTU and its round. Code 0 means that no
// MTU was learnt.
#pragma once

#include "dataplane/table/next_hops.h"

enum {
	// How many path MTU values can be stored: every value from 576 to 1,500, and then multiples
	// of 100 up to 9,200. Other values are rounded down.
	NARROW_SIZES = 1002,
	NARROW_EXACT = 16,
	NARROW_ROUND_MS = 5 * 60 * 1000,
};

// There are two MTU codes for each MTU value, one for even rounds and one for odd rounds:
//     code = 1 + 2 * (index of the MTU value) + round % 2.
static_assert(NEXT_HOP_LEARNT_MAX == NARROW_SIZES * 2, "two rounds");

// ---- any worker ----

// Returns the MTU code of the next hop `hop`, or 0 if it has no learnt MTU or the MTU has expired.
// `hop` is the result of an earlier route lookup, and `epoch` is the routing table's version at
// that lookup.
unsigned narrow_learnt(const struct next_hops *next_hops, uint16_t hop, uint32_t epoch);

// Returns the MTU code to use after an ICMP error has reported `mtu`. `before` is the code used so
// far, and the smaller of the two MTUs wins. A reported MTU is raised to at least 576 for IPv4, or
// 1280 for IPv6.
unsigned narrow_learn(
	const struct next_hops *next_hops, unsigned family, unsigned mtu, unsigned before);

// Packs the MTU code `learnt` into an invalid next hop index. A channel or permission stores that
// index while it has no next hop, so that it does not lose its path MTU. The fast path needs no
// extra check for it, because no live entry has such an index.
static inline uint16_t narrow_make_placeholder(unsigned learnt)
{
	return (uint16_t)(NEXT_HOP_NONE - learnt);
}

// ---- the caller holds the lock of next_hops ----

// Finds the entry to use for the next hop `hop`, given the MTU of `route` and the MTU code
// `learnt`. Sets *line to the index of the copy with the right MTU, or to `hop` if the link's MTU
// is small enough. Returns false if the copy does not exist yet; call narrow_make then.
bool narrow_find(const struct next_hops *next_hops, const struct fib_group *route, uint32_t hop,
	unsigned learnt, uint32_t *line);
// Works like narrow_find, but creates a missing copy. The caller must hold the write lock. If the
// table is full, sets *line to `hop`.
void narrow_make(struct next_hops *next_hops, const struct fib_group *route, uint32_t hop,
	unsigned learnt, uint32_t *line);

// Updates the lower-MTU copies of the next hop `hop`. Call it after that next hop has changed.
void narrow_follow(struct next_hops *next_hops, uint32_t hop);
// Frees the lower-MTU copies of the next hop `hop`. Call it before that next hop is removed.
void narrow_end(struct next_hops *next_hops, uint32_t hop);

// ---- main ----

// Expires the learnt path MTUs that are 5 to 10 minutes old. Call it regularly; it acts once every
// NARROW_ROUND_MS. `now_ms` may come from any clock, but always from the same one.
void narrow_tick(struct next_hops *next_hops, uint64_t now_ms);
