// SPDX-License-Identifier: BSD-3-Clause
// Looks up the leases of a whole burst at once, so that the cache misses overlap (fetch.h). A lease
// is a registration: it maps a client's 32-byte address in the native protocol to the transport
// address of a device. The caller calls the three functions below in order. It can do other work
// between them, while cache lines are being fetched. Any worker may call them.
#pragma once

#include "dataplane/table/leases.h"

// The state of one burst's lookups. The caller sets `count` and `address` before leases_burst_hash.
struct leases_burst {
	unsigned count;
	const uint8_t *address[BURST_MAX];
	struct lease_place place[BURST_MAX];
	// For each address, the cache line that is being prefetched: first its hash bucket, and
	// later its lease.
	const void *line[BURST_MAX];
	// A bit for each address that the caller must look up with the slower leases_devices. Every
	// other address has exactly one device, whose lease is in `device`.
	uint64_t unusual;
	struct lease_line device[BURST_MAX];
};

// Hashes the addresses, and starts to fetch their buckets.
void leases_burst_hash(const struct leases *leases, struct leases_burst *burst);
// Finds each lease's position (burst->place) in its bucket, and starts to fetch the leases.
void leases_burst_find(const struct leases *leases, struct leases_burst *burst);
// Waits for the prefetched leases, and copies them to burst->device. Sets a bit in burst->unusual
// for each address that needs the slow lookup instead.
void leases_burst_read(struct leases_burst *burst, uint32_t tick);
