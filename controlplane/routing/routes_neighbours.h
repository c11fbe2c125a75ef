// SPDX-License-Identifier: BSD-3-Clause
// The kernel's neighbours with a MAC address, and which of them the dataplane was told. A neighbour
// may be a client on the same segment: its entry lives as long as the kernel's own and is wiped
// with it. No I/O; a part of routes_mirror.
#pragma once

#include "controlplane/routing/routes_prefixes.h"

struct routes_neighbours;

struct routes_neighbours *routes_neighbours_create(void);
void routes_neighbours_free(struct routes_neighbours *neighbours);

// False without memory: the kernel's neighbours have to be read again.
bool routes_neighbours_apply(
	struct routes_neighbours *neighbours, const struct routes_neighbour *neighbour, bool gone);
// Around a dump; what was not seen between both is gone.
void routes_neighbours_dump_begin(struct routes_neighbours *neighbours);
void routes_neighbours_dump_end(struct routes_neighbours *neighbours);

// Other interfaces matter now.
void routes_neighbours_judge_all(struct routes_neighbours *neighbours);
// A new dataplane knows nothing.
void routes_neighbours_forget_sent(struct routes_neighbours *neighbours);
// Emits what differs from what was sent. False: output had no room.
bool routes_neighbours_flush(
	struct routes_neighbours *neighbours, const struct routes_output *output);

// The dataplane had no room for it: it is offered again after routes_neighbours_retry.
void routes_neighbours_refused(
	struct routes_neighbours *neighbours, const struct api_neighbour *message);
void routes_neighbours_retry(struct routes_neighbours *neighbours);

// The dataplane asks for one. True: it is known, and told again by the next flush.
bool routes_neighbours_tell_again(
	struct routes_neighbours *neighbours, uint32_t ifindex, const struct net_address *address);
// Whether it has a MAC that was confirmed lately.
bool routes_neighbours_fresh(const struct routes_neighbours *neighbours, uint32_t ifindex,
	const struct net_address *address);
// Walks over neighbours that were not confirmed lately, from where the last call ended, until
// `callback` has returned true (it asked the kernel) max times.
void routes_neighbours_for_each_stale(struct routes_neighbours *neighbours, size_t max,
	bool (*callback)(void *context, uint32_t ifindex, const struct net_address *address),
	void *context);

// That the dataplane was told, and that it refused.
size_t routes_neighbours_count(const struct routes_neighbours *neighbours);
size_t routes_neighbours_refused_count(const struct routes_neighbours *neighbours);
