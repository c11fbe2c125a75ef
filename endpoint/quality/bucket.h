// SPDX-License-Identifier: BSD-3-Clause
// A token bucket that paces a file transfer, so that it does not delay a voice call on the same
// link. The bucket adjusts its rate every 100 ms, based on the round-trip time:
//
//   1. While the round-trip time shows no queue on the path, the rate grows. It grows more slowly
//      on a path with a long round trip.
//   2. When a queue forms, the bucket cuts the rate until the queue has drained.
//   3. The bucket then continues slightly below the last rate that caused no queue.
//
// No I/O; times are in ns.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { BUCKET_LAST = 2 };

struct bucket {
	double rate;   // bytes per nanosecond
	double tokens; // bytes that may be sent now; negative if more was sent than allowed
	uint64_t filled_at, step_at;
	// The round-trip time on which the next rate adjustment is based. It is the lowest sample
	// of the final 20 ms, or else the newest one. UINT64_MAX: no sample since the last
	// adjustment.
	uint64_t latest;
	uint64_t last[BUCKET_LAST]; // the most recent round trips; 0: not measured yet
	unsigned next;
	bool heard;        // a packet was acknowledged since the rate was last adjusted
	uint64_t least[2]; // shortest round trip in the current and in the previous 5 s
	uint64_t least_at;
	// The value that `rate` returns to once the path's queue has drained; 0 if there is no
	// queue.
	double after;
	double limit; // the rate at which a queue last formed
	// True while the path's capacity is known, which makes the rate grow more slowly. Set when
	// a queue forms. Cleared when the rate falls to its minimum, or gets 30 % above the rate
	// that caused the queue.
	bool found;
};

void bucket_begin(struct bucket *bucket, uint64_t now);
// Records the round-trip time `ns` of an acknowledged packet.
void bucket_round_trip(struct bucket *bucket, uint64_t ns, uint64_t now);
// Returns the time at which the next packet may be sent. If that time is later than `now`, wait
// until then and call this function again.
uint64_t bucket_due(struct bucket *bucket, uint64_t now);
void bucket_spend(struct bucket *bucket, size_t size);
