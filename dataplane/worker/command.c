// SPDX-License-Identifier: BSD-3-Clause
// Command slots between main and one worker; see command.h.

#include "dataplane/worker/command.h"

#include "dataplane/stage/install.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/revoke.h"
#include "dataplane/stage/watch_count.h"
#include "dataplane/stage/worker.h"
#include "dataplane/stage/worker_settings.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/trunks.h"
#include "dataplane/worker/front.h"
#include "dataplane/worker/worker_machine.h"

#include <rte_prefetch.h>
#include <rte_ring.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int command_lane_create(struct command_lane *queue)
{
	memset(queue, 0, sizeof(*queue));
	// One more than the slots: an rte_ring of n holds n-1.
	queue->to_worker = machine_ring_create("to_worker", COMMAND_SLOTS * 2);
	queue->to_main = machine_ring_create("to_main", COMMAND_SLOTS * 2);
	queue->slots = calloc(COMMAND_SLOTS, sizeof(*queue->slots));
	queue->snapshot = calloc(COMMAND_SNAPSHOT_ITEMS, sizeof(*queue->snapshot));
	if (!queue->to_worker || !queue->to_main || !queue->slots || !queue->snapshot) {
		command_lane_free(queue);
		return -ENOMEM;
	}
	while (queue->free_count < COMMAND_SLOTS) {
		queue->free[queue->free_count] = &queue->slots[queue->free_count];
		queue->free_count++;
	}
	return 0;
}

void command_lane_free(struct command_lane *queue)
{
	if (queue->slots)
		explicit_bzero(queue->slots, COMMAND_SLOTS * sizeof(*queue->slots));
	if (queue->snapshot)
		explicit_bzero(queue->snapshot, COMMAND_SNAPSHOT_ITEMS * sizeof(*queue->snapshot));
	free(queue->slots);
	free(queue->snapshot);
	machine_ring_free(queue->to_worker);
	machine_ring_free(queue->to_main);
	memset(queue, 0, sizeof(*queue));
}

struct command *command_take(struct command_lane *queue)
{
	return queue->free_count ? queue->free[--queue->free_count] : NULL;
}

struct command *command_take_snapshot(struct command_lane *queue)
{
	struct command *command = queue->snapshot_taken ? NULL : command_take(queue);
	if (!command)
		return NULL;
	command->kind = COMMAND_SNAPSHOT;
	queue->snapshot_taken = true;
	return command;
}

void command_submit(struct command_lane *queue, struct command *command)
{
	int result = rte_ring_sp_enqueue(queue->to_worker, command);
	assert(result == 0);
	(void)result;
}

struct command *command_completed(struct command_lane *queue)
{
	void *command;
	return rte_ring_sc_dequeue(queue->to_main, &command) == 0 ? command : NULL;
}

void command_release(struct command_lane *queue, struct command *command)
{
	if (command->kind == COMMAND_SNAPSHOT) {
		explicit_bzero(queue->snapshot, COMMAND_SNAPSHOT_ITEMS * sizeof(*queue->snapshot));
		queue->snapshot_taken = false;
	}
	// The worker has wiped each other payload.
	if (command->kind == COMMAND_WATCH)
		explicit_bzero(command->payload, sizeof(struct api_watch_reading));
	explicit_bzero(command, offsetof(struct command, payload));
	queue->free[queue->free_count++] = command;
}

bool command_lane_idle(const struct command_lane *queue)
{
	return rte_ring_empty(queue->to_main);
}

static void use_settings(struct worker *worker, const struct worker_settings *settings)
{
	install_addresses(worker, &settings->addresses);
	worker->native = &settings->native;
	worker->blocked = settings->blocked;
	rest_allow(&worker->machine->rest, settings);
}

static int use_front(
	struct worker *worker, const struct command_front *front, struct command *command)
{
	worker->machine->fronts[command->id] = front->fronts ? &front->fronts[worker->id] : NULL;
	return front->fronts || install_end_front(worker, command->id, &command->position)
		       ? 0
		       : -EAGAIN;
}

static void execute(
	struct worker *worker, struct command_lane *queue, struct command *command, uint64_t now)
{
	switch ((enum command_kind)command->kind) {
	case COMMAND_INSTALL:
		command->result = install_execute(
			worker, command->type, command->payload, command->size, now);
		break;
	case COMMAND_SEND: {
		const struct api_packet_send *send = (const void *)command->payload;
		command->result =
			pipeline_send(worker, send, command->payload + sizeof(*send), now);
		break;
	}
	case COMMAND_SNAPSHOT:
		command->result = (int32_t)mappings_snapshot(worker->mappings, &command->position,
			queue->snapshot, COMMAND_SNAPSHOT_ITEMS, now);
		break;
	case COMMAND_END_ALL:
		command->result = install_end_some(worker, &command->position) ? 0 : -EAGAIN;
		break;
	case COMMAND_REVOKE: {
		const struct command_revoke *revoke = (const void *)command->payload;
		const bool done = revoke->lists
					  ? revoke_some(worker, revoke->lists, &command->position)
					  : install_end_some(worker, &command->position);
		command->result = done ? 0 : -EAGAIN;
		break;
	}
	case COMMAND_SETTINGS:
		use_settings(worker, ((const struct command_settings *)command->payload)->settings);
		command->result = 0;
		break;
	case COMMAND_DELIVER: {
		const struct api_native_deliver *deliver = (const void *)command->payload;
		command->result =
			pipeline_deliver(worker, deliver, command->payload + sizeof(*deliver), now);
		break;
	}
	case COMMAND_TRUNK: {
		const struct command_trunk *trunk = (const void *)command->payload;
		trunks_adopt(trunk->trunks, worker->id, trunk->slot, worker->addresses);
		command->result = 0;
		break;
	}
	case COMMAND_WATCH:
		command->result = watch_count_execute(worker, command->payload, now);
		return;
	case COMMAND_FRONT:
		command->result = use_front(worker, (const void *)command->payload, command);
		break;
	case COMMAND_TRUNK_SEND: {
		const struct api_trunk_send *send = (const void *)command->payload;
		command->result =
			pipeline_trunk_send(worker, send, command->payload + sizeof(*send), now);
		break;
	}
	}
	explicit_bzero(command->payload, command->size);
}

unsigned command_execute(
	struct worker *worker, struct command_lane *queue, uint64_t now, unsigned budget)
{
	if (rte_ring_empty(queue->to_worker))
		return 0;
	struct command *commands[COMMAND_SLOTS] = {NULL};
	unsigned count = rte_ring_sc_dequeue_burst(queue->to_worker, (void **)commands,
		budget < COMMAND_SLOTS ? budget : COMMAND_SLOTS, NULL);
	for (unsigned i = 0; i < count; i++) {
		assert(commands[i] != NULL); // nobody submits nothing
		if (i + 1 < count)
			rte_prefetch0(&commands[i + 1]->payload);
		execute(worker, queue, commands[i], now);
	}
	unsigned given = rte_ring_sp_enqueue_bulk(queue->to_main, (void **)commands, count, NULL);
	assert(given == count);
	(void)given;
	return count;
}
