// SPDX-License-Identifier: BSD-3-Clause
// Packets that wait for a neighbour's MAC: at most 8 for one neighbour and 32 neighbours, 256
// packets in all, for at most one second. Each is a whole IP packet without Ethernet header.
// Packets that wait while main writes the routes may fill half of these places.
// And what clients have sent that waits for a permission or channel, as it was received.
// Owner worker, which fills them (stage/hold.h); create and free: main.
#pragma once

#include "dataplane/table/asked.h"

enum {
	HELD_NEIGHBOURS = 32,
	HELD_PER_NEIGHBOUR = 8,
	HELD_ANY_PLACES = HELD_NEIGHBOURS / 2,
	HELD_SENDS = 64,
	HELD_SENDS_EACH = 8, // of one client
	HELD_SEND_MS = 100,  // after its client has asked for a permission
	HELD_ASKED = 32,     // requests of one burst whose order is known
};

// In place of an interface: the routes could not be read just now, so nobody knows which neighbour.
#define HELD_ANY_NEIGHBOUR UINT32_MAX

// The entries that have to give way, from below.
enum held_rank { HELD_VAIN, HELD_NEW, HELD_GATEWAY };

struct rte_mbuf;

struct held_neighbour {
	struct api_neighbour_wanted wanted; // ifindex 0: free
	enum held_rank rank;
	uint32_t deadline; // tick
	unsigned count;
	struct rte_mbuf *mbufs[HELD_PER_NEIGHBOUR];
};

struct held_send {
	struct rte_mbuf *mbuf;
	uint32_t handle;   // of the allocation
	uint32_t deadline; // tick
	uint16_t port;
};

struct held_packets {
	unsigned used;        // neighbours
	unsigned sends;       // of clients
	bool permitted;       // some permission was installed since they were tried
	uint32_t tried_epoch; // next_hops.neighbours_epoch of the last attempt
	struct held_neighbour neighbours[HELD_NEIGHBOURS];
	struct asked asked;
	unsigned asked_count;
	struct {
		uint32_t slot; // of the allocation
		uint32_t at;   // in the burst
	} asked_now[HELD_ASKED];
	struct held_send send[HELD_SENDS];
};

struct held_packets *held_create(int socket);
// Frees the packets too.
void held_free(struct held_packets *held);
// Frees the packets alone; neighbours are asked for again. No worker runs.
void held_drop(struct held_packets *held);
