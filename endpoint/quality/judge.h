// SPDX-License-Identifier: BSD-3-Clause
// Locates loss and delay on a call's path. The relay reports its packet counters (message MEASURED
// in docs/protocol/native.md), which describe the link between the relay and us. The peer's reports
// describe the whole path. Comparing both shows which part is at fault. No I/O; one thread at a
// time.
//
//     us == up ==> relay ==> peer         the peer reports its loss and queueing delay
//     us <= down = relay <== peer
//
// A relay can lie about its counts. False counts can shift the blame between the parts of the path.
// They cannot show more loss or delay than the peer reports.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { JUDGE_READINGS = 5 };

// One sample of our packet counters and the relay's. The counters wrap, so only differences matter.
struct judge_reading {
	// asked_ms: when we requested the relay's counters. answered_ms: when its answer arrived.
	// Both are on our clock.
	uint64_t asked_ms, answered_ms;
	uint32_t relay_ms; // the relay's clock when it answered
	// sent: packets that we had sent to the relay by asked_ms. received: how many of our
	// packets the relay has counted.
	uint32_t sent, received;
	// passed: packets that the relay has sent to us. got: how many of these had arrived by
	// answered_ms.
	uint32_t passed, got;
	uint8_t reported; // share of our frames that the peer reports as lost, in units of 0.5 %
};

// Tracks the queueing delay of one direction: the one-way delay above its minimum of the last 30 to
// 60 s.
struct judge_delay {
	bool begun;
	int32_t least[2]; // lowest delay in the current and in the previous 30 s, in ms
	uint64_t since;
	uint32_t first;
	// queue_ms: the queueing delay at the newest reading. before_ms: at the reading before it.
	uint32_t queue_ms, before_ms;
};

struct judge {
	unsigned count; // valid entries of `readings`; 0: nothing is known
	struct judge_reading readings[JUDGE_READINGS]; // the newest first
	struct judge_delay up, down;
};

// Adds a reading of the relay's packet counts. If a counter or the relay's clock has gone
// backwards, discards all earlier readings.
void judge_heard(struct judge *judge, const struct judge_reading *reading);
// Return the recent packet loss from us to the relay (up), and from the relay to us (down). The
// unit is 0.5 %.
unsigned judge_up_missing(const struct judge *judge);
unsigned judge_down_missing(const struct judge *judge);

// Returns the queueing delay towards the relay in ms. If the delay was growing at the last reading,
// the result includes its estimated growth since then.
unsigned judge_up_queue(const struct judge *judge, uint64_t now_ms);

enum judge_part { JUDGE_UNKNOWN, JUDGE_UP, JUDGE_BEHIND };

// Returns where most of our lost frames were lost: between us and the relay (JUDGE_UP), or between
// the relay and the peer (JUDGE_BEHIND). Sets *missing to that part's loss in units of 0.5 %, which
// never exceeds the loss that the peer reports.
enum judge_part judge_loss(const struct judge *judge, unsigned *missing);
// Returns the part of the path that causes most of `reported_ms`, the queueing delay that the peer
// reports.
enum judge_part judge_queue(const struct judge *judge, unsigned reported_ms);
