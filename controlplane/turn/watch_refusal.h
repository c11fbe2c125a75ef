// SPDX-License-Identifier: BSD-3-Clause
// Explains why the TURN core has refused or ignored a request, for a watch (watch.h). It decides
// nothing itself, and runs only for a watched user. No I/O; the event loop's thread.
#pragma once

#include "controlplane/turn/private.h"
#include "controlplane/turn/watch.h"

constexpr unsigned WATCH_CAUSE_SIZE = 208;

// Tells if the request in work has raised a counter. Valid after watch_request_begin.
static inline bool watch_has_counted(const struct turn_core *core, enum turn_counter counter)
{
	return core->counters[counter] != core->counters_before[counter];
}

// Sets the event's code, reason, rule and remedy, and writes the cause as a clause. The code stays
// 0 if the request gets no answer. Returns false if the request was neither refused nor ignored.
// `call` may be nullptr, as for watch_request_end.
[[nodiscard]] bool watch_refusal_explain(const struct turn_core *core,
	const struct turn_request *request, const struct turn_call *call, uint64_t wall_s,
	struct watch_event *event, char cause[static WATCH_CAUSE_SIZE]);
