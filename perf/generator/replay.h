// SPDX-License-Identifier: BSD-3-Clause
// Records frames, and plays them in a loop into two memif ports. One thread.
//
// The generator must cost less than the device that it measures. So it writes only the first and
// the last bytes of a frame, which has zeros between them. A trial only counts the frames that
// return. replay_verify() reads them all, and is run before the trials.
//
// A frame that finds its ring full counts as sent and lost. A frame for which the generator was too
// late is not sent, and lowers the offered rate.
#pragma once

#include "perf/generator/flow_frames.h"
#include "perf/generator/memif_client.h"

enum { REPLAY_PORTS = 2, REPLAY_LINE = 64, REPLAY_TAIL = 8 };

typedef void replay_take(void *context, const uint8_t *frame, size_t length);

struct replay_port {
	struct memif_client client;
	struct flow_path path;
	struct replay_stain {
		uint16_t offset, length;
	} * stains; // of each slot: the bytes behind the head that are not zero
	uint8_t *heads;
	struct replay_frame {
		uint16_t length;
		bool has_tail;
		uint8_t tail[REPLAY_TAIL];
	} * frames;
	uint64_t *sent_at; // ns; of each burst of the recording
	unsigned count, next;
};

struct replay {
	// The caller sets these before replay_open().
	unsigned slots; // of each ring
	unsigned head;  // bytes that are kept of a frame's start: one or two REPLAY_LINE
	unsigned room;  // frames that each port can record
	void *context;
	// Returns the number of a frame that came back, or -1. NULL: trials measure no delay.
	long (*number_of)(const uint8_t *frame, size_t length);

	struct replay_port ports[REPLAY_PORTS];
	uint32_t *places; // by a frame's number: its index * REPLAY_PORTS + its port
	unsigned recorded;
	char extra[128]; // JSON members for the line of each trial
};

// Connects both ports. words: the socket's path and the device's MAC address of each.
// Like all functions here, it ends the program if it fails.
void replay_open(struct replay *replay, char *const words[static 2 * REPLAY_PORTS]);

// Sends a whole frame now, for set-up. Drops it if the ring is full.
void replay_send(struct replay *replay, unsigned port, const uint8_t *frame, size_t length);
// Passes the frames that have arrived to `take`. Returns their number.
unsigned replay_receive(struct replay *replay, replay_take *take_frame);

void replay_erase(struct replay *replay);
// Appends a frame to a port's recording. Frames are numbered from 0, over both ports.
void replay_record(struct replay *replay, unsigned port, const uint8_t *frame, size_t length);

// Plays each recorded frame once, and passes what returns to `check`. That function counts in
// *right the frames that are as they should be. Ends the program unless all are.
void replay_verify(struct replay *replay, replay_take *check, const uint64_t *right);
// Prints the line of a step that has verified the recording.
void replay_print_verified(const struct replay *replay);

// Runs a trial and prints its line of JSON (trial.h). Returns false if the step is none of these:
//
//   capacity=S          S seconds with a fixed number of frames in flight, after a warm-up
//   rate=R,seconds=S    R frames a second
bool replay_step(struct replay *replay, const char *step);
