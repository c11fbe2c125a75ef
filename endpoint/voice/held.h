// SPDX-License-Identifier: BSD-3-Clause
// Holds encoded packets until a fixed time after their beat. Speech takes longer to encode than
// silence, and a packet's time on the wire must not tell which it is.
#pragma once

#include "endpoint/voice/voice.h"

#include <string.h>

enum { HELD_MAX = 5 };

struct held_packet {
	uint64_t at_ms;  // to be sent
	unsigned frames; // in a call: of 20 ms
	unsigned layer;  // in a room
	size_t size;
	uint8_t payload[VOICE_PAYLOAD_MAX];
};

// Zeros are an empty queue.
struct held {
	struct held_packet packets[HELD_MAX]; // in order
	unsigned count;
};

// May empty the queue.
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

// Appends a packet. If a late timer has filled the queue, the oldest packets leave at once.
static inline void held_add(
	struct held *held, const struct held_packet *packet, held_send_fn *send, void *context)
{
	if (held->count == HELD_MAX)
		held_send_due(held, held->packets[0].at_ms, send, context);
	held->packets[held->count++] = *packet;
}

// Returns the time of the first packet, or latest_ms if that is earlier.
static inline uint64_t held_next_ms(const struct held *held, uint64_t latest_ms)
{
	return held->count > 0 && held->packets[0].at_ms < latest_ms ? held->packets[0].at_ms
								     : latest_ms;
}
