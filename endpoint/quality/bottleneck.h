// SPDX-License-Identifier: BSD-3-Clause
// Estimates the queuing delay and the throughput of a path's bottleneck, at the sender. No I/O; one
// thread at a time.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	BOTTLENECK_STEP_MS = 100,
	BOTTLENECK_SENT = 32, // steps of history in `sent`
};

struct bottleneck {
	uint16_t queue_ms[4];           // queuing delay of the last steps, the newest last
	uint8_t queues;                 // valid entries in queue_ms
	uint16_t own_ms;                // part of the reported delay that is not queuing
	uint32_t rtt_ms;                // lowest round-trip time seen
	uint32_t sent[BOTTLENECK_SENT]; // bits of the last steps; the newest is at sent_at
	uint8_t sent_at;
};

// Records all bits sent since the last call. Call it every BOTTLENECK_STEP_MS.
void bottleneck_sent(struct bottleneck *bottleneck, uint32_t bits, uint32_t rtt_ms);
// Records the queuing delay that the receiver reports. older: the report covers frames from before
// the last rate change, so its growth is ignored.
void bottleneck_queued(struct bottleneck *bottleneck, unsigned queue_ms, bool older);
// Discards the delay history. Call it for a step without a report.
void bottleneck_unknown(struct bottleneck *bottleneck);
// Counts the current queuing delay as base delay, because the path has become longer.
void bottleneck_longer(struct bottleneck *bottleneck);

// Returns the queuing delay in ms, or 0 if it is unknown.
unsigned bottleneck_queue(const struct bottleneck *bottleneck);
// Returns the previous step's queuing delay in ms, or 0 if it is unknown.
unsigned bottleneck_queue_before(const struct bottleneck *bottleneck);
// Returns the growth of the queuing delay, in ms a second.
int bottleneck_slope(const struct bottleneck *bottleneck);
// Returns true if the delay grows steadily. Growth in a single step is only a burst of cross
// traffic.
bool bottleneck_grows(const struct bottleneck *bottleneck);
// Returns the throughput since the queue formed, in bits a second, assuming no loss.
uint32_t bottleneck_carried(const struct bottleneck *bottleneck);
