// SPDX-License-Identifier: BSD-3-Clause
// Finds the leases of a whole burst, so that its cache misses
// overlap (fetch.h). The caller takes the three steps in their order. Work between two steps runs
// while cache lines are being fetched. Any worker.
#pragma once

#include "dataplane/table/leases.h"

// The caller sets count and address.
struct leases_burst {
	unsigned count;
	const uint8_t *address[BURST_MAX];
	struct lease_place place[BURST_MAX];
	const void *line[BURST_MAX]; // what each address waits for: a bucket, then an entry
	// A bit for each address that needs the slow path, leases_devices. Every other address has
	// exactly one device.
	uint64_t unusual;
	struct lease_line device[BURST_MAX];
};

// Hashes the addresses, and starts to fetch their buckets.
void leases_burst_hash(const struct leases *leases, struct leases_burst *burst);
// Searches the buckets to complete place[], and starts to fetch the entries.
void leases_burst_find(const struct leases *leases, struct leases_burst *burst);
// Waits for the entries, and sets unusual and device.
void leases_burst_read(struct leases_burst *burst, uint32_t tick);
