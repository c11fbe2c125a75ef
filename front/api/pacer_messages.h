// SPDX-License-Identifier: BSD-3-Clause
// Messages that keep the programs relay-services and relay-front within the relay's bandwidth limit
// (the setting [node] bandwidth). Both programs share that limit with the dataplane. The messages
// pass on desk.sock (relay-services) and on front.sock (relay-front).
// - CONTROL_PACE: the control plane tells a program how many bytes it may send.
// - CONTROL_SENT: the program reports how many bytes it has sent.
//
// The control plane begins with a CONTROL_PACE. While a limit is set, the program sends
// CONTROL_SENT periodically, and gets a new CONTROL_PACE in reply. All counts are totals since the
// program's start, so a lost message does no harm.
#pragma once

#include <assert.h>
#include <stdint.h>

enum {
	// The type numbers of the two messages. They must differ from all other types on the same
	// sockets, such as those in enum control_type.
	CONTROL_PACE = 64,
	CONTROL_SENT,
	CONTROL_PACE_TICKS = 20, // CONTROL_SENT reports per second
};

struct control_sent {
	uint32_t type, reserved;
	uint64_t bytes;
	// How often the program has paused a transfer, such as a download, for lack of bandwidth.
	uint64_t waits;
};
static_assert(sizeof(struct control_sent) == 24, "crosses a process boundary");

struct control_pace {
	uint32_t type, reserved;
	uint64_t rate; // the whole relay's limit in bytes a second; 0: no limit
	// The program may send until its byte counter (control_sent.bytes) reaches this value.
	// Sending more would take bandwidth from voice and video calls.
	uint64_t until;
};
static_assert(sizeof(struct control_pace) == 24, "crosses a process boundary");
