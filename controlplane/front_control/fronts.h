// SPDX-License-Identifier: BSD-3-Clause
// The fronts that are connected to <run>/front.sock: one, or two while one replaces the other. They
// get settings and certificates, and tell how they do. Main thread.
#pragma once

#include "front/api/messages.h"
#include "controlplane/front_control/pace_bridge.h"
#include "controlplane/front_control/rules_bridge.h"

#include <uv.h>

#include <stdint.h>

struct certificates;
struct service_context;

enum { FRONTS_MAX = 2 };

struct front_process {
	struct fronts *all;
	uv_poll_t poll;
	int fd;
	uint64_t came_ms;
	bool polls;                 // `poll` is in use, or being closed
	struct front_report report; // zeros: none has come
	struct pace_bridge pace;
	uint64_t rules; // the version that it has
};

struct fronts {
	struct service_context *context;
	const struct certificates *certificates;
	struct front_process list[FRONTS_MAX];
	struct front_process *serving;      // takes new connections; NULL: none does
	uint64_t missed_ms;                 // since when
	unsigned brief_sessions;            // connections in a row that ended at once
	uint64_t brief_ms;                  // the end of the last one
	uint64_t past[FRONT_COUNTER_COUNT]; // of those that have gone
};

void fronts_open(struct fronts *fronts, struct service_context *context,
	const struct certificates *certificates);
// Takes the descriptor of one that may be here.
void fronts_add(struct fronts *fronts, int fd);
// Sends each what is in force.
void fronts_tell(struct fronts *fronts);
void fronts_end(struct fronts *fronts);

// Tells if a front keeps hanging up, as an older one does on settings that it does not know.
bool fronts_are_refused(const struct fronts *fronts);

// Of all since the start.
uint64_t fronts_count(const struct fronts *fronts, enum front_counter counter);
uint32_t fronts_connections(const struct fronts *fronts);
