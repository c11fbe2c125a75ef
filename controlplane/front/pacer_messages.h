// SPDX-License-Identifier: BSD-3-Clause
// Messages that keep relay-services and relay-front within the relay's bandwidth limit (the setting
// [node] bandwidth), which they share with the dataplane.
// - DESK_PACE: the control plane tells a program how many bytes it may send. It is the first
//   message, and also the answer to each DESK_SENT.
// - DESK_SENT: the program reports how many bytes it has sent, and the control plane deducts them
//   from the dataplane's budget. While a limit is set, the program reports DESK_PACE_TICKS times
//   a second.
//
// All counts are totals since the program's start, so a lost message does no harm.
#pragma once

#include <assert.h>
#include <stdint.h>

enum {
	DESK_PACE = 64, // the first of this file's message types, which extend enum desk_type
	DESK_SENT,
	// Feature bit that tells the control plane that a program supports these messages.
	// relay-services sets it in the field desk_hello.forwards, and relay-front in
	// front_report.takes.
	DESK_HELLO_PACES = 16,
	DESK_PACE_TICKS = 20, // DESK_SENT reports per second
};

struct desk_sent {
	uint32_t type, reserved;
	uint64_t bytes;
	uint64_t waits; // how often a transfer had to wait
};
static_assert(sizeof(struct desk_sent) == 24, "crosses a process boundary");

struct desk_pace {
	uint32_t type, reserved;
	uint64_t rate; // the whole relay's limit in bytes a second; 0: no limit
	// The program may send until its byte counter (desk_sent.bytes) reaches this value. Sending
	// more would take bandwidth from voice and video calls.
	uint64_t until;
};
static_assert(sizeof(struct desk_pace) == 24, "crosses a process boundary");
