// SPDX-License-Identifier: BSD-3-Clause
// Makes what a TCP connection sends leave room for a voice on the same line. The kernel paces the
// packets, and endpoint/quality/bucket.h finds the rate. Round trips are measured here, from what
// was sent and acknowledged: the kernel tells only an average, which lags and has delayed ACKs in
// it.
#pragma once

#include "endpoint/quality/bucket.h"

enum {
	TCP_PACE_MS = 2, // how often to call tcp_pace
	TCP_PACE_MARKS = 512,
};

// Zeros: it does not yield.
struct tcp_pace {
	bool yields;
	struct bucket bucket;
	uint64_t sent, acknowledged; // bytes, at the last look
	struct tcp_mark {
		uint64_t sent, at_ns;
	} marks[TCP_PACE_MARKS]; // of what is not acknowledged yet, in order
	unsigned first, count;
};

// Sets the socket's rate. yields: somebody talks. A socket that refuses goes on as it is.
void tcp_pace(struct tcp_pace *pace, int socket, bool yields, uint64_t now_ns);
