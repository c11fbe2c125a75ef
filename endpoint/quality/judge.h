// SPDX-License-Identifier: BSD-3-Clause
// Locates loss and delay on a call's path. The relay's counts (MEASURED in docs/protocol/native.md)
// describe the link between it and us. The receiver's reports describe the whole path. Comparing
// both shows which part is at fault. No I/O; one thread at a time.
//
//     us == up ==> relay ==> peer         reports: what is missing there, and how long the queue is
//     us <= down = relay <== peer
//
// Counts may be false. They can move the blame between the parts of the path, but not add to what
// the reports tell.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { JUDGE_READINGS = 5 };

// One sample of our packet counters and the relay's. They wrap, so only differences matter.
struct judge_reading {
	uint64_t asked_ms, answered_ms; // our clock
	uint32_t relay_ms;              // between them, the relay's clock
	uint32_t sent, received;        // up: by us until asked, and by the relay
	uint32_t passed, got;           // down: by the relay, and by us until answered
	uint8_t reported;               // frames of ours that are missing at the peer, in 1/200
};

// One-way delay above the minimum of the last 30 to 60 s.
struct judge_delay {
	bool begun;
	int32_t least[2]; // of this half minute, and the one before
	uint64_t since;
	uint32_t first;
	uint32_t queue_ms, before_ms; // at the last reading, and at the one before
};

struct judge {
	unsigned count; // of readings, at most JUDGE_READINGS; 0: nothing is known
	struct judge_reading readings[JUDGE_READINGS]; // the newest first
	struct judge_delay up, down;
};

// Adds a relay's answer. Starts afresh if its counts do not continue the earlier ones.
void judge_heard(struct judge *judge, const struct judge_reading *reading);
// Return the loss of the last seconds towards the relay and from it, in 1/200.
unsigned judge_up_missing(const struct judge *judge);
unsigned judge_down_missing(const struct judge *judge);

// Returns the queueing delay towards the relay in ms. Extrapolates growth since the last reading.
unsigned judge_up_queue(const struct judge *judge, uint64_t now_ms);

enum judge_part { JUDGE_UNKNOWN, JUDGE_UP, JUDGE_BEHIND };

// Returns the part of the path that lost most of the frames that the peer misses. Sets *missing to
// its loss in 1/200, which never exceeds the reported loss.
enum judge_part judge_loss(const struct judge *judge, unsigned *missing);
// Returns the part of the path that causes most of the reported queueing delay.
enum judge_part judge_queue(const struct judge *judge, unsigned reported_ms);
