// SPDX-License-Identifier: BSD-3-Clause
// Messages on desk.sock and front.sock, by which relay-services and relay-front share the relay's
// bandwidth limit ([node] bandwidth) with the dataplane.
//
// The control plane first sends DESK_PACE. If the bandwidth is limited, each of these programs
// reports its sent bytes with DESK_SENT, DESK_PACE_TICKS times a second. The control plane charges
// these bytes to the dataplane's limit, and answers with a new DESK_PACE. All counts are totals
// since the program's start, so a lost report or answer does no harm.
#pragma once

#include <assert.h>
#include <stdint.h>

enum {
	DESK_PACE = 64, // the first of this file's message types, which extend enum desk_type
	DESK_SENT,
	// Feature bit by which a program announces that it supports these messages. relay-services
	// sets it in its hello (desk_hello.forwards), and relay-front in its report
	// (front_report.takes).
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
	// The total of sent bytes (desk_sent.bytes) that the program may reach without taking
	// bandwidth from calls.
	uint64_t until;
};
static_assert(sizeof(struct desk_pace) == 24, "crosses a process boundary");
