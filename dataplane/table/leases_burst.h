// SPDX-License-Identifier: BSD-3-Clause
// Looks up the leases of a whole burst at once, so that the cache misses overlap (fetch.h). A lease
// tells where a native client's address is reached. The caller calls the three functions below in
// order. It can do other work between them, while cache lines are being fetched. Any worker may
// call them.
#pragma once

#include "dataplane/table/leases.h"

// The state of one burst's lookups. The caller sets `count` and `address` before leases_burst_hash.
struct leases_burst {
	unsigned count;
	const uint8_t *address[BURST_MAX];
	struct lease_place place[BURST_MAX];
	// The cache line being fetched for each address: bucket, then entry.
	const void *line[BURST_MAX];
	// A bit for each address that needs the slow path, leases_devices. Every other address has
	// exactly one device.
	uint64_t unusual;
	struct lease_line device[BURST_MAX];
};

// Hashes the addresses, and starts to fetch their buckets.
void leases_burst_hash(const struct leases *leases, struct leases_burst *burst);
// Searches the buckets to complete place[], and starts to fetch the entries.
void leases_burst_find(const struct leases *leases, struct leases_burst *burst);
// Waits for the prefetched entries, and fills burst->unusual and burst->device.
void leases_burst_read(struct leases_burst *burst, uint32_t tick);
