// SPDX-License-Identifier: BSD-3-Clause
// Remembers which leases live, because a dataplane forgets them when it restarts. A mark has keyed
// hashes of an address and of its devices, and nothing of a client's place. The key is random, and
// ends with the process. Times are monotonic ms. One thread.
#pragma once

#include "controlplane/table/keyed_set.h"
#include "dataplane/api/messages.h"

struct lease_marks {
	struct keyed_set set;
	uint8_t key[16];
	uint32_t restarts; // of the dataplane
	size_t cursor;     // of the sweep
	uint64_t sweep_ms;
};

// Returns false without memory.
bool lease_marks_init(struct lease_marks *marks);
void lease_marks_free(struct lease_marks *marks);
// Notes a lease that the dataplane has set, or has removed if its lifetime is 0. Without memory,
// the lease gets no mark.
void lease_marks_note(struct lease_marks *marks, const struct api_lease *lease, uint64_t now_ms);
// Makes all marked leases count as lost.
void lease_marks_lose_all(struct lease_marks *marks);
// Returns true if this device's lease is lost, and would still live. device NULL: any device's.
bool lease_marks_is_lost(const struct lease_marks *marks, const uint8_t *address,
	const uint8_t *device, uint64_t now_ms);
// Wipes expired marks. Called each second, it finds each one within half a minute.
void lease_marks_sweep(struct lease_marks *marks, uint64_t now_ms);
