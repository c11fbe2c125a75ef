// SPDX-License-Identifier: BSD-3-Clause
// Limits the send rate of a TCP connection, so that a voice call on the same link keeps its
// bandwidth. The rate is computed from round-trip times (endpoint/quality/bucket.h), and set with
// SO_MAX_PACING_RATE. This module measures the round trips itself, because the kernel's smoothed
// RTT reacts slowly and includes delayed ACKs.
#pragma once

#include "endpoint/quality/bucket.h"

enum {
	TCP_PACE_MS = 2, // how often to call tcp_pace
	TCP_PACE_MARKS = 512,
};

// The pacing state of one TCP connection. A zeroed struct means that the connection is not paced.
struct tcp_pace {
	bool yields;
	struct bucket bucket;
	// How many bytes the connection had sent, and how many were acknowledged, at the last call
	// of tcp_pace.
	uint64_t sent, acknowledged;
	struct tcp_mark {
		uint64_t sent, at_ns;
	} marks[TCP_PACE_MARKS]; // ring buffer of the send times of unacknowledged bytes
	unsigned first, count;
};

// Adjusts the socket's pacing rate. `yields` is true while a voice call shares the link. If the
// socket refuses the option, its rate does not change.
void tcp_pace(struct tcp_pace *pace, int socket, bool yields, uint64_t now_ns);
