// SPDX-License-Identifier: BSD-3-Clause
// Carries a thread's connections over the gap between two dataplanes. Meanwhile media is dropped,
// and requests are kept (requests.c). Afterwards the thread names each connection to its worker,
// which has restored the allocation from the ledger.
#include "front/private.h"

#include <sodium.h>

#include <stdlib.h>

// Leases and handles end with the dataplane, and a closed connection tells their clients at once.
void gap_begin(struct front *front)
{
	front->gap.lasts = true;
	front->gap.unnamed = 0;
	for (uint32_t i = 0; i < front->slots_used; i++) {
		struct client *client = front->slots[i];
		if (client && client->state == CLIENT_OPEN && client->kind == STREAM_NATIVE)
			clients_end(front, client, FRONT_COUNT_none);
	}
}

void gap_note_closed(struct front *front, const struct client *client)
{
	struct client *note = front->gap.lasts && client->until_ms ? malloc(sizeof(*note)) : NULL;
	if (!note)
		return;
	*note = (struct client){.next = front->gap.closed,
		.address = client->address,
		.port = client->port,
		.worker = client->worker,
		.listen = client->listen,
		.way = client->way};
	front->gap.closed = note;
}

// Follows the allocation to its new worker.
static void move(const struct front *front, struct client *client)
{
	if (client && front->links.workers > 0)
		client->worker = (uint16_t)front_next_worker(
			client->worker, front->links.workers, client->port);
}

void gap_end(struct front *front)
{
	front->gap.lasts = false;
	front->gap.unnamed = links_open(front) ? front->slots_used : 0;
	for (uint32_t i = 0; i < front->gap.unnamed; i++)
		move(front, front->slots[i]);
	while (front->gap.closed) {
		struct client *note = front->gap.closed;
		front->gap.closed = note->next;
		move(front, note);
		links_send(front, note, FRONT_CLOSED, NULL, 0);
		sodium_memzero(note, sizeof(*note));
		free(note);
	}
}

bool gap_work(struct front *front)
{
	for (unsigned i = 0; i < LOOP_BATCH && front->gap.unnamed > 0; i++, front->gap.unnamed--) {
		const struct client *client = front->slots[front->gap.unnamed - 1];
		if (!client || client->state != CLIENT_OPEN || client->kind != STREAM_TURN)
			continue;
		if (!links_have_room(front, client))
			return false; // until the next tick at the latest
		links_send(front, client, FRONT_KEPT, NULL, 0);
	}
	return front->gap.unnamed > 0;
}
