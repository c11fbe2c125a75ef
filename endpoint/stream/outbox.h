// SPDX-License-Identifier: BSD-3-Clause
// A send queue for datagrams that travel over TCP. Under congestion, TCP would deliver every
// datagram, but late. This queue drops old datagrams instead, because late voice is useless, and
// file transfers need packet loss as their signal to slow down. No I/O.
#pragma once

#include "lib/wire/native.h"
#include "lib/wire/stream.h"

enum {
	OUTBOX_PLACES = 64,
	OUTBOX_OLD_MS = 250,
	OUTBOX_PIECE = STREAM_NATIVE_HEADER + NATIVE_MESSAGE_MAX,
};

struct outbox {
	unsigned first, count;
	struct outbox_piece {
		uint64_t since;
		uint16_t size;
		// A 4-byte framing header with the datagram's length, followed by the datagram.
		uint8_t bytes[OUTBOX_PIECE];
	} places[OUTBOX_PLACES];
};

// Queues a datagram, and drops the oldest if the queue is full. Ignores empty and oversized ones.
void outbox_put(struct outbox *outbox, const void *data, size_t size, uint64_t now);
// Returns the next datagram to send, or NULL. The datagram stays queued until outbox_drop.
//
// Skips and discards datagrams that are older than OUTBOX_OLD_MS. Control messages for the relay
// (first byte NATIVE_FIRST_CONTROL) never expire.
const struct outbox_piece *outbox_next(struct outbox *outbox, uint64_t now);
void outbox_drop(struct outbox *outbox);
