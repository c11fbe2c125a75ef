// SPDX-License-Identifier: BSD-3-Clause
// The flow cache: one entry for each direction of a TURN flow that has carried a packet. The entry
// holds what the stages have worked out from the mappings. So ChannelData, indications and calls
// between two clients all take one look-up and one rewrite (stage/flow_relay.c).
//
// An entry is a copy, and these keep it right:
//
//   what changes                            how the entry ends
//   its allocation, permission or channel   flow_cache_forget, before the change (entries.c)
//   a path's MTU                            the same (stage/path_mtu.c)
//   time                                    `deadline`
//   block rules, other settings             `generation`
//   routes, neighbours, links               `hop` and `hop_epoch`, as everywhere (next_hops.h)
//   the receiver of a pair                  `stamp`; flow_cache_sweep then wipes the entry
//
// Bandwidth limits are in no entry. A *pair* is a flow from one client of the relay to another. Its
// entry belongs to the sender's allocation. The receiver's may belong to another worker.
//
// The memory is the system's, and a page is taken when it is first written. Owner worker.
#pragma once

#include "dataplane/table/flow_table.h"
#include "dataplane/table/keyed_hash.h"
#include "dataplane/table/limits.h"
#include "dataplane/table/meters.h"

// What stands before the application's bytes in a UDP payload.
enum flow_framing { FLOW_BARE, FLOW_CHANNEL, FLOW_INDICATION };

// A received packet's flow. Numbers are in network order.
struct flow_key {
	uint64_t source[2]; // of IPv4: the source and the destination, then zeros
	// The UDP ports; above them the channel, or the peer's port of a Send indication; above
	// that FLOW_KEY_*.
	uint64_t rest;
	// The sum of a Send indication's peer. Only the hash takes it: see flow_names_peer.
	uint64_t peer;
};

enum {
	FLOW_KEY_MIDDLE_SHIFT = 32,
	FLOW_KEY_LISTEN_SHIFT = 48, // of IPv6: the destination's index
	FLOW_KEY_IPV6_SHIFT = 52,
	FLOW_KEY_FRAMING_SHIFT = 53,
	FLOW_KEY_PEER_IPV6_SHIFT = 55,
	// How the packet came. Each origin has its own checks of the source, and so its own
	// entries.
	FLOW_KEY_WAY_SHIFT = 56,
	FLOW_KEY_FROM_HOST_SHIFT = 59,
	FLOW_KEY_HANDED_SHIFT = 60,
	FLOW_KEY_USED_SHIFT = 63, // always set, so that no key matches a free entry
};

enum {
	FLOW_SLOT_MASK = 0xFFFFFF,
	// Above the slot, in flow_entry.owner:
	FLOW_LISTEN_SHIFT = 24, // 4 bits: the index of the outgoing source address
	FLOW_IPV6 = 1 << 28,    // it leaves by IPv6
	FLOW_PAIR_SHIFT = 29,
	FLOW_FRAMING_SHIFT = 30, // of the outgoing datagram
};

struct flow_entry {
	uint64_t source[2], rest; // as in its key
	uint32_t deadline;
	uint32_t hop_epoch;
	union {
		struct {
			uint64_t addresses; // as in the header
			uint32_t sum;       // of those
		} __attribute__((packed)) ipv4;
		uint64_t ipv6[2]; // the destination
	} out;
	uint32_t ports; // as in the outgoing UDP header
	uint32_t owner; // the allocation's slot, and FLOW_*
	uint16_t hop;
	// What the UDP checksum gains by the other addresses and ports, and by the length of a
	// channel's header.
	uint16_t delta;
	// Of FLOW_CHANNEL: the channel in network order. Of FLOW_INDICATION: the peer's port.
	uint16_t middle;
	uint16_t generation;
} __attribute__((aligned(64)));
static_assert(sizeof(struct flow_entry) == 64, "one cache line");

// What a pair needs in addition.
struct flow_pair {
	uint64_t named[2];     // the receiver's relayed address, as a Send indication names it
	struct meters *meters; // of the receiver's worker
	uint32_t receiver;     // its slot; above it, the index of the sender's relayed address
	uint32_t stamp;        // of the receiver's allocation (meters.h)
} __attribute__((aligned(32)));

// What packets do not need of an entry.
struct flow_link {
	uint64_t hash;
	uint32_t next;    // in the allocation's chain, or among the free entries; 0: none
	uint32_t session; // its channel, or MAPPINGS_NONE
};

// An allocation's entries.
struct flow_chain {
	uint32_t first, count;
};

// The table's indices have this bit for a pair, so that both lines are fetched at once.
enum { FLOW_NONE = 0, FLOW_INDEX_PAIR_SHIFT = 31, FLOW_INDEX_MASK = 0x7FFFFFFF };

struct flow_cache {
	struct flow_table table;
	struct flow_entry *flows; // by index, as the next two; FLOW_NONE stays zero
	struct flow_pair *pairs;
	struct flow_link *links;
	struct keyed_hash_key key;
	uint32_t size;       // of the arrays
	uint32_t end;        // no entry at or behind it has been used yet
	uint32_t first_free; // before `end`
	uint32_t pair_count;
	uint16_t generation; // of the worker's settings
	uint32_t swept;      // the index that the sweep has reached
	uint64_t swept_at;   // TSC
};

// A received packet: its key, and what the rewrite needs of it (stage/flow_packet.h).
struct flow_packet {
	struct flow_key key;
	uint8_t *data; // the application's bytes
	// Its UDP checksum, plus the sum of what leaves it and is not in flow_entry.delta.
	uint64_t sum;
	uint64_t first;  // version, TOS and DF, where an IPv4 header has them in its first 8 bytes
	uint16_t length; // of the data
	uint8_t ttl;
	uint8_t at;                   // in the burst
	enum api_direction direction; // for the allocation that takes it first
	uint8_t marks;
} __attribute__((aligned(64)));

// The packets of a burst. The caller sets count and packet.
struct flow_search {
	struct flow_packet packet[BURST_MAX];
	uint64_t hash[BURST_MAX];
	// The likely entry, whose key the caller compares. Without one, the entry FLOW_NONE.
	const void *line[BURST_MAX];
	uint64_t pairs; // a bit for each of them that is a pair's
	size_t count;
};

// Makes room for `capacity` entries. Returns 0 or -ENOMEM.
[[nodiscard]] int flow_cache_open(struct flow_cache *cache, uint32_t capacity);
// Wipes and frees it. A zeroed cache is fine.
void flow_cache_close(struct flow_cache *cache);

// Takes the pages that the first 32,000 entries need. The kernel may have to compact memory for a
// hugepage, so the worker calls this before its first packet. The pages are then on its NUMA node.
void flow_cache_prefault(struct flow_cache *cache);

// Hashes a burst's keys, and brings their likely entries from memory. The steps are those of
// lookup.h.
void flow_cache_fetch(const struct flow_cache *cache, struct flow_search *search);

// Stores an entry, whose key is not in the cache. pair: NULL, unless it is one. Returns false if
// there is no room.
bool flow_cache_add(struct flow_cache *cache, struct flow_chain *chain,
	const struct flow_entry *flow, const struct flow_pair *pair, const struct flow_link *link);
// Wipes one entry of a chain.
void flow_cache_remove(struct flow_cache *cache, struct flow_chain *chain, uint32_t index);
// Wipes all entries of a chain.
void flow_cache_forget(struct flow_cache *cache, struct flow_chain *chain);
// Returns the next pair whose receiver has changed, or FLOW_NONE. Repeated calls see each pair once
// a second, if *budget allows. It is lowered by the entries that were looked at.
uint32_t flow_cache_sweep(struct flow_cache *cache, uint64_t now, uint64_t hz, unsigned *budget);

static inline uint32_t flow_slot(const struct flow_entry *flow)
{
	return flow->owner & FLOW_SLOT_MASK;
}

static inline unsigned flow_is_pair(const struct flow_entry *flow)
{
	return flow->owner >> FLOW_PAIR_SHIFT & 1;
}

static inline bool flow_has_key(const struct flow_entry *flow, const struct flow_key *key)
{
	return ((flow->source[0] ^ key->source[0]) | (flow->source[1] ^ key->source[1]) |
		       (flow->rest ^ key->rest)) == 0;
}

static inline enum flow_framing flow_key_framing(const struct flow_key *key)
{
	return key->rest >> FLOW_KEY_FRAMING_SHIFT & 3;
}

static inline struct flow_pair *flow_pair_of(
	const struct flow_cache *cache, const struct flow_entry *flow)
{
	return &cache->pairs[flow - cache->flows];
}

// Tells if an entry of Send indications is for this peer. The key has no room for its address.
static inline bool flow_names_peer(const struct flow_cache *cache, const struct flow_entry *flow,
	const uint64_t peer[static 2])
{
	const uint64_t ipv4[2] = {flow->out.ipv4.addresses >> 32};
	const uint64_t *named = flow->owner & FLOW_IPV6 ? flow->out.ipv6 : ipv4;
	if (flow_is_pair(flow))
		named = flow_pair_of(cache, flow)->named;
	return ((named[0] ^ peer[0]) | (named[1] ^ peer[1])) == 0;
}

// Tells if the receiver's mappings are still those that the entry was made of.
static inline bool flow_pair_is_current(const struct flow_pair *pair)
{
	return atomic_load_explicit(
		       &pair->meters->allocations[pair->receiver & FLOW_SLOT_MASK].stamp,
		       memory_order_relaxed) == pair->stamp;
}
