// SPDX-License-Identifier: BSD-3-Clause
// The relayed ports of one relay address. Every port of the range is free, allocated or reserved
// (RFC 8656 7.2: the upper port of an EVEN-PORT pair, held for a token), and
// allocated + reserved + free = range at any time. Ports are drawn uniformly by a CSPRNG
// from what is free (RFC 6056: predictable relayed ports let strangers send in), in
// constant time however full the pool is.
//
// Ports are kept as pairs (even, even + 1). A permutation of the pairs is grouped into four
// classes by which half is free; a change moves a pair over at most three class borders, one swap
// each. A range that starts odd or ends even has a pair whose other half is never free.
//
// Homes. Where the network card brings what peers send to a relayed port to one worker, the port is
// best drawn for an allocation of that worker. The dataplane tells which pair has which worker as
// its home (both halves always the same one); the permutation is then grouped by home first, by
// class within each, and a draw is uniform over the free ports of the home asked for. When that has
// none left, it is uniform over all other free ports.
//
// Each home has a second group for the ports to avoid, which the kernel may give to other programs.
// A draw takes from it only if the home's first group is empty.
//
// Rest. Peers go on sending to a port after its call has ended (RFC 6888 REQ-8). So such a port is
// free, but is not drawn for two minutes. It waits in a queue, and its pair's class counts it as
// taken. If a home has few ports left, 30 s are enough: a WebRTC peer stops by then (RFC 7675).
#pragma once

#include "lib/net/address.h"
#include "lib/net/port_set.h"

#include <stdint.h>

enum relay_port_state {
	RELAY_PORT_OUTSIDE = 0, // not in the range
	RELAY_PORT_FREE,
	RELAY_PORT_ALLOCATED,
	RELAY_PORT_RESERVED,
	RELAY_PORT_STATES,
};

enum {
	RELAY_PAIR_CLASSES = 4,
	RELAY_POOL_HOMES_MAX = 65, // workers, and one for pairs without
	RELAY_POOL_PAIRS = 32768,  // of all ports there are
	RELAY_POOL_GROUPS_MAX = 2 * RELAY_POOL_HOMES_MAX,
	RELAY_HOME_NOBODY = 0xFF,
	RELAY_REST_STEP_MS = 30000,
	RELAY_REST_STEPS = 4,
};

struct relay_pool {
	struct net_address address;
	uint16_t first, last; // inclusive, host order
	uint32_t pairs;
	uint16_t *order; // pair numbers, grouped by home and class
	uint16_t *place; // where a pair stands in order
	uint8_t *state;  // enum relay_port_state per port of all pairs
	uint8_t *home;   // each pair's group: a worker, or homes - 1 for none; + homes if avoided
	uint32_t homes;  // 1: every port is as good for every worker
	uint32_t start[RELAY_POOL_GROUPS_MAX * RELAY_PAIR_CLASSES + 1];
	uint32_t count[RELAY_PORT_STATES];
	uint64_t avoided_version;
	struct {
		uint8_t *state;  // enum rest per port of all pairs
		uint16_t *queue; // a ring of indexes into `state`, with a place for each
		uint64_t added, removed;
		uint64_t added_before[RELAY_REST_STEPS +
				      1]; // `added` at the last steps, latest first
	} rest;
};

// first <= last, host order. 0 or -ENOMEM.
int relay_pool_init(
	struct relay_pool *pool, const struct net_address *address, uint16_t first, uint16_t last);
void relay_pool_free(struct relay_pool *pool);

// The home of every pair of ports, indexed by port / 2: a number below `workers`, or
// RELAY_HOME_NOBODY. Of ports of a range only; what is allocated or reserved stays so. workers 0
// (homes is not looked at), or more than 64: every port is as good for every worker.
void relay_pool_steer(
	struct relay_pool *pool, unsigned workers, const uint8_t homes[static RELAY_POOL_PAIRS]);

// Sets the ports to avoid. Does nothing if `version` is that of the last call.
void relay_pool_avoid(struct relay_pool *pool, const struct port_set *ports, uint64_t version);
// Returns how many ports are free and not in `busy`.
uint32_t relay_pool_available(const struct relay_pool *pool, const struct port_set *busy);

// Tells if a free port steers to the worker: any port, an even one, or a whole pair.
bool relay_pool_has_home(struct relay_pool *pool, bool even, bool pair, unsigned worker);
// A random free port becomes allocated, one of this worker's while it has any. 0; 1 when it had
// none and another one was taken; -ENOSPC.
int relay_pool_take(struct relay_pool *pool, bool even, unsigned worker, uint16_t *port);
// A random pair with both halves free: the even port becomes allocated, the next one reserved.
// 0, 1 or -ENOSPC as above.
int relay_pool_take_pair(struct relay_pool *pool, unsigned worker, uint16_t *even_port);
// Frees an allocated port, and lets it rest.
void relay_pool_give_back(struct relay_pool *pool, uint16_t port);
// Lets a free port rest if it does so in the pool of an earlier range.
void relay_pool_inherit_rest(struct relay_pool *pool, const struct relay_pool *earlier);
// Ends the rests that are over. Call it each RELAY_REST_STEP_MS, or later.
void relay_pool_step(struct relay_pool *pool);
// Ends the rest of the older half of the resting ports, for a draw that has failed. Returns false
// if no port rests.
bool relay_pool_wake(struct relay_pool *pool);
// Whether a port of the range is as good for this worker as any.
bool relay_pool_is_home(const struct relay_pool *pool, uint16_t port, unsigned worker);
// Moves one port from state `from` to state `to`; false when it is not in `from` (or not in the
// range).
bool relay_pool_change(struct relay_pool *pool, uint16_t port, enum relay_port_state from,
	enum relay_port_state to);
enum relay_port_state relay_pool_state(const struct relay_pool *pool, uint16_t port);
