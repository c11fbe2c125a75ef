// SPDX-License-Identifier: BSD-3-Clause
// API_WATCH, by which the control plane measures single allocations for `relayctl watch`.
// messages.h has the framing. No struct holds the address or the port of a client or a peer.
#pragma once

#include "dataplane/api/bandwidth_messages.h"
#include "dataplane/api/front_losses.h"
#include "dataplane/api/guard_messages.h"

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
	char reason[24]; // as in drops.h or front_losses.h, terminated; empty: unused
	uint64_t packets;
};

enum api_watch_side : uint8_t { API_WATCH_CLIENT, API_WATCH_PEER, API_WATCH_SIDES };

// Tells if a block rule's prefix may be shown. A longer one may stand for one household.
static inline bool api_watch_shows_prefix(const struct net_prefix *prefix)
{
	return prefix->length <= (prefix->address.family == NET_IPV4 ? 24 : 48);
}

// The totals since the count began.
struct api_watch_reading {
	uint64_t began; // differs between two counts of one allocation
	uint64_t elapsed_ms;
	uint64_t packets[API_DIRECTIONS], bytes[API_DIRECTIONS]; // of relayed payload
	uint32_t remaining_ms;                                   // 0: the allocation has ended
	uint16_t permissions, channels;
	struct api_watch_drop drops[API_WATCH_REASONS];
	// The rules that block the client, and one of its permitted peers; action 0: none. The
	// bytes of a prefix are zeros unless api_watch_shows_prefix.
	struct api_guard_rule blocks[API_WATCH_SIDES];
	enum front_ending ending; // of its connection
	uint8_t reserved[7];
};
static_assert(sizeof(struct api_watch_reading) == 632, "wire");
