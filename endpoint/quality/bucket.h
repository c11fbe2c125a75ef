// SPDX-License-Identifier: BSD-3-Clause
// How fast a file may leave while somebody talks on the same line: a token bucket. Its rate rises
// until packets wait on their way, the slower the longer a round trip is. Then it falls until the
// queue is gone, and goes on a little below the rate at which there was none. No I/O; times are in
// ns.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { BUCKET_LAST = 2 };

struct bucket {
	double rate;   // bytes in a ns
	double tokens; // bytes; less than 0: more has left than was allowed
	uint64_t filled_at, step_at;
	uint64_t latest; // shortest round trip of the 20 ms before a step; UINT64_MAX: none
	uint64_t last[BUCKET_LAST]; // round trips; 0: none
	unsigned next;
	bool heard;        // something was acknowledged since the last step
	uint64_t least[2]; // of these 5 s, and of the 5 s before
	uint64_t least_at;
	double after; // the rate once a queue is gone; 0: there is none
	double limit; // the rate at the last queue
	bool found;   // there has been one, and the rate is not far above `limit`
};

void bucket_begin(struct bucket *bucket, uint64_t now);
// A packet was acknowledged, so long after it had left.
void bucket_round_trip(struct bucket *bucket, uint64_t ns, uint64_t now);
// When the next packet may leave; at `now` or before: at once. Call it again then.
uint64_t bucket_due(struct bucket *bucket, uint64_t now);
void bucket_spend(struct bucket *bucket, size_t size);
