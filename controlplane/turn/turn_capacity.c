// SPDX-License-Identifier: BSD-3-Clause
// How many allocations the relay can hold: the lowest of its limits. A client cannot choose its
// worker, so only workers that receive packets count, and the fullest of them decides once it is
// half full.
#include "controlplane/turn/turn_service.h"

#include "controlplane/link/dataplane_link.h"

#include <string.h>
#include <sys/param.h>

static uint64_t free_places(const struct api_worker *worker, uint64_t mappings)
{
	const uint64_t used = MIN(MAX(worker->permissions, worker->channels), mappings);
	uint64_t by_mappings = mappings - used;
	// From half of the table on, the average is a fair guess for the next allocations.
	if (used > mappings / 2)
		by_mappings = by_mappings * worker->allocations / used;
	return MIN(worker->allocations_max - MIN(worker->allocations, worker->allocations_max),
		by_mappings);
}

static void take_worker(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	struct turn_tables *sum = &turn->tables_coming;
	const struct config *config = turn->context->config;
	struct api_worker worker;
	if (answer->last) {
		turn->tables = answer->result == 0 ? *sum : (struct turn_tables){0};
		*sum = (struct turn_tables){0};
		return;
	}
	memcpy(&worker, answer->payload, sizeof(worker));
	sum->allocations += worker.allocations;
	if (worker.queues == 0 && config->dataplane.ports[0].type != CONFIG_PORT_SOCKET)
		return;
	const uint64_t places = free_places(&worker, config->dataplane.mappings);
	sum->free += places;
	sum->is_crowded |= places <= worker.allocations;
	if (sum->receivers++ == 0 || places < sum->least_free)
		sum->least_free = places;
}

static void take_open_files(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	struct api_open_files files = {UINT64_MAX};
	if (answer->result == 0 && answer->size == sizeof(files))
		memcpy(&files, answer->payload, sizeof(files));
	turn->by_open_files = files.allocations_max;
}

void turn_capacity_look(void *self)
{
	struct turn_service *turn = self;
	dataplane_link_request(turn->context->link, API_OPEN_FILES, NULL, 0, take_open_files, turn);
	dataplane_link_request(turn->context->link, API_WORKERS, NULL, 0, take_worker, turn);
}

struct turn_capacity turn_capacity_of(
	const struct turn_service *turn, const struct turn_usage *usage)
{
	const struct config *config = turn->context->config;
	const struct api_hello_answer *hello = &turn->context->hello;
	const struct turn_tables *tables = &turn->tables;
	const uint64_t ports =
		usage->allocations + usage->family_free[config_default_family(config) == NET_IPV6];
	const uint64_t places =
		tables->is_crowded ? tables->receivers * tables->least_free : tables->free;
	struct turn_capacity lowest = {tables->receivers
					       ? tables->allocations + places
					       : (uint64_t)hello->workers * hello->allocations_max,
		TURN_FULL "[dataplane] allocations and mappings"};
	if (turn->by_open_files <= lowest.allocations)
		lowest = (struct turn_capacity){
			turn->by_open_files, TURN_FULL "the open files of relay-dataplane"};
	if (ports <= lowest.allocations)
		lowest = (struct turn_capacity){ports, TURN_FULL "[address] relay-ports"};
	const uint64_t quota = config->turn.total_quota + usage->of_probe;
	if (config->turn.total_quota && quota <= lowest.allocations)
		lowest = (struct turn_capacity){quota, TURN_FULL "[turn] total-quota"};
	return lowest;
}

struct turn_capacity turn_capacity_shown(
	const struct turn_service *turn, const struct turn_usage *usage)
{
	const struct service_context *context = turn->context;
	const struct turn_capacity lowest = turn_capacity_of(turn, usage);
	struct service_health health = {0};
	uint64_t by_front = UINT64_MAX;

	context->ask_health(context->node, &health);
	// The front's count may be a second old.
	const uint64_t used = MIN(health.connections.used, usage->allocations),
		       most = health.connections.most;
	if (most != 0 && !context->config->turn.udp)
		by_front = usage->allocations - used + most;
	else if (most != 0 &&
		 used > most / 2) // the next clients are assumed to choose TCP as often
		by_front = usage->allocations * most / used;
	return by_front < lowest.allocations
		       ? (struct turn_capacity){by_front, health.connections.full}
		       : lowest;
}
