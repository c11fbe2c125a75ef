// SPDX-License-Identifier: BSD-3-Clause
// See queue.h.
#include "endpoint/quic/queue.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum { CACHE_LINE = 64, PREFETCH_AHEAD = 3072 };

static uint8_t **block_of(struct queue *queue, uint64_t offset)
{
	return &queue->blocks[offset / QUEUE_BLOCK % QUEUE_BLOCKS];
}

// How much of `size` bytes stands in the block of the first one.
static size_t in_block(uint64_t offset, size_t size)
{
	const size_t room = QUEUE_BLOCK - (size_t)(offset % QUEUE_BLOCK);
	return size < room ? size : room;
}

// NULL: there is no memory.
static void *take_block(struct queue *queue)
{
	void *block = queue->unused;
	if (block == NULL)
		return malloc(QUEUE_BLOCK);
	memcpy(&queue->unused, block, sizeof(queue->unused));
	return block;
}

static void drop_block(struct queue *queue, uint8_t **block)
{
	if (*block == NULL)
		return;
	memcpy(*block, &queue->unused, sizeof(queue->unused));
	queue->unused = *block;
	*block = NULL;
}

size_t queue_room(const struct queue *queue)
{
	const size_t held = QUEUE_MAX - (size_t)(queue->end - queue->begin);
	const size_t ahead = QUEUE_AHEAD - (size_t)(queue->end - queue->passed);
	return held < ahead ? held : ahead;
}

size_t queue_write(struct queue *queue, const void *data, size_t size)
{
	const size_t room = queue_room(queue);
	size_t taken = 0;
	if (size > room)
		size = room;
	while (taken < size) {
		const size_t part = in_block(queue->end, size - taken);
		uint8_t **block = block_of(queue, queue->end);
		if (*block == NULL)
			*block = take_block(queue);
		if (*block == NULL)
			break;
		memcpy(*block + queue->end % QUEUE_BLOCK, (const uint8_t *)data + taken, part);
		queue->end += part;
		taken += part;
	}
	return taken;
}

unsigned queue_next(const struct queue *queue, struct queue_part parts[static 2])
{
	unsigned count = 0;
	for (uint64_t at = queue->passed; at < queue->end && count < 2; count++) {
		const size_t size = in_block(at, (size_t)(queue->end - at));
		const uint8_t *block = queue->blocks[at / QUEUE_BLOCK % QUEUE_BLOCKS];
		parts[count] = (struct queue_part){block + at % QUEUE_BLOCK, size};
		at += size;
	}
	return count;
}

// Prefetches as many bytes as have left, some packets ahead. They arrive while a packet is sealed.
void queue_passed(struct queue *queue, size_t size)
{
	const uint64_t ahead = queue->passed + PREFETCH_AHEAD;
	for (uint64_t at = ahead; at < ahead + size && at < queue->end; at += CACHE_LINE)
		__builtin_prefetch(*block_of(queue, at) + at % QUEUE_BLOCK);
	queue->passed += size;
}

void queue_acknowledged(struct queue *queue, uint64_t offset)
{
	if (offset <= queue->begin || offset > queue->passed)
		return;
	for (uint64_t at = queue->begin / QUEUE_BLOCK; at < offset / QUEUE_BLOCK; at++)
		drop_block(queue, &queue->blocks[at % QUEUE_BLOCKS]);
	queue->begin = offset;
}

void queue_free(struct queue *queue)
{
	for (unsigned i = 0; i < QUEUE_BLOCKS; i++)
		drop_block(queue, &queue->blocks[i]);
	while (queue->unused != NULL) {
		void *block = take_block(queue);
		sodium_memzero(block, QUEUE_BLOCK);
		free(block);
	}
	*queue = (struct queue){0};
}
