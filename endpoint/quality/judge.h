// SPDX-License-Identifier: BSD-3-Clause
// Locates loss and delay on a call's path. The relay's counts (MEASURED in docs/protocol/native.md)
// describe the link between it and us. The receiver's reports describe the whole path. Comparing
// both shows which part is at fault. No I/O; one thread at a time.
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
	uint64_t asked_ms, answered_ms; // when we asked the relay and got its answer, on our clock
	uint32_t relay_ms;              // the relay's clock when it answered
	// Uplink packets that we sent until asked_ms, and that the relay got.
	uint32_t sent, received;
	uint32_t passed, got; // downlink packets that the relay sent, and we got until answered_ms
	uint8_t reported; // share of our frames that the peer reports as lost, in units of 0.5 %
};

// Tracks the queueing delay of one direction: the one-way delay above its minimum of the last 30 to
// 60 s.
struct judge_delay {
	bool begun;
	int32_t least[2]; // lowest delay in the current and in the previous 30 s, in ms
	uint64_t since;
	uint32_t first;
	uint32_t queue_ms, before_ms; // queueing delay at the last reading, and at the one before
};

struct judge {
	unsigned count; // valid entries of `readings`; 0: nothing is known
	struct judge_reading readings[JUDGE_READINGS]; // the newest first
	struct judge_delay up, down;
};

// Adds a reading of the relay's packet counts. If the counts do not continue the earlier readings,
// discards those readings.
void judge_heard(struct judge *judge, const struct judge_reading *reading);
// Return the recent packet loss from us to the relay (up), and from the relay to us (down). The
// unit is 0.5 %.
unsigned judge_up_missing(const struct judge *judge);
unsigned judge_down_missing(const struct judge *judge);

// Returns the queueing delay towards the relay in ms. Extrapolates growth since the last reading.
unsigned judge_up_queue(const struct judge *judge, uint64_t now_ms);

enum judge_part { JUDGE_UNKNOWN, JUDGE_UP, JUDGE_BEHIND };

// Returns the part of the path that has lost most of our lost frames: our uplink, or the part
// behind the relay. Sets *missing to that part's loss in units of 0.5 %, which never exceeds the
// loss that the peer reports.
enum judge_part judge_loss(const struct judge *judge, unsigned *missing);
// Returns the part of the path that causes most of the reported queueing delay.
enum judge_part judge_queue(const struct judge *judge, unsigned reported_ms);
