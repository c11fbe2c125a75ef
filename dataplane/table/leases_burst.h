// SPDX-License-Identifier: BSD-3-Clause
// Looks up the recipients of a whole burst of packets at once, so that the cache misses overlap.
//
// In the relay's own protocol, a client is reached under a 32-byte id, called its "address". Each
// device of the client registers its IP address and port under that id. Such a registration is a
// "lease".
//
// Call the three functions below in order. Other work can be done between them, while the
// prefetches complete. Any worker may call them.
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
	// One bit for each address:
	// - Bit i clear: address[i] has exactly one lease, which is in device[i].
	// - Bit i set: there is no result, for example because the address has no lease or several.
	//   The caller must look it up with the slower leases_devices.
	uint64_t unusual;
	struct lease_line device[BURST_MAX];
};

// Hashes the addresses, and starts to fetch their buckets.
void leases_burst_hash(const struct leases *leases, struct leases_burst *burst);
// Searches the prefetched hash buckets for the addresses, and starts to prefetch the leases found.
void leases_burst_find(const struct leases *leases, struct leases_burst *burst);
// Waits for the prefetched leases, and copies them to burst->device. If it does not find exactly
// one lease for an address, it sets that address's bit in burst->unusual.
void leases_burst_read(struct leases_burst *burst, uint32_t tick);
