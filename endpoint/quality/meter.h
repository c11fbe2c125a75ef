// SPDX-License-Identifier: BSD-3-Clause
// Measures the loss and the queueing delay of incoming frames, for the quality reports that go back
// to the sender. No I/O; one thread at a time.
//
// The queueing delay is the current one-way delay minus the last minute's minimum, so the two
// clocks need not agree. To filter out jitter, the meter takes the lowest delay of the last few
// frames as the current delay.
#pragma once

#include <stdint.h>

enum {
	METER_PATHS = 4,
	// The last minute's minimum delay is tracked in this many intervals of 6 s.
	METER_PIECES = 10,
	METER_RECENT = 8,
	// How many recent frame numbers the meter remembers as received or missing. Each number
	// stands for 20 ms of audio. Must be a power of two.
	METER_NUMBERS = 128,
};

// The one-way delays of one path, in ms, relative to the delay of the path's first frame.
struct meter_path {
	bool begun;
	uint16_t first;              // our clock minus the sender's timestamp, for the first frame
	uint16_t size;               // current size of the frames on this path, in bytes
	int32_t least[METER_PIECES]; // lowest delay in each 6 s interval; INT32_MAX: no frame
	// Arrival time of the path's newest frame, in units of 6 s.
	uint64_t piece;
	struct {
		uint64_t at;
		int32_t delay;
	} recent[METER_RECENT];
	unsigned next;
};

struct meter {
	bool begun;
	// newest: the highest frame number received. since: the frame number at which counting
	// began.
	uint32_t newest, since;
	uint8_t came[METER_NUMBERS];
	unsigned path; // the path on which the newest frame arrived
	struct meter_path paths[METER_PATHS];
};

struct meter_frame {
	unsigned path; // id of the network path, from the frame's header; below METER_PATHS
	// Audio timestamp of the frame's start, in units of 20 ms.
	uint32_t number;
	uint8_t numbers; // the frame's duration in units of 20 ms, 1 to 6
	// The frame's bytes without padding. Larger frames take longer to transmit, and the meter
	// must not take that for a queue.
	uint16_t size;
	uint16_t clock_ms;
};

// Records a received frame.
void meter_heard(struct meter *meter, const struct meter_frame *frame, uint64_t now_ms);
// meter_missing returns the loss of the last second, in units of 0.5 %. meter_queue returns the
// queueing delay in units of 4 ms, or REPORT_UNKNOWN.
uint8_t meter_missing(const struct meter *meter);
uint8_t meter_queue(const struct meter *meter, uint64_t now_ms);
// Sets *out to our clock minus the sender's clock, in ms modulo 65536. The value includes the
// lowest one-way delay of the last minute. Returns false if the difference is not known yet.
bool meter_clock(const struct meter *meter, uint16_t *out);
