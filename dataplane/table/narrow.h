// SPDX-License-Identifier: BSD-3-Clause
// Handles MTUs that are smaller than the link's. Such an MTU comes from a route (`ip route ...
// mtu`), or is a path MTU learnt from ICMP errors (RFC 1191, RFC 8201).
//
// A worker reads a packet's MTU from the table entry (line) of its next hop. A smaller MTU is
// stored in a copy of that entry. The TURN channels and permissions ("mappings") that need this MTU
// point to the copy. This adds no work for a packet, and stores no client's address. A path MTU is
// exact up to 1,500 bytes, and rounded down to a multiple of 100 above that. A copy is made when
// the first packet needs it. Once a next hop has NARROW_EXACT copies, further MTUs are rounded down
// to one of 16 common sizes. So forged ICMP errors cannot fill the table.
//
// A mapping keeps its learnt MTU even while it has no next hop. Its next hop number is then
// NEXT_HOP_NONE minus the MTU's code (a small number that stands for the MTU). No live entry has
// such a number, so the fast path needs no extra check.
//
// Ageing. Time is divided into rounds of NARROW_ROUND_MS, and only the MTUs learnt in the current
// and the previous round are kept. So a path gets full-size packets again 5 to 10 minutes after its
// ICMP error (RFC 1191 section 6.3).
//
// The main lcore, or the worker that needs a copy, writes it under the write lock of the routing
// table (struct next_hops).
#pragma once

#include "dataplane/table/next_hops.h"

enum {
	NARROW_SIZES = 1002, // distinct MTUs: each from 576 to 1,500, then steps of 100 up to 9,200
	NARROW_EXACT = 16,
	NARROW_ROUND_MS = 5 * 60 * 1000,
};

// A learnt path MTU is stored as a code: 1 + 2 * s + r. s is the MTU's index among the NARROW_SIZES
// sizes. r is 0 or 1, and alternates with the round in which the MTU was learnt. Code 0 means that
// no path MTU was learnt.
static_assert(NEXT_HOP_LEARNT_MAX == NARROW_SIZES * 2, "two rounds");

// ---- any worker ----

// Returns the code of the learnt path MTU for the cached next hop number `hop`. `epoch` is the
// routing table's change counter at the time when `hop` was cached. Returns 0 if the next hop has
// no learnt MTU, or if the MTU has expired.
unsigned narrow_learnt(const struct next_hops *next_hops, uint16_t hop, uint32_t epoch);

// Returns the new path MTU code after an ICMP error has reported `mtu`. The code stands for the
// smaller of `mtu` and the MTU of the earlier code `before`. The MTU is at least 576 for IPv4, and
// 1280 for IPv6.
unsigned narrow_learn(
	const struct next_hops *next_hops, unsigned family, unsigned mtu, unsigned before);

// Returns a next hop number that means "no next hop yet", but still carries the path MTU code
// `learnt`.
static inline uint16_t narrow_make_placeholder(unsigned learnt)
{
	return (uint16_t)(NEXT_HOP_NONE - learnt);
}

// ---- the caller holds the lock of next_hops ----

// Looks up the copy of the next hop `hop` whose MTU fits both `route` and the path MTU code
// `learnt`. Sets *line to the copy's index, or to `hop` if no copy is needed. Returns false if the
// copy does not exist yet. narrow_make then creates it, under the write lock. If the table is full,
// narrow_make sets *line to `hop`.
bool narrow_find(const struct next_hops *next_hops, const struct fib_group *route, uint32_t hop,
	unsigned learnt, uint32_t *line);
void narrow_make(struct next_hops *next_hops, const struct fib_group *route, uint32_t hop,
	unsigned learnt, uint32_t *line);

// A neighbour's table entry has a copy for each smaller MTU. narrow_follow updates these copies
// after the entry has changed. narrow_end frees them before the entry is removed.
void narrow_follow(struct next_hops *next_hops, uint32_t hop);
void narrow_end(struct next_hops *next_hops, uint32_t hop);

// ---- main ----

// Ages the learnt path MTUs: begins a new round every NARROW_ROUND_MS, and forgets the MTUs of the
// round before the last. now_ms may come from any clock, but always from the same one.
void narrow_tick(struct next_hops *next_hops, uint64_t now_ms);
