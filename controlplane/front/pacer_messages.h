// SPDX-License-Identifier: BSD-3-Clause
// Messages on desk.sock and front.sock, by which relay-services and relay-front share
// [node] bandwidth with the dataplane.
//
// The control plane first sends DESK_PACE. If the bandwidth is limited, the program reports its
// output with DESK_SENT at each tick. The control plane charges these bytes to the dataplane's
// limit, and answers with a new DESK_PACE. All counts are totals since the program's start, so a
// lost report or answer does no harm.
#pragma once

#include <assert.h>
#include <stdint.h>

enum {
	DESK_PACE = 64, // first message type; extends enum desk_type
	DESK_SENT,
	// Feature bit in desk_hello.forwards: the program supports these messages.
	DESK_HELLO_PACES = 16,
	DESK_PACE_TICKS = 20, // ticks per second
};

struct desk_sent {
	uint32_t type, reserved;
	uint64_t bytes;
	uint64_t waits; // how often a transfer had to wait
};
static_assert(sizeof(struct desk_sent) == 24, "crosses a process boundary");

struct desk_pace {
	uint32_t type, reserved;
	uint64_t rate;  // the whole relay's limit in bytes a second; 0: no limit
	uint64_t until; // the allowance: desk_sent.bytes may grow to this without harm to calls
};
static_assert(sizeof(struct desk_pace) == 24, "crosses a process boundary");
