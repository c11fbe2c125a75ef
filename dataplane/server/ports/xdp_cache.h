// SPDX-License-Identifier: BSD-3-Clause
// Gives the channel cache (ebpf/cache.h) to the ports that are to have it, and reads its counts.
// Main lcore.
#pragma once

#include "dataplane/stage/stats.h"
#include "dataplane/table/limits.h"
#include "ebpf/cache_maps.h"

#include <stddef.h>

struct api_port;
struct dataplane;
struct port;

struct xdp_cache {
	struct steer_cache table;
	// In the order of the configuration: DPDK may number ports anew when they are opened again.
	struct steer_cache_program programs[PORTS_MAX];
};

// Loads the cache for the ports that are to have it. Call it once, after the ports were started.
// Returns 0, or -errno and a message if the configuration asks for a cache that the kernel refuses.
int xdp_cache_arrange(struct dataplane *dataplane, char *error, size_t size);
// Switches it off or on for a port that has gone away or returned. No worker may run.
void xdp_cache_follow(struct dataplane *dataplane, const struct port *port);
// Wipes and unloads the cache. Call it before the workers' mappings are freed.
void xdp_cache_close(struct dataplane *dataplane);

// Returns the XDP programs' share of a worker's counter: the packets or bytes that they relayed for
// its sessions.
uint64_t xdp_cache_event(
	const struct dataplane *dataplane, unsigned worker, enum stats_event event);
// Adds the frames that the programs have received and sent by the port.
void xdp_cache_add_frames(
	const struct dataplane *dataplane, const struct port *port, struct api_port *out);
