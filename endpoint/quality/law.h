// SPDX-License-Identifier: BSD-3-Clause
// Congestion control for a call's voice. Every 100 ms, it looks at the loss and delay that the
// receiver reports. It then chooses the sender's quality level, which is a step of the bit rate
// (levels.h). No I/O; one thread at a time.
//
// - If a queue grows or persists at the path's bottleneck, the level falls at once.
// - If packets are lost without a queue, the sender sends each packet twice. This redundancy is
//   called "copies". The level falls if the copies would not fit otherwise.
// - After a period without a queue, the sender runs a "probe": for one second, it pads its packets
//   to the next level's bit rate. If no queue forms, the level rises.
//
// A probe starts only after a call of law_rise, because both ends must probe together (agree.h).
#pragma once

#include "endpoint/quality/bottleneck.h"
#include "endpoint/quality/drain.h"
#include "endpoint/quality/levels.h"

enum {
	LAW_EVERY_MS = BOTTLENECK_STEP_MS,
	// How long the sender tests the next level's bit rate with padding before it switches.
	LAW_PROBE_MS = 1000,
	LAW_QUEUE_UNKNOWN = 9999, // value of law_input.queue_ms if the delay is not known
	LAW_CALM_QUEUE_MS = 20,   // a shorter delay does not count as a queue
};

struct law_input {
	unsigned queue_ms; // queuing delay towards the receiver
	unsigned missing;  // share of frames lost in the last second, in units of 0.5 %
	unsigned rtt_ms;
	// Bits sent since the last law_step in addition to the regular voice packets. Examples are
	// connectivity checks, and duplicates sent on other paths.
	unsigned others;
	unsigned highest; // highest level that both ends want
	unsigned lowest;  // lowest level that both ends support
};

enum law_change {
	LAW_SAME,
	LAW_QUEUED, // the level fell, because a queue has formed
	// The sender has reduced its bit rate because of packet loss: it has lowered the level, or
	// stopped sending packets twice.
	LAW_DROPPED,
	LAW_LOSSY, // packets are now sent twice, because frames are being lost
	LAW_CLEAN, // packets are no longer sent twice
	LAW_ROSE,
	LAW_ASKED, // the level was moved into the range from law_input.lowest to law_input.highest
};

struct law {
	uint8_t level;
	bool copies;
	// True if the level may rise now. Start the rise with law_rise.
	bool ready;

	// The remaining members are private to law.c and law_loss.c.
	uint64_t rise_at; // time of the scheduled rise; 0: none
	// Since when there has been no queue and no change of the level.
	uint64_t calm_at;
	// Start of the waiting time (`wait_ms`) that must pass before the level may rise. A level
	// change or a failed probe restarts the wait.
	uint64_t still_at;
	uint64_t fall_at; // the level does not fall before this time
	// Reported loss is ignored until this time, because it concerns frames sent before the
	// level last fell.
	uint64_t lost_at;
	// When the level last rose or copies began; 0 if the level has fallen since.
	uint64_t risen_at;
	// When the sender reached a bit rate that had overloaded the path before; 0: not set. If
	// this rate works for 20 s, the path has gained capacity, so the sender halves its waiting
	// times between level rises.
	uint64_t wider_at;
	// Start of a 20 s probation for a newly raised level; 0: none. If loss increases during the
	// probation, the level falls again. Used only on a path that was overloaded before.
	uint64_t watch_at;
	// Expiry of a timer that fires every 60 s while the level stays the same. Each expiry
	// halves how long the sender must wait before it rises to this level again.
	uint64_t trust_at;
	// queued_at: since when a queue has persisted. lossy_at: since when frames are being lost.
	// clean_at: since when almost none are.
	uint64_t queued_at, lossy_at, clean_at;
	// Start of the check whether a higher bit rate causes loss; 0: no check is running. The
	// check starts when the level rises or copies begin.
	uint64_t faster_at;
	uint32_t ceiling;         // last rate that overloaded the path, in bits a second; 0: none
	uint32_t wait_ms[LEVELS]; // for each level, how long to wait before rising to it
	// Moving average of the reported loss. In units of 0.5 %, times 256.
	uint32_t missing_256;
	// Moving average of the loss while there is no queue, which estimates the path's random
	// loss. In units of 0.5 %, times 256.
	uint32_t chance_256;
	// The loss that the receiver last reported, in units of 0.5 %.
	uint16_t missing;
	// Loss before the bit rate last went up, in units of 0.5 %. Later loss is compared with it.
	uint16_t missing_then;
	// Sum and number of the loss samples taken after the bit rate last went up. Their average
	// shows whether the higher rate causes loss.
	uint32_t missing_sum;
	uint16_t missing_steps;
	// Estimated queueing delay from our recent extra packets, such as connectivity checks
	// (law_input.others). The receiver's reports do not show this delay yet.
	uint16_t others_ms;
	// True if the path's queue was growing at the previous call of law_step.
	bool grew;
	// True if a short burst of our own, such as a probe, may have caused the current queue.
	// Such a queue does not mean that the level is too high.
	bool left_over;
	// Peak queueing delay caused by a short burst of our own packets, such as a probe.
	uint16_t left_ms;
	// True while the sender suspends copies, to drain a queue that a probe or other extra
	// packets of ours have caused.
	bool paused;
	// Earliest time at which the sender may drop to the lowest level to empty a long queue
	// (drain.h).
	uint64_t drain_at;
	// The level that was in use before the sender dropped to the lowest one to empty a queue.
	uint8_t drained_level;
	bool drained_copies;
	struct drain drain;
	// The queueing delay at the time when a persistent queue last made the level fall; 0: none.
	// If more than half of it remains after the fall, the sender concludes that the path has
	// become longer and has no queue.
	uint16_t stayed_ms;
	// Under heavy loss, the sender runs a trial: it tests whether a lower level loses less.
	//   heavy_at  when the heavy loss began
	//   trial_at  when the trial began; 0 if none is running
	uint64_t heavy_at, trial_at;
	// The level to return to if a lower level does not reduce the heavy loss.
	uint8_t trial_level;
	uint16_t trial_missing, trial_steps;
	// Under heavy loss, the sender tries out a lower level. trial_sum: sum of the loss samples
	// during this trial. trial_arrived: the bit rate that reached the receiver before the
	// trial.
	uint32_t trial_sum, trial_arrived;
	// Saved value of `ceiling` (the rate that overloads the path) from before the sender tried
	// a lower level. It is restored if the lower level does not reduce the loss.
	uint32_t trial_ceiling;
	bool by_chance; // the loss is random: a lower level did not help
	struct bottleneck path;
};

void law_start(struct law *law, unsigned level, uint64_t now_ms);
// Updates law->level and law->copies from the receiver's latest report, and returns what has
// changed. Call it every LAW_EVERY_MS.
enum law_change law_step(struct law *law, const struct law_input *input, uint64_t now_ms);
// Schedules a rise to the next quality level at the time at_ms. The probe starts LAW_PROBE_MS
// before that time. If a rise is already scheduled, the earlier time wins. Has no effect at the
// highest level.
void law_rise(struct law *law, uint64_t at_ms);
// Returns true if our measurements allow us to accept the peer's proposal of a higher quality
// level.
bool law_could_rise(const struct law *law);
// Returns true if this rate, in bits a second, is known to overload the path.
bool law_is_too_much(const struct law *law, uint32_t rate);
// Cancels the rise that law_rise has scheduled. Call it if the peer will not raise its level.
void law_cancel_rise(struct law *law, uint64_t now_ms);
// Resets the measurements, because the call has switched to another network path. Set same_line if
// both paths use the same Internet connections at the two ends. What is known about the path's
// capacity is then kept.
void law_moved(struct law *law, bool same_line, uint64_t now_ms);
// Returns how many bytes of padding to add to a frame that is sent now. The result is 0 unless a
// probe for the next level is running.
unsigned law_padding_bytes(const struct law *law, uint64_t now_ms);
