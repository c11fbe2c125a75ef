// SPDX-License-Identifier: BSD-3-Clause
// The fronts that are connected to <run>/front.sock: one, or two while one replaces the other. They
// get settings and certificates, and tell how they do. Main thread.
#pragma once

#include "front/api/messages.h"
#include "controlplane/front_control/pace_bridge.h"
#include "controlplane/front_control/rules_bridge.h"

#include <uv.h>

#include <stdbool.h>
#include <stdint.h>

struct certificates;
struct service_context;

enum { VISITORS_MAX = 2 };

struct visitor {
	struct visitors *all;
	uv_poll_t poll;
	int fd;
	uint64_t came_ms;
	bool polls;                 // `poll` is in use, or being closed
	struct front_report report; // zeros: none has come
	struct pace_bridge pace;
	uint64_t rules; // the version that it has
};

struct visitors {
	struct service_context *context;
	const struct certificates *certificates;
	struct visitor list[VISITORS_MAX];
	struct visitor *serving;            // takes new connections; NULL: none does
	uint64_t missed_ms;                 // since when
	unsigned brief_visits;              // connections in a row that ended at once
	uint64_t brief_ms;                  // the end of the last one
	uint64_t past[FRONT_COUNTER_COUNT]; // of those that have gone
};

void visitors_open(struct visitors *visitors, struct service_context *context,
	const struct certificates *certificates);
// Takes the descriptor of one that may be here.
void visitors_add(struct visitors *visitors, int fd);
// Sends each what is in force.
void visitors_tell(struct visitors *visitors);
void visitors_end(struct visitors *visitors);

// Tells if a front keeps hanging up, as an older one does on settings that it does not know.
bool visitors_are_refused(const struct visitors *visitors);

// Of all since the start.
uint64_t visitors_count(const struct visitors *visitors, enum front_counter counter);
uint32_t visitors_connections(const struct visitors *visitors);
