// SPDX-License-Identifier: BSD-3-Clause
// What waits to be sent to one client. A client that reads too slowly loses relayed datagrams, the
// oldest first, as it would by UDP. Answers stay, because nobody sends them again. No I/O.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	QUEUE_MAX = 64 * 1024, // bytes; above that data is dropped
	QUEUE_AGE_MS = 250,    // the same of older data
	QUEUE_ANSWERS_MAX = 256 * 1024,
};

struct queue_item {
	struct queue_item *next;
	uint64_t since_ms;
	uint32_t length;
	bool data;
	uint8_t bytes[];
};

struct queue {
	struct queue_item *first, *last;
	struct queue_item *kept; // no item up to this one may be dropped; NULL: not known
	uint32_t bytes;
	uint32_t sent; // of the first
};

// Room for `length` bytes at the end, to be written by the caller. data: it may be dropped.
// *dropped: how many were, for this one or because of their age. NULL: no memory, or more answers
// wait than QUEUE_ANSWERS_MAX.
uint8_t *queue_add(
	struct queue *queue, uint32_t length, bool data, uint64_t now_ms, unsigned *dropped);
// Copies up to `room` bytes to `out`, and forgets them. Returns how many.
size_t queue_take(struct queue *queue, uint8_t *out, size_t room);
// Puts bytes back in front that were taken and not sent. False: no memory.
bool queue_return(struct queue *queue, const uint8_t *bytes, size_t length);
// Wipes and frees all.
void queue_clear(struct queue *queue);
