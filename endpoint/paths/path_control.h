// SPDX-License-Identifier: BSD-3-Clause
// The reliable control channel inside a call's session. Messages are retransmitted until they are
// acknowledged, and are delivered once each, in any order. No I/O, no allocation; one thread at a
// time.
//
// A message is a control frame (path_frame.h) with an id, a type and a body. The caller chooses the
// network paths on which each frame is sent (paths_choose_control). An acknowledgement has type 0,
// the id of the acknowledged message, and no body. Acknowledgements are never retransmitted.
// Instead, the receiver acknowledges each copy of a message that it gets.
#pragma once

#include "endpoint/paths/path_frame.h"

#include <stddef.h>
#include <stdint.h>

enum {
	CONTROL_ACK = 0,    // the type of acknowledgements; the caller defines all other types
	CONTROL_QUEUE = 12, // limit of unacknowledged messages
	// The ids of all unacknowledged messages must lie within a range of this size.
	CONTROL_WINDOW = 64,
	CONTROL_REPEAT_MIN_MS = 100,
	CONTROL_REPEAT_MAX_MS = 1000,
};

#define CONTROL_NEVER UINT64_MAX

struct control_output {
	// Sends a control frame. If `everywhere` is true, send it on all of the call's network
	// paths, because an earlier copy may have been lost. paths_choose_control takes this flag
	// and returns the paths to use.
	void (*send)(void *context, uint16_t id, uint8_t type, const uint8_t *body, size_t size,
		bool everywhere);
	// Delivers a message from the peer, once.
	void (*message)(void *context, uint8_t type, const uint8_t *body, size_t size);
	// Reports that a message from control_send was acknowledged (`arrived`) or has timed out.
	// The message no longer counts against the limit CONTROL_QUEUE.
	void (*done)(void *context, uint16_t id, uint8_t type, bool arrived);
	void *context;
};

struct control_sending {
	bool used;
	uint16_t id;
	uint8_t type;
	uint16_t size;
	uint32_t wait_ms;
	uint64_t next_ms, give_up_ms;
	uint8_t body[FRAME_BODY_MAX];
};

// The state of one control channel, about 12 KiB.
struct control {
	struct control_output output;
	uint16_t next_id;
	struct control_sending sending[CONTROL_QUEUE];
	// A sliding window that detects duplicate messages from the peer:
	// - any: false until the first message is delivered.
	// - newest: the newest id that was delivered.
	// - delivered: bit n is set if the id `newest` - n was delivered.
	bool any;
	uint16_t newest;
	uint64_t delivered;
};

void control_start(struct control *control, struct control_output output);

// Sends a message now, and retransmits it until it is acknowledged or give_up_ms have passed. The
// interval starts at max(100 ms, 2 x rtt_ms), and grows by half each time, up to a second. Copies
// body. Returns the id (0 to 65535), -EMSGSIZE, -EINVAL for type 0, or -ENOBUFS if too many
// messages are unacknowledged.
int control_send(struct control *control, uint8_t type, const uint8_t *body, size_t size,
	uint32_t rtt_ms, uint32_t give_up_ms, uint64_t now_ms);

// Drops the unacknowledged messages of this type, which a newer message supersedes. Does not call
// `done`.
void control_cancel(struct control *control, uint8_t type);

// Handles a received FRAME_CONTROL frame: acknowledges and delivers its message. The callbacks may
// call control_send.
void control_received(struct control *control, const struct frame *frame);

// Retransmits all unacknowledged messages now. Call it when a path to the peer begins to work.
void control_again(struct control *control, uint64_t now_ms);

// Retransmits the messages that are due, and drops those that have timed out.
void control_tick(struct control *control, uint64_t now_ms);
uint64_t control_deadline(const struct control *control);

// Returns the number of unacknowledged messages.
unsigned control_pending(const struct control *control);
