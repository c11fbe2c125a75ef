// SPDX-License-Identifier: BSD-3-Clause
// Loads the channel cache (cache.h), which relays TURN channel data in the kernel, without a
// worker. The cache has one table of channels, and one XDP program for each DPDK port.
//
//    cache program      the XDP program of the cache
//    steering program   the port's ordinary XDP program, which passes packets to the workers
//
// The table is mapped into the dataplane's memory, so workers write it without system calls.
// Nothing is pinned: the kernel frees the table and the programs when the dataplane ends.
//
// Only the main lcore calls these functions, but any thread may call steer_cache_now. Errors are
// negative errno values, as in load.h.
#pragma once

#include "ebpf/cache.h"
#include "ebpf/load.h"

#include <stdint.h>

struct steer_cache {
	struct cache_set *sets; // the table: CACHE_SETS hash buckets; NULL: not open
	int map;
	int64_t clock_offset; // ns that this process's monotonic clock is ahead of the kernel's
};

// The descriptors of one port's XDP program for the channel cache.
struct steer_cache_program {
	bool loaded;
	int program, slots, tallies;
};

[[nodiscard]] int steer_cache_open(struct steer_cache *cache);
// Wipes and releases the table. Does nothing if it is not open.
void steer_cache_close(struct steer_cache *cache);
// Returns the current time in ns, on the kernel clock that cache_entry.expires uses. Any thread may
// call it, and it makes no system call.
uint64_t steer_cache_now(const struct steer_cache *cache);

// Loads the cache program for one port. It shares the BPF maps of the port's steering program.
// The cache program starts switched off.
[[nodiscard]] int steer_cache_load(const struct steer_cache *cache, const struct steer_kept *kept,
	struct steer_cache_program *out);
void steer_cache_unload(struct steer_cache_program *program);
// Switches the cache program on or off. While on, it runs instead of the port's steering program.
// Needs no privilege.
int steer_cache_switch(const struct steer_cache_program *program, bool on);
// Adds one of the program's packet and byte counters, summed over all CPUs, to *sum. `key` selects
// the counter (CACHE_TALLY_* in cache.h). Needs no privilege.
int steer_cache_tally(
	const struct steer_cache_program *program, uint32_t key, struct cache_tally *sum);

// Returns true if the interface runs XDP in native (driver) mode, not in generic mode.
bool steer_runs_in_driver(int ifindex);
