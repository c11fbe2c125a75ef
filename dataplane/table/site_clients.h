// SPDX-License-Identifier: BSD-3-Clause
// Which other machine of the site serves a client whose packets arrive here. All workers share the
// table, and the main lcore wipes its old entries.
//
// An entry is one word, which changes atomically. It holds a part of the client's tag, a keyed hash
// of the 5-tuple, and no address. A bucket is one cache line. Forged sources cannot push out a
// client that a machine has claimed. A worker writes a client's entry about once in five seconds.
#pragma once

#include "lib/net/address.h"

#include <stdint.h>

struct client_key;
struct site_clients;

constexpr unsigned SITE_MACHINES = 32;

// The other machines, as workers see them. A machine keeps its slot while the list changes, because
// entries name it by its slot. A set of machines has a bit for each slot.
struct site_machines {
	struct site_clients *clients; // nullptr: there has never been another machine
	uint32_t of_family[2];        // IPv4, IPv6
	uint32_t overflow;            // those that get new clients, because this machine is full
	uint32_t source[2];           // as in struct api_site
	struct net_address list[SITE_MACHINES];
};

// What to do with a client's packet.
struct site_route {
	enum : uint8_t {
		SITE_ROUTE_OWNER,   // forward it to `machine`
		SITE_ROUTE_CONFIRM, // the same, and ask for a new claim
		SITE_ROUTE_SEARCH,  // ask all machines
		SITE_ROUTE_NOBODY,  // drop it, because a recent search has had no answer
	} action;
	uint8_t machine;
};

// Makes room for `clients`. hz: of the TSC. Returns nullptr if memory is short.
[[nodiscard]] struct site_clients *site_clients_create(uint64_t clients, uint64_t hz);
void site_clients_free(struct site_clients *table);

// Any worker may call the following functions. tick: the time (ticks.h).

// Returns the client's tag. It may leave the machine: it reveals neither the key nor other tags.
uint64_t site_clients_tag(const struct site_clients *table, const struct client_key *client);
struct site_route site_clients_route(const struct site_clients *table, uint64_t tag, uint32_t tick);
// Notes that all machines are being asked.
void site_clients_search(struct site_clients *table, uint64_t tag, uint32_t tick);
// Notes a machine's claim. Ignores a tag without an entry.
void site_clients_claim(struct site_clients *table, uint64_t tag, unsigned machine, uint32_t tick);
// Notes that a machine gets the client's Allocate requests, so that one machine sees them all.
void site_clients_assign(struct site_clients *table, uint64_t tag, unsigned machine, uint32_t tick);
// Returns the machine that has claimed the client or was assigned to it, or -1.
int site_clients_machine(const struct site_clients *table, uint64_t tag, uint32_t tick);

// Wipes the expired entries of a part of the table. If it is called at least once a second, no
// entry stays for more than 15 s after its last change. Main lcore.
void site_clients_sweep(struct site_clients *table, uint32_t tick);
