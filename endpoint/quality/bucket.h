// SPDX-License-Identifier: BSD-3-Clause
// A token bucket that paces a file transfer while a voice call shares the link. The rate is
// adjusted in steps of 100 ms. It rises until packets queue up on the path. The longer the round
// trip, the more slowly it rises. Then the rate falls until the queue is gone. Sending then resumes
// slightly below the last rate that caused no queue. No I/O; times are in ns.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { BUCKET_LAST = 2 };

struct bucket {
	double rate;   // bytes per nanosecond
	double tokens; // bytes that may be sent now; negative if more was sent than allowed
	uint64_t filled_at, step_at;
	// Shortest round-trip time measured in the last 20 ms of the current 100 ms step;
	// UINT64_MAX if none was measured.
	uint64_t latest;
	uint64_t last[BUCKET_LAST]; // the most recent round trips; 0: not measured yet
	unsigned next;
	bool heard;        // a packet was acknowledged since the rate was last adjusted
	uint64_t least[2]; // shortest round trip in the current and in the previous 5 s
	uint64_t least_at;
	double after; // the rate to resume when the queue has drained; 0: no queue
	double limit; // the rate at which a queue last formed
	// True if the path's capacity counts as known: a queue has formed, and `rate` is not far
	// above `limit`.
	bool found;
};

void bucket_begin(struct bucket *bucket, uint64_t now);
// Records the round-trip time `ns` of an acknowledged packet.
void bucket_round_trip(struct bucket *bucket, uint64_t ns, uint64_t now);
// Returns the time at which the next packet may be sent. If that time is later than `now`, wait
// until then and call this function again.
uint64_t bucket_due(struct bucket *bucket, uint64_t now);
void bucket_spend(struct bucket *bucket, size_t size);
