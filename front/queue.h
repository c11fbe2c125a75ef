// SPDX-License-Identifier: BSD-3-Clause
// What waits to be sent to one client. If its link is too slow, relayed datagrams are dropped by
// their age. Answers stay, because nobody sends them again. No I/O. A queue stays with one thread.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	// Data may wait this long, so that a burst such as a key frame arrives whole.
	QUEUE_BURST_MS = 1000,
	// If that was not enough, the link is too slow. This age then holds until the queue is
	// empty.
	QUEUE_LATE_MS = 250,
	// The sizes only bound the memory. Above them, the oldest data is dropped.
	QUEUE_MAX = 4 * 1024 * 1024,
	QUEUE_THREAD_MAX =
		64 * 1024 * 1024, // all queues of a thread; above it, each has QUEUE_SHARE
	QUEUE_SHARE = 64 * 1024,
	QUEUE_ANSWERS_MAX = 256 * 1024,
};

struct queue_item {
	struct queue_item *next;
	uint64_t since_ms;
	uint32_t length;
	bool data;
	uint8_t bytes[] __attribute__((counted_by(length)));
};

struct queue {
	struct queue_item *first, *last;
	struct queue_item *kept; // no item up to this one may be dropped; NULL: not known
	uint32_t bytes;
	uint32_t sent;    // of the first
	uint32_t answers; // bytes of the items that are no data
	bool is_late;     // QUEUE_LATE_MS holds
};

// Room for `length` bytes at the end, to be written by the caller. data: it may be dropped.
// *dropped: how many were, for this one or because of their age. NULL: no memory, or more answers
// wait than QUEUE_ANSWERS_MAX.
uint8_t *queue_add(
	struct queue *queue, uint32_t length, bool data, uint64_t now_ms, unsigned *dropped);
// Drops the data that is too old. Returns how many datagrams.
unsigned queue_expire(struct queue *queue, uint64_t now_ms);
// Copies up to `room` bytes to `out`, and forgets them. Returns how many.
size_t queue_take(struct queue *queue, uint8_t *out, size_t room);
// Puts bytes back in front that were taken and not sent. False: no memory.
bool queue_return(struct queue *queue, const uint8_t *bytes, size_t length);
// Wipes and frees all.
void queue_clear(struct queue *queue);
