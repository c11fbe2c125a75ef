// SPDX-License-Identifier: BSD-3-Clause
// Congestion control for voice (the control law). It chooses the sender's quality level (a step of
// the bit rate, levels.h), and whether packets are sent twice (copies). It evaluates the receiver's
// reports every 100 ms. "Queue" means packets that wait at the path's bottleneck. No I/O; one
// thread at a time.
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
	// Length of a probe: frames are padded to the next level's rate before a rise.
	LAW_PROBE_MS = 1000,
	LAW_QUEUE_UNKNOWN = 9999, // value of law_input.queue_ms if the delay is not known
	LAW_CALM_QUEUE_MS = 20,   // a shorter delay does not count as a queue
};

struct law_input {
	unsigned queue_ms; // queuing delay towards the receiver
	unsigned missing;  // share of frames lost in the last second, in units of 0.5 %
	unsigned rtt_ms;
	// Bits of extra traffic since the last law_step, such as path checks and duplicates on
	// other paths. The first transmission of each voice packet does not count.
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
	LAW_ASKED, // the level was moved into the range from law_input.lowest to law_input.highest
};

struct law {
	uint8_t level;
	bool copies;
	bool ready; // the level could rise: the caller may call law_rise

	// Members below are for law.c and law_loss.c.
	uint64_t rise_at; // time of the scheduled rise; 0: none
	uint64_t calm_at; // start of the current period without a queue or a change
	// When the wait for the next rise began, which is at the last level change or failed probe.
	uint64_t still_at;
	uint64_t fall_at; // the level does not fall before this time
	// Reported loss is ignored until this time, because it concerns frames sent before the
	// level last fell.
	uint64_t lost_at;
	// When the level last rose or copies began; 0 if the level has fallen since.
	uint64_t risen_at;
	// When the level rose to a rate that had overloaded the path earlier; 0 if it has not.
	uint64_t wider_at;
	// When the level rose on a path with a known rate limit (`ceiling`); 0 if it has not. For
	// 20 s from then, increased loss lowers the level again.
	uint64_t watch_at;
	// When the current level counts as stable, which shortens its entry in `wait_ms`.
	uint64_t trust_at;
	// queued_at: since when a queue has persisted. lossy_at: since when frames are being lost.
	// clean_at: since when almost none are.
	uint64_t queued_at, lossy_at, clean_at;
	// When the sending rate last went up, by a higher level or by copies. It returns to 0 once
	// the effect on loss has been measured.
	uint64_t faster_at;
	uint32_t ceiling;         // last rate that overloaded the path, in bits a second; 0: none
	uint32_t wait_ms[LEVELS]; // for each level, how long to wait before rising to it
	uint32_t missing_256;     // moving average of `missing`, times 256
	// Random loss: like missing_256, but measured only while there is no queue.
	uint32_t chance_256;
	uint16_t missing;      // loss in the last step, in units of 0.5 %
	uint16_t missing_then; // loss before the last probe, rise or start of copies
	// Sum of the samples of `missing` since the rate went up (`faster_at`). missing_steps is
	// the number of samples.
	uint32_t missing_sum;
	uint16_t missing_steps;
	// Queueing delay that our extra traffic (law_input.others) may have caused, and that the
	// receiver has not reported yet.
	uint16_t others_ms;
	bool grew; // the queue was growing in the previous step
	// True if the current queue may be left over from a probe or from extra traffic, so that
	// the level is not to blame.
	bool left_over;
	uint16_t left_ms; // peak delay of the queue that `left_over` refers to
	// True while copies are suspended, so that a left-over queue (`left_over`) can drain.
	bool paused;
	// Earliest time at which the sender may drop to the lowest level to empty a long queue
	// (drain.h).
	uint64_t drain_at;
	uint8_t drained_level; // the level before draining began
	bool drained_copies;
	struct drain drain;
	// Delay of the last queue that lowered the level because it did not go away; 0: none.
	uint16_t stayed_ms;
	// heavy_at: when heavy loss began. trial_at: when the sender began to test whether a lower
	// level reduces that loss, or 0.
	uint64_t heavy_at, trial_at;
	uint8_t trial_level; // the level before the test that began at `trial_at`
	uint16_t trial_missing, trial_steps;
	// trial_sum: sum of the loss samples during the test of a lower level. trial_arrived: bits
	// a second that reached the receiver before that test.
	uint32_t trial_sum, trial_arrived;
	uint32_t trial_ceiling; // `ceiling` before the test of a lower level
	bool by_chance;         // the loss is random: a lower level did not help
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
// Cancels the rise that law_rise has scheduled. Call it if the peer will not raise its level.
void law_cancel_rise(struct law *law, uint64_t now_ms);
// Discards the measurements after a path change. Set same_line if the old and the new path use the
// same access links. The known rate limit is then kept.
void law_moved(struct law *law, bool same_line, uint64_t now_ms);
// Returns how many bytes of padding to add to a frame that is sent now. The result is 0 unless a
// probe for the next level is running.
unsigned law_padding_bytes(const struct law *law, uint64_t now_ms);
