// SPDX-License-Identifier: BSD-3-Clause
// API_WATCH, by which the control plane measures single allocations for `relayctl watch`.
// messages.h has the framing. Neither struct holds an address or a port.
#pragma once

#include "dataplane/api/bandwidth_messages.h"

constexpr unsigned API_WATCHED_MAX = 128;     // allocations of one worker
constexpr unsigned API_WATCH_LEASE_MS = 5000; // a count ends this long after its last request
constexpr unsigned API_WATCH_REASONS = 16;

// Begins or continues to count an allocation's packets. The answer is a struct api_watch_reading,
// also after the end of a counted allocation. -ENOENT: the allocation is unknown. -ENOSPC: the
// worker counts API_WATCHED_MAX others.
struct api_watch {
	uint64_t allocation_id;
	uint16_t worker;
	uint16_t reserved[3];
};
static_assert(sizeof(struct api_watch) == 16, "wire");

// A drop reason goes by its name, because the numbers differ between releases.
struct api_watch_drop {
	char reason[24]; // as in drops.h, terminated; empty: unused
	uint64_t packets;
};

// The totals since the count began.
struct api_watch_reading {
	uint64_t began; // differs between two counts of one allocation
	uint64_t elapsed_ms;
	uint64_t packets[API_DIRECTIONS], bytes[API_DIRECTIONS]; // of relayed payload
	uint32_t remaining_ms;                                   // 0: the allocation has ended
	uint16_t permissions, channels;
	struct api_watch_drop drops[API_WATCH_REASONS];
};
static_assert(sizeof(struct api_watch_reading) == 568, "wire");
