// SPDX-License-Identifier: BSD-3-Clause
// Finds out which part of a relayed call's path causes loss or delay:
//
//   us <--- first part ---> relay <--- second part ---> peer
//
// The peer tells us the loss and delay of the whole path. The relay's packet counters give those of
// the first part (message MEASURED in docs/protocol/native.md). The difference belongs to the
// second part. "Up" means from us to the relay, and "down" from the relay to us.
// A "reading" is one sample of the relay's packet counters and clock, together with our own.
//
// A relay that lies about its counters can shift the blame between the two parts. It cannot make
// the total exceed what the peer reports. No I/O; one thread at a time.
#pragma once

#include <stdint.h>

enum { JUDGE_READINGS = 5 };

// One sample of our packet counters and the relay's. The counters wrap, so only differences matter.
struct judge_reading {
	// asked_ms: when we requested the relay's counters. answered_ms: when its answer arrived.
	// Both are on our clock.
	uint64_t asked_ms, answered_ms;
	uint32_t relay_ms; // the relay's clock when it answered
	// sent: packets that we had sent to the relay when we requested its counters. received: how
	// many of our packets the relay has counted.
	uint32_t sent, received;
	// passed: packets that the relay has sent to us. got: how many of these had arrived when we
	// received the relay's counters.
	uint32_t passed, got;
	// Loss from us to the peer, as the peer reports it, in units of 0.5 %.
	uint8_t reported;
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
