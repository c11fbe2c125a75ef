// SPDX-License-Identifier: BSD-3-Clause
// Workers with N mappings in memory and no machinery: the tables, routes and addresses that the
// packet stages read, filled as the control plane would fill them, and frames of those mappings.
// One lcore, but for what a worker owns, which its own lcore may use.
//
// Mapping i is one channel: client 198.18.0.0/16 -> relay 192.0.2.1... -> peer 198.19.0.0/16,
// behind a gateway on port 0; those of the second worker are in 198.20.0.0/15, behind one on port
// 1. Everything about it is computed from i, so that making a frame
// touches no table.
#pragma once

#include "dataplane/stage/worker.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/own_addresses.h"

#include <stdint.h>

struct rte_mbuf;
struct rte_mempool;

enum {
	WORLD_LISTEN = 16,
	WORLD_RELAY_FIRST = 49152,
	WORLD_RELAY_COUNT = 16384,
	WORLD_WORKERS_MAX = 32,
	WORLD_PORTS = 2, // the lab has one for each worker
};

// The last two are client to peer with another header, native_world.h; world.native must be set.
enum world_way {
	WORLD_CLIENT_TO_PEER,
	WORLD_PEER_TO_CLIENT,
	WORLD_SEND,
	WORLD_SEND_FINGERPRINT,
	WORLD_HANDLE,
	WORLD_ADDRESS,
};
// What a mapping is.
enum world_kind {
	WORLD_CHANNELS,
	WORLD_PERMISSIONS, // without a channel
	WORLD_HAIRPINS, // a channel to another allocation; needs one worker and a power of two from
			// 1,024
	WORLD_EMPTY,    // the caller installs them, each in an allocation of its own
};

// The addresses of a mapping.
struct world_mapping {
	struct net_address client, server, relay, peer;
	uint16_t client_port, relayed_port, peer_port;
	uint16_t channel; // 0: only a permission
	uint32_t number;  // for native data
};

struct carrier;
struct native_world;

struct mapping_world {
	struct node_addresses addresses;
	struct next_hops *next_hops;
	struct relay_ports *relay_ports;
	struct client_index *client_index; // NULL: one worker
	struct worker *workers[WORLD_WORKERS_MAX];
	unsigned worker_count;
	enum world_kind kind;
	uint32_t mappings;   // per worker
	unsigned channels;   // per allocation
	uint64_t now;        // TSC of the last install
	uint32_t (*flow)[2]; // worker 0: mapping and way -> index in the flow cache
	const struct native_world *native;
	struct carrier *carrier; // NULL: the lab
};

// Memory of EAL's heap. Ends the program with a message when something does not fit.
void world_open(
	struct mapping_world *world, unsigned workers, uint32_t mappings, struct rte_mempool *pool);
void world_open_kind(struct mapping_world *world, enum world_kind kind, unsigned workers,
	uint32_t mappings, struct rte_mempool *pool);
// Opens a carrier's server, whose addresses replace those above. It has no hairpins
// and no native data. *carrier must outlive the world.
void world_open_carrier(struct mapping_world *world, enum world_kind kind, struct carrier *carrier,
	unsigned workers, uint32_t mappings, struct rte_mempool *pool);
void world_close(struct mapping_world *world);

// Installs a mapping in the allocation with that number. is_first: installs the allocation, too.
void world_install(struct mapping_world *world, struct worker *worker,
	const struct world_mapping *p, uint32_t number, bool is_first);

// Where client and peer of mapping i are.
void world_ends(const struct mapping_world *world, unsigned worker, uint32_t i,
	struct net_endpoint *client, struct net_endpoint *peer);

// Makes *mbuf the frame of mapping i of that worker with `size` application bytes (zeros).
void world_frame(const struct mapping_world *world, unsigned worker, uint32_t i, enum world_way way,
	unsigned size, struct rte_mbuf *mbuf);
// Does the same for any mapping.
void world_frame_of(const struct mapping_world *world, const struct world_mapping *parts,
	enum world_way way, unsigned size, struct rte_mbuf *mbuf);
