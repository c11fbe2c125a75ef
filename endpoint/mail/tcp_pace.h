// SPDX-License-Identifier: BSD-3-Clause
// Makes what a TCP connection sends leave room for a voice on the same line. The kernel tells the
// round trips and paces the packets; endpoint/quality/bucket.h finds the rate.
#pragma once

#include "endpoint/quality/bucket.h"

enum { TCP_PACE_MS = 10 }; // how often to call tcp_pace

// Zeros: it does not yield.
struct tcp_pace {
	bool yields;
	struct bucket bucket;
	uint32_t delivered; // packets, at the last look
};

// Sets the socket's rate. yields: somebody talks. A socket that refuses goes on as it is.
void tcp_pace(struct tcp_pace *pace, int socket, bool yields, uint64_t now_ns);
