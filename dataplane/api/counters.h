// SPDX-License-Identifier: BSD-3-Clause
// The dataplane's counters, and how another program names one. None identifies a client.
#pragma once

#include "dataplane/api/drops.h"
#include "dataplane/api/reading_messages.h"

#include <string.h>

// clang-format off
// A worker's events.
#define STATS_EVENTS(X) \
	X(allocations_installed) X(allocations_expired) X(allocations_removed) X(permissions_installed) X(channels_bound) \
	X(install_refused) X(flood_refused) X(handoff_out) X(client_elsewhere) X(client_index_full) X(hairpin) X(checksum_completed) X(checksum_incremental) \
	X(relayed_to_peer_packets) X(relayed_to_peer_bytes) X(relayed_to_client_packets) X(relayed_to_client_bytes) \
	X(binding_replies) X(binding_errors) X(icmp_relayed) X(neighbour_held) X(laundered_buffers) X(keepalive) \
	X(by_handle_packets) X(by_handle_bytes) X(by_address_packets) X(by_address_bytes) X(by_address_copies) \
	X(native_challenges) X(native_unsupported) X(native_refused) X(native_punts) X(native_keepalives) \
	X(path_challenges) X(paths_moved) X(handles_closed) X(closed_again) X(measured) \
	X(trunk_cookies) X(trunk_chaff) X(trunk_punts) X(from_relay_packets) X(from_relay_bytes) \
	X(transit_packets) X(transit_bytes) X(cells_away) X(cells_back) X(cells_opened) X(cells_sealed) X(cells_empty) \
	X(front_received) X(front_sent) X(room_frames) X(room_copies) X(room_bytes) X(resets_withheld) \
	X(site_forwarded) X(site_searches) X(site_received)

// Datagrams that come or go through the kernel's sockets.
#define HOST_COUNTERS(X) \
	X(datagrams) X(too_big) X(rate) X(share) X(no_buffer) X(ring_full) X(to_kernel) X(to_kernel_failed) \
	X(socket_receive)

// What the main lcore does for the native protocol.
#define NATIVE_COUNTERS(X) \
	X(leases_made) X(leases_changed) X(leases_removed) X(leases_refused) X(leases_expired) X(leases_drained) \
	X(handles_installed) X(handles_repeated) X(handles_refused) X(handles_expired) X(handles_drained) \
	X(handles_trunk_ended) X(rooms_begun) X(rooms_ended) X(seats_taken) X(seats_freed)

// What an XDP program drops: the end of its constant in enum steer_counter, its name, and a worker's reason.
#define XDP_DROPS(X) \
	X(LENGTH, length, bad_length) X(BLOCKED, blocked, blocked) X(SOURCE, source, bad_relayed_source) \
	X(UNALLOCATED, unallocated, no_allocation) X(SHORT, short, truncated) \
	X(FIRST_BYTE, first_byte, first_byte_unknown) X(STUN, stun, stun_malformed) \
	X(CHANNEL, channel, channel_malformed) X(BUDGET, budget, punt_budget)

#define STATS_ENUM_DROP(name, ...)        DROP_##name,
#define STATS_ENUM_EVENT(name)            EVENT_##name,
#define HOST_ENUM_COUNTER(name)           HOST_##name,
#define NATIVE_ENUM_COUNTER(name)         NATIVE_##name,
#define XDP_ENUM_DROP(constant, name, as) XDP_DROPPED_##name,

enum stats_drop { STATS_DROPS(STATS_ENUM_DROP) STATS_DROP_COUNT };
enum stats_event { STATS_EVENTS(STATS_ENUM_EVENT) STATS_EVENT_COUNT };
enum host_counter { HOST_COUNTERS(HOST_ENUM_COUNTER) HOST_COUNTER_COUNT };
enum native_counter { NATIVE_COUNTERS(NATIVE_ENUM_COUNTER) NATIVE_COUNTER_COUNT };
enum { XDP_DROPS(XDP_ENUM_DROP) };

// Identifies a struct api_counter. Two kinds may use one name.
struct counter_name {
	uint16_t kind;
	const char *text;
};

// Each gives a struct counter_name. It compiles only if the counter's constant exists.
#define COUNTER_CHECKED(kind, text, constant) ((struct counter_name){kind, _Generic(constant, default: (text))})
#define COUNTER_DROP(name)   COUNTER_CHECKED(API_COUNTER_DROP, #name, DROP_##name)
#define COUNTER_EVENT(name)  COUNTER_CHECKED(API_COUNTER_EVENT, #name, EVENT_##name)
#define COUNTER_HOST(name)   COUNTER_CHECKED(API_COUNTER_EVENT, "host_" #name, HOST_##name)
#define COUNTER_NATIVE(name) COUNTER_CHECKED(API_COUNTER_EVENT, #name, NATIVE_##name)
#define COUNTER_XDP(name)    COUNTER_CHECKED(API_COUNTER_EVENT, "steer_drop_" #name, XDP_DROPPED_##name)
// clang-format on

// A name of zeros matches no counter. The counter's own name need not be terminated.
static inline bool counter_is(const struct api_counter *counter, struct counter_name name)
{
	return counter->kind == name.kind && name.text != nullptr &&
	       strncmp(counter->name, name.text, sizeof(counter->name)) == 0;
}

// An XDP program and the main lcore count their drops as events. Returns a worker's reason for such
// an event, or nullptr for any other counter.
static inline const char *counter_early_drop(const struct api_counter *counter)
{
	static const struct counter_name pairs[][2] = {
		{COUNTER_HOST(too_big), COUNTER_DROP(too_big)},
		{COUNTER_HOST(no_buffer), COUNTER_DROP(no_mbuf)},
		{COUNTER_HOST(ring_full), COUNTER_DROP(handoff_ring_full)},
		{COUNTER_HOST(socket_receive), COUNTER_DROP(socket_receive)},
#define XDP_PAIR(constant, name, reason) {COUNTER_XDP(name), COUNTER_DROP(reason)},
		XDP_DROPS(XDP_PAIR)
#undef XDP_PAIR
	};
	for (size_t i = 0; i < sizeof(pairs) / sizeof(*pairs); i++)
		if (counter_is(counter, pairs[i][0]))
			return pairs[i][1].text;
	return nullptr;
}
