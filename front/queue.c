// SPDX-License-Identifier: BSD-3-Clause
// See queue.h.
#include "front/queue.h"

#include <stdlib.h>
#include <string.h>

static thread_local size_t thread_bytes; // of all items, with their heads

static struct queue_item *item_new(struct queue *queue, uint32_t length, bool data, uint64_t now_ms)
{
	struct queue_item *item = malloc(sizeof(*item) + length);
	if (!item)
		return NULL;
	*item = (struct queue_item){.since_ms = now_ms, .length = length, .data = data};
	thread_bytes += sizeof(*item) + length;
	queue->answers += data ? 0 : length;
	return item;
}

static void item_free(struct queue *queue, struct queue_item *item)
{
	thread_bytes -= sizeof(*item) + item->length;
	queue->answers -= item->data ? 0 : item->length;
	explicit_bzero(item, sizeof(*item) + item->length);
	free(item);
}

// The oldest that may go: data of which nothing has been sent.
static struct queue_item **oldest_data(struct queue *queue)
{
	struct queue_item **link = queue->kept ? &queue->kept->next : &queue->first;
	while (*link && (!(*link)->data || (link == &queue->first && queue->sent > 0))) {
		queue->kept = *link;
		link = &(*link)->next;
	}
	return link;
}

static bool drop_one(struct queue *queue, uint32_t more, uint64_t now_ms)
{
	struct queue_item **link = oldest_data(queue), *item = *link;
	if (!item)
		return false;
	if (now_ms - item->since_ms >= (queue->is_late ? QUEUE_LATE_MS : QUEUE_BURST_MS))
		queue->is_late = true;
	else if (queue->bytes + more <= (thread_bytes < QUEUE_THREAD_MAX ? QUEUE_MAX : QUEUE_SHARE))
		return false;
	*link = item->next;
	if (queue->last == item)
		queue->last = queue->kept;
	queue->bytes -= item->length;
	item_free(queue, item);
	return true;
}

static unsigned drop(struct queue *queue, uint32_t more, uint64_t now_ms)
{
	unsigned dropped = 0;
	while (drop_one(queue, more, now_ms))
		dropped++;
	return dropped;
}

unsigned queue_expire(struct queue *queue, uint64_t now_ms)
{
	return drop(queue, 0, now_ms);
}

uint8_t *queue_add(
	struct queue *queue, uint32_t length, bool data, uint64_t now_ms, unsigned *dropped)
{
	if (!queue->first)
		queue->is_late = false;
	*dropped = drop(queue, length, now_ms);
	if (queue->answers + length > QUEUE_ANSWERS_MAX)
		return NULL;
	struct queue_item *item = item_new(queue, length, data, now_ms);
	if (!item)
		return NULL;
	if (queue->last)
		queue->last->next = item;
	else
		queue->first = item;
	queue->last = item;
	queue->bytes += length;
	return item->bytes;
}

static void first_done(struct queue *queue)
{
	struct queue_item *item = queue->first;
	queue->first = item->next;
	if (queue->kept == item)
		queue->kept = NULL;
	if (!queue->first)
		queue->last = NULL;
	queue->sent = 0;
	item_free(queue, item);
}

size_t queue_take(struct queue *queue, uint8_t *out, size_t room)
{
	size_t taken = 0;
	while (queue->first && taken < room) {
		const struct queue_item *item = queue->first;
		size_t part = item->length - queue->sent;
		if (part > room - taken)
			part = room - taken;
		memcpy(out + taken, item->bytes + queue->sent, part);
		taken += part;
		queue->sent += (uint32_t)part;
		queue->bytes -= (uint32_t)part;
		if (queue->sent == item->length)
			first_done(queue);
	}
	return taken;
}

bool queue_return(struct queue *queue, const uint8_t *bytes, size_t length)
{
	// What is left of the first one is sent first, so both become one.
	const struct queue_item *rest = queue->sent > 0 ? queue->first : NULL;
	const size_t left = rest ? rest->length - queue->sent : 0;
	struct queue_item *item = item_new(queue, (uint32_t)(length + left), false, 0);
	if (!item)
		return false;
	item->next = queue->first;
	memcpy(item->bytes, bytes, length);
	if (rest) {
		memcpy(item->bytes + length, rest->bytes + queue->sent, left);
		item->next = rest->next;
		if (queue->last == rest)
			queue->last = item;
		if (queue->kept == rest)
			queue->kept = item;
		item_free(queue, queue->first);
	}
	if (!queue->last)
		queue->last = item;
	queue->first = item;
	queue->sent = 0;
	queue->bytes += (uint32_t)length;
	return true;
}

void queue_clear(struct queue *queue)
{
	while (queue->first)
		first_done(queue);
	*queue = (struct queue){0};
}
