// SPDX-License-Identifier: BSD-3-Clause
// The control law: chooses a sender's quality level, and whether packets are sent twice (copies).
// It looks at the receiver's reports each 100 ms. No I/O; one thread at a time.
//
//     fall     if a queue grows or persists, the level drops at once to fit the path's capacity
//     copies   on loss without a queue, each packet is sent twice, at a lower level if necessary
//     rise     after a calm period, padding raises the rate to the next level's for a second. If
//              no queue forms, the level rises
//
// The level rises only after the caller has called law_rise, because both ends must rise at the
// same time (agree.h).
#pragma once

#include "endpoint/quality/bottleneck.h"
#include "endpoint/quality/drain.h"
#include "endpoint/quality/levels.h"

enum {
	LAW_EVERY_MS = BOTTLENECK_STEP_MS,
	LAW_PROBE_MS = 1000,      // how long frames are padded before a rise
	LAW_QUEUE_UNKNOWN = 9999, // value of law_input.queue_ms if the delay is not known
	LAW_CALM_QUEUE_MS = 20,   // a shorter delay does not count as a queue
};

struct law_input {
	unsigned queue_ms; // queuing delay towards the receiver
	unsigned missing;  // share of frames lost in the last second, in units of 0.5 %
	unsigned rtt_ms;
	// Bits sent since the last law_step, not counting the first copy of each voice packet.
	unsigned others;
	unsigned highest; // highest level that both ends want
	unsigned lowest;  // lowest level that both ends support
};

enum law_news {
	LAW_SAME,
	LAW_QUEUED,  // the level fell, because a queue has formed
	LAW_DROPPED, // the level fell, because sending packets twice has increased the loss
	LAW_LOSSY,   // packets are now sent twice, because frames are being lost
	LAW_CLEAN,   // packets are no longer sent twice
	LAW_ROSE,
	LAW_ASKED, // law_input.highest or law_input.lowest has changed
};

struct law {
	uint8_t level;
	bool copies;
	bool ready; // the level could rise: the caller may call law_rise

	// Members below are for law.c and law_loss.c.
	uint64_t rise_at;  // time of the scheduled rise; 0: none
	uint64_t calm_at;  // start of the current period without a queue or a change
	uint64_t still_at; // start of the wait before a rise: the last level change or failed probe
	uint64_t fall_at;  // the level does not fall before this time
	// Loss is ignored until then, because it predates the last fall of the level.
	uint64_t lost_at;
	uint64_t risen_at; // when the level last rose, if it has not fallen since; else 0
	uint64_t wider_at; // when the level rose to a rate that had overloaded the path; 0: none
	// Start of the longer check for loss after a rise on a limited path; 0: none.
	uint64_t watch_at;
	uint64_t trust_at;                      // when the level will count as stable
	uint64_t queued_at, lossy_at, clean_at; // since when there is a queue, loss, or no loss
	// When the rate went up, by a higher level or by copies, while the effect is still being
	// measured. Otherwise 0.
	uint64_t faster_at;
	uint32_t ceiling; // last rate that overloaded the path; 0: none
	uint32_t wait_ms[LEVELS];
	uint32_t missing_256;  // smoothed loss, times 256
	uint32_t chance_256;   // smoothed loss times 256, measured only while there is no queue
	uint16_t missing;      // loss in the last step, in units of 0.5 %
	uint16_t missing_then; // loss when a probe or copies began
	// Sum of the `missing_steps` loss samples since the probe or copies began.
	uint32_t missing_sum;
	uint16_t missing_steps;
	// Delay that law_input.others may add, and that no report shows yet.
	uint16_t others_ms;
	bool grew;        // the queue was growing in the previous step
	bool left_over;   // a probe or our other packets may have caused the queue, not the level
	uint16_t left_ms; // peak delay of the queue that `left_over` refers to
	bool paused;      // packets are not sent twice until the `left_over` queue is gone
	// Before this time, the level is not lowered just to drain a queue (drain.h).
	uint64_t drain_at;
	uint8_t drained_level; // the level before draining began
	bool drained_copies;
	struct drain drain;
	uint16_t stayed_ms; // delay of the standing queue that last caused a fall; 0: none
	// heavy_at: when heavy loss began. trial_at: when the sender began to test whether a lower
	// level reduces that loss, or 0.
	uint64_t heavy_at, trial_at;
	uint8_t trial_level; // the level before that test of a lower level
	uint16_t trial_missing, trial_steps;
	uint32_t trial_sum, trial_arrived; // trial_arrived: bits a second received before the trial
	uint32_t trial_ceiling;            // `ceiling` before the trial
	bool by_chance;                    // the loss is random: a lower level did not help
	struct bottleneck path;
};

void law_start(struct law *law, unsigned level, uint64_t now_ms);
// Updates law->level and law->copies from the receiver's latest report, and returns what has
// changed. Call it every LAW_EVERY_MS.
enum law_news law_step(struct law *law, const struct law_input *input, uint64_t now_ms);
// Schedules a rise to the next quality level at at_ms, unless the level is the highest. The probe
// with padded frames starts LAW_PROBE_MS earlier. If both ends have proposed a time, the earlier
// time counts.
void law_rise(struct law *law, uint64_t at_ms);
// Returns true if our measurements allow us to accept the peer's proposal of a higher quality
// level.
bool law_could_rise(const struct law *law);
// Returns true if this rate, in bits a second, is known to overload the path.
bool law_is_too_much(const struct law *law, uint32_t rate);
// Cancels a scheduled rise, because the peer does not rise.
void law_cancel_rise(struct law *law, uint64_t now_ms);
// Discards the measurements after a path change. same_line: keeps the known rate limit, because
// both paths use the same access links.
void law_moved(struct law *law, bool same_line, uint64_t now_ms);
// Returns the bytes of padding for a frame that is sent now.
unsigned law_padding_bytes(const struct law *law, uint64_t now_ms);
