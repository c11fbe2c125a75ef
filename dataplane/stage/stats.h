// SPDX-License-Identifier: BSD-3-Clause
// What the dataplane counts: packets and cycles per stage,
// packets per drop reason, events. No counter identifies a client. Each worker has one block.
// worker: rw, main: ro (plain 64-bit loads; a reading may be a burst old).
#pragma once

#include "dataplane/api/counters.h"

#include <stdint.h>

// clang-format off
#define STATS_STAGES(X) \
	X(receive) X(parse) X(guard) X(classify) X(look_up) X(binding_reply) X(client_to_peer) X(peer_to_client) X(punt) \
	X(by_handle) X(by_address) X(control) X(trunk_open) X(transit) X(from_relay) X(to_relay) X(cell_open) X(cell_seal) X(trunk_seal) \
	X(kernel) X(handed_in) X(transmit) X(install) X(expiry)
// clang-format on

#define STATS_ENUM_STAGE(name) STAGE_##name,
enum stats_stage { STATS_STAGES(STATS_ENUM_STAGE) STATS_STAGE_COUNT };

struct stats {
	struct {
		uint64_t packets;
		uint64_t cycles;
	} stage[STATS_STAGE_COUNT];
	uint64_t drop[STATS_DROP_COUNT];
	uint64_t event[STATS_EVENT_COUNT];
};

extern const char *const stats_stage_names[STATS_STAGE_COUNT];
extern const char *const stats_drop_names[STATS_DROP_COUNT];
extern const char *const stats_event_names[STATS_EVENT_COUNT];
