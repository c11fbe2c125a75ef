// SPDX-License-Identifier: BSD-3-Clause
// A hash key and a redirection table for receive side scaling under which a client's packets spread
// over all workers and all that is sent to a relayed port comes to one worker, known beforehand,
// whoever the peer is.
//
// Toeplitz: bit b of the hash is the sum (modulo 2) over the input bits i of i AND key bit i+31-b;
// i counts from the first bit on the wire, key bits likewise, b from the least significant. A card
// takes the low r bits of the hash as the index into a table of 2^r. Input, of IPv4 and IPv6:
//     source address 0-31     destination 32-63      source port 64-79    destination port 80-95
//                    0-127               128-255                 256-271               272-287
// The index has k low bits (spread) and c = r-k more. The key repeats with the period k, except at
// a few breaks. Where it repeats, index bits t and t+k see the same input, so their sum sees none.
// Call that sum class bit t. A break at key bit j adds input bit j-31+t to it.
//
// With D the first bit of the destination port (80 or 272), the breaks are at D+31 and D+46-c. So
//     the spread      depends on the whole source. Any k neighbouring bits of it reach all values,
//                     so clients also spread if they use only even ports, as Linux does for TCP;
//     the class       depends on the destination port alone:
//                     class bit t = port bit 15-t + port bit c-t (bit 0 the least), so never on
//                     bit 0: both ports of a pair (even, even + 1) are of one class, and 2^c
//                     pairs side by side are of all classes.
// The class does not depend on k: ports with tables of different sizes agree on it.
//
// The table: rows (classes) in which a listen port lies are filled with worker = spread % workers,
// so clients spread; every other row belongs to one worker. Relayed ports in a listen port's row
// have no home (1 of 2^c).
//
// So one worker has a row less: of 16 workers with 32 rows, one has half of the others' ports.
// A plan in blocks can avoid that. Its class is the destination port's bits 14 ... 15-c, so the
// default range and the default listen port share no row. Its key has one break, at D+32.
//
// One key serves one family: the breaks for IPv4 meet bits 80-94 of the IPv6 input, and make the
// class depend on the source address there. No other key does better. Let the
// index bits' linear combinations that do not see addresses be F4 and F6. As polynomials over the
// key's bits, F6 times the key vanishes over all of IPv6's addresses, which contain IPv4's whole
// input; F4 times the key vanishes over IPv4's addresses (more positions than either has
// coefficients) but not at its ports. A sequence that obeys a linear recurrence (F6) so far and
// sums to zero under F4 for as many places as the recurrence has terms sums to zero under F4
// everywhere, ports included. Hence either family's port is not seen at all.
#pragma once

#include "lib/net/address.h"

#include <stdint.h>

enum {
	RSS_KEY_MIN = 40, // what IPv6's ports need
	RSS_KEY_MAX = 64,
	RSS_CLASS_BITS_MAX = 8,
	RSS_TABLE_MAX = 4096,
	RSS_NOBODY = 0xFF, // as STEERING_NOBODY
};

struct rss_plan {
	enum net_family family;
	unsigned workers;
	unsigned spread_bits, class_bits; // k, c
	bool in_blocks;
	uint8_t home[1u << RSS_CLASS_BITS_MAX]; // worker of a class, RSS_NOBODY: spread
	_Alignas(4) uint8_t key[RSS_KEY_MAX];   // DPDK reads it in words
};

// The class bits for a table of `table` entries (a power of two), `workers` (2 or more) and the
// ports that clients talk to; 0: not possible. At least log2(workers) bits are left to spread, one
// more where there is room. More are left if that loads the workers evenly.
unsigned rss_class_bits(
	unsigned table, unsigned workers, const uint16_t *listen, unsigned listen_count);

// The plan for a table of 2^r entries with class bits as of the smallest table in use. family: of
// the packets that are steered.
void rss_plan_make(struct rss_plan *plan, enum net_family family, unsigned table,
	unsigned class_bits, unsigned workers, const uint16_t *listen, unsigned listen_count);

// Adapts a plan to a table of `table` entries (a power of two, or 0), and keeps its homes. Returns
// false, and changes nothing, if a row of that table would have fewer entries than there are
// workers.
bool rss_plan_resize(struct rss_plan *plan, unsigned table);

// For a relay with both families. The other family's clients fall into all rows, so a worker with
// one row more gets more of them. If that is over 1.1 of the mean share, the surplus rows lose
// their home and spread. The poorest worker keeps all its ports. Call it before rss_plan_fit.
void rss_plan_level(struct rss_plan *plan);

// Changes to a plan in blocks if that gives the poorest worker over 1.5 times as many of the
// relayed ports. A worker's ports are then side by side, and may all be ephemeral ports of the
// kernel. So the plan stays unless the family has so many addresses that ports seem scarce.
void rss_plan_fit(struct rss_plan *plan, unsigned addresses, uint16_t relay_first,
	uint16_t relay_last, const uint16_t *listen, unsigned listen_count);

unsigned rss_class(unsigned class_bits, uint16_t port);

// The worker to which all that is sent to this port comes; RSS_NOBODY: spread.
uint8_t rss_plan_home(const struct rss_plan *plan, uint16_t port);

// The worker that a table entry leads to.
unsigned rss_plan_entry(const struct rss_plan *plan, unsigned index);
