// SPDX-License-Identifier: BSD-3-Clause
// Holds each encoded voice packet until a fixed delay after its sound was captured. Speech takes
// longer to encode than silence, so the sending time would otherwise reveal when the user speaks.
#pragma once

#include "endpoint/voice/voice.h"

#include <string.h>

enum { HELD_MAX = 5 };

struct held_packet {
	uint64_t at_ms;  // when to send the packet
	unsigned frames; // in a two-party call: the packet's duration in units of 20 ms
	unsigned layer;  // in a group call: the packet's simulcast layer (quality level)
	size_t size;
	uint8_t payload[VOICE_PAYLOAD_MAX];
};

// The packets that wait for their sending time. A zeroed struct is an empty queue.
struct held {
	struct held_packet packets[HELD_MAX]; // the oldest first
	unsigned count;
};

// The callback that sends a held packet when it is due. The callback may discard all other held
// packets by zeroing their struct held.
typedef void held_send_fn(void *context, const struct held_packet *packet);

static inline void held_send_due(
	struct held *held, uint64_t now_ms, held_send_fn *send, void *context)
{
	while (held->count > 0 && held->packets[0].at_ms <= now_ms) {
		const struct held_packet first = held->packets[0];
		memmove(held->packets, held->packets + 1, --held->count * sizeof(first));
		send(context, &first);
	}
}

// Appends a packet. If the queue is full because the timer is late, first passes the oldest packets
// to `send`.
static inline void held_add(
	struct held *held, const struct held_packet *packet, held_send_fn *send, void *context)
{
	if (held->count == HELD_MAX)
		held_send_due(held, held->packets[0].at_ms, send, context);
	held->packets[held->count++] = *packet;
}

// Returns the earlier of two times: `latest_ms`, and the send time of the next queued packet. If
// the queue is empty, returns `latest_ms`.
static inline uint64_t held_next_ms(const struct held *held, uint64_t latest_ms)
{
	return held->count > 0 && held->packets[0].at_ms < latest_ms ? held->packets[0].at_ms
								     : latest_ms;
}
