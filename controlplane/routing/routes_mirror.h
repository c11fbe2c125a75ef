// SPDX-License-Identifier: BSD-3-Clause
// Mirrors the kernel's links, addresses, routes and neighbours, and emits the changes that the
// dataplane needs. No I/O and no clock. Event loop's thread.
//
// The mirror stores the state of all interfaces, so that ports can be added and removed. It emits
// only the state of the ports' interfaces and of their 802.1Q interfaces. A neighbour may be a
// client on the same segment, so its entry is wiped when the kernel deletes its own.
#pragma once

#include "controlplane/routing/routes_codec.h"

#include <stddef.h>

// Parts of the kernel's state that are read (dumped) on their own.
enum routes_dump {
	ROUTES_DUMP_LINKS,
	ROUTES_DUMP_ADDRESSES,
	ROUTES_DUMP_RULES, // before the routes, because rules select the tables
	ROUTES_DUMP_NEXTHOPS,
	ROUTES_DUMP_ROUTES_V4,
	ROUTES_DUMP_ROUTES_V6,
	ROUTES_DUMP_NEIGHBOURS,
	ROUTES_DUMPS,
};

// Sends a message to the dataplane. Returns false if the queue is full; the mirror retries later.
typedef bool (*routes_emit)(void *context, enum api_type type, const void *payload, uint32_t size);

struct routes_mirror;

struct routes_mirror *routes_mirror_create(void);
void routes_mirror_free(struct routes_mirror *mirror);

// Sets the kernel's names of the ports' interfaces. Copies the names.
void routes_mirror_ports(
	struct routes_mirror *mirror, const char (*names)[ROUTES_NAME_SIZE], size_t count);

// Applies a kernel event. dumped: the event is part of a dump. Returns the dumps to repeat, as bits
// (1 << enum routes_dump), because the kernel does not report all side effects of a change.
unsigned routes_mirror_apply(
	struct routes_mirror *mirror, const struct routes_event *event, bool dumped);
// Starts or restarts a dump. Entries that the dump does not list are deleted at its end.
void routes_mirror_dump_begin(struct routes_mirror *mirror, enum routes_dump dump);
// Ends a dump. Returns the dumps to repeat, as routes_mirror_apply does.
unsigned routes_mirror_dump_end(struct routes_mirror *mirror, enum routes_dump dump);

// Sets the listen addresses, in the dataplane's order. The mirror follows the policy rules for
// these source addresses. With no address, the dataplane has only one table. Returns the dumps to
// repeat.
unsigned routes_mirror_listen(
	struct routes_mirror *mirror, const struct net_address *listen, unsigned count);
// Return the routing tables for listen address n, and whether an address is on a VRF's interface.
struct routes_lookup routes_mirror_lookup(const struct routes_mirror *mirror, unsigned n);
bool routes_mirror_in_vrf(struct routes_mirror *mirror, const struct net_address *address);
// Returns true if route dumps must include tables other than main.
bool routes_mirror_leads_elsewhere(const struct routes_mirror *mirror);

// Marks all state as unsent. Call it when a new dataplane connects.
void routes_mirror_forget_sent(struct routes_mirror *mirror);
// Emits the changes in this order: links, neighbours, routes, deleted links. Returns true if all
// were sent. Handles at most ROUTES_FLUSH_PART prefixes a call, so as not to block the event loop.
bool routes_mirror_flush(struct routes_mirror *mirror, routes_emit emit, void *context);
// Returns true if the last flush stopped at ROUTES_FLUSH_PART prefixes, so another flush is due.
bool routes_mirror_in_part(const struct routes_mirror *mirror);

// Records that the dataplane refused a message because its table is full. Reads the first
// ROUTES_MESSAGE_KEY bytes of the payload.
enum { ROUTES_MESSAGE_KEY = 32 };
void routes_mirror_refused(struct routes_mirror *mirror, enum api_type type, const void *payload);
// Offers refused links and neighbours again, and up to `routes` routes.
void routes_mirror_retry(struct routes_mirror *mirror, size_t routes);

// How to handle the dataplane's request for a neighbour's MAC.
enum routes_wanted {
	ROUTES_WANTED_GATEWAY, // a gateway that is not known: ask the kernel first of all
	ROUTES_WANTED_RESOLVE, // another neighbour that is not known: ask the kernel
	ROUTES_WANTED_KNOWN,   // the next flush sends the neighbour again
	ROUTES_WANTED_REFUSED, // not on a link of the dataplane, or not a unicast address
};
enum routes_wanted routes_mirror_wanted(
	struct routes_mirror *mirror, uint32_t ifindex, const struct net_address *address);

typedef void (*routes_callback)(void *context, uint32_t ifindex, const struct net_address *address);
// Calls back for up to `max` stale neighbours, which the kernel should confirm. The next call
// continues after them.
void routes_mirror_for_each_stale(
	struct routes_mirror *mirror, size_t max, routes_callback callback, void *context);
// Calls back once for each unresolved or stale gateway, so that the kernel can resolve it before a
// packet needs it.
void routes_mirror_for_each_gateway(
	struct routes_mirror *mirror, routes_callback callback, void *context);

// Returns true once after each change of the host's addresses.
bool routes_mirror_addresses_changed(struct routes_mirror *mirror);
// Writes up to `max` distinct addresses of all the host's interfaces. Returns the total number.
size_t routes_mirror_addresses(struct routes_mirror *mirror, struct net_address *out, size_t max);

struct routes_mirror_counts {
	size_t links, neighbours, prefixes; // entries sent to the dataplane
	size_t refused;                     // entries for which the dataplane had no space
};
void routes_mirror_count(const struct routes_mirror *mirror, struct routes_mirror_counts *out);
// Returns true if the port's interface exists and is up.
bool routes_mirror_port_up(struct routes_mirror *mirror, const char *name);
// Returns true if it exists and is set up, with or without a carrier.
bool routes_mirror_port_enabled(struct routes_mirror *mirror, const char *name);
