// SPDX-License-Identifier: BSD-3-Clause
// See open.h.

#include "dataplane/server/start/open.h"

#include "dataplane/port/eal.h"
#include "dataplane/port/kinds/fallback.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/server/mesh/site_settings.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/requests/guard_requests.h"
#include "dataplane/server/say.h"
#include "dataplane/table/ciphers.h"
#include "dataplane/table/client_index.h"
#include "dataplane/table/guard_rules.h"
#include "dataplane/table/next_hops.h"

#include <rte_common.h>
#include <rte_lcore.h>
#include <rte_memory.h>

#include <sys/random.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// ---- workers ----

static int make_worker(struct dataplane *dataplane, const struct eal *eal, uint16_t id)
{
	struct worker *worker = aligned_alloc(
		RTE_CACHE_LINE_SIZE, RTE_ALIGN_CEIL(sizeof(*worker), (size_t)RTE_CACHE_LINE_SIZE));
	if (!worker)
		return -ENOMEM;
	memset(worker, 0, sizeof(*worker));
	dataplane->workers[id] = worker;
	dataplane->worker_count = id + 1u;
	int socket = (int)rte_lcore_to_socket_id(eal->worker_lcores[id]);
	worker->id = id;
	worker->core = (uint16_t)eal->worker_cores[id];
	worker->relay_ports = dataplane->relay_ports;
	worker->next_hops = dataplane->next_hops;
	worker->client_index = dataplane->client_index;
	worker->limits = &dataplane->bandwidth.limits;
	worker->mappings = mappings_create(dataplane->config->dataplane.allocations,
		dataplane->config->dataplane.mappings, socket);
	worker->guard = guard_create(dataplane->config->dataplane.workers, socket);
	worker->machine = machine_create(&dataplane->doorbell, &dataplane->stop);
	return worker->mappings && worker->guard && worker->machine ? 0 : -ENOMEM;
}

// Unless it is configured; and two that share a core could leave nothing of it to others.
static void refuse_real_time(const struct dataplane *dataplane)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		for (unsigned other = 0; other < dataplane->worker_count; other++)
			if (!dataplane->config->dataplane.real_time ||
				(other != w && dataplane->workers[other]->core ==
						       dataplane->workers[w]->core))
				dataplane->workers[w]->machine->rest.real_time.refused = true;
}

static void tell_no_room(const struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	snprintf(error, DATAPLANE_ERROR_SIZE,
		"the tables for %u mappings and %u allocations on each of %u workers, %u leases "
		"and %u handles do not fit in memory; raise [dataplane] memory (%u MiB now) to %u, "
		"or lower one of these numbers",
		dataplane->config->dataplane.mappings, dataplane->config->dataplane.allocations,
		dataplane->config->dataplane.workers, dataplane->config->registration.leases,
		dataplane->config->registration.handles, dataplane->config->dataplane.memory,
		buffers_footprint(dataplane).ample_mib);
}

static int make_tables(
	struct dataplane *dataplane, const struct eal *eal, char error[static DATAPLANE_ERROR_SIZE])
{
	dataplane->relay_ports = relay_ports_create(&dataplane->publish.slots[0].addresses);
	dataplane->next_hops = next_hops_create_for(dataplane->config->dataplane.routes);
	dataplane->guard_rules = guard_rules_create();
	(void)ciphers_open(dataplane->config->dataplane.workers); // the CRC has a fallback
	int result = dataplane->relay_ports && dataplane->next_hops && dataplane->guard_rules
			     ? 0
			     : -ENOMEM;
	if (result == 0 && dataplane->config->dataplane.workers > 1) {
		dataplane->client_index = client_index_create(dataplane->config->dataplane.workers,
			dataplane->config->dataplane.allocations, SOCKET_ID_ANY);
		result = dataplane->client_index ? 0 : -ENOMEM;
	}
	for (uint16_t w = 0; result == 0 && w < dataplane->config->dataplane.workers; w++)
		result = make_worker(dataplane, eal, w);
	if (result)
		tell_no_room(dataplane, error);
	else
		refuse_real_time(dataplane);
	return result;
}

// After all else that takes memory, because leases take what room there is.
static int make_native_tables(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	int result = native_tables_open(dataplane, dataplane->config);
	if (result)
		tell_no_room(dataplane, error);
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		dataplane->workers[w]->leases = dataplane->leases;
		dataplane->workers[w]->handles = dataplane->handles;
	}
	return result;
}

// Frees all that open_ports has made. `successor`: see port_end.
static void close_ports(struct dataplane *dataplane, bool successor)
{
	for (unsigned p = 0; p < dataplane->port_count; p++)
		port_end(&dataplane->ports[p], successor);
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker *worker = dataplane->workers[w];
		machine_free(worker->machine);
		mappings_free(worker->mappings);
		guard_free(worker->guard);
		free(worker);
	}
	dataplane->worker_count = 0;
	relay_ports_free(dataplane->relay_ports);
	next_hops_free(dataplane->next_hops);
	client_index_free(dataplane->client_index);
	guard_rules_free(dataplane->guard_rules);
	dataplane->relay_ports = nullptr;
	dataplane->next_hops = nullptr;
	dataplane->client_index = nullptr;
	dataplane->guard_rules = nullptr;
	buffers_free(&dataplane->buffers);
}

// Chooses the ports again if one of them has to fall back. `error` is the message of the failed
// opening, or "".
static bool fall_back(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	struct fallback_reasons reasons = dataplane->fallback->reasons;
	bool falls_back = false;
	// A port with a cause of its own goes first, because that may explain the failure.
	for (unsigned blind = 0; blind <= (error[0] != '\0'); blind++)
		for (unsigned p = 0; !falls_back && p < dataplane->port_count; p++)
			falls_back = ports_must_fall_back(
				dataplane, &dataplane->ports[p], blind, &reasons, error);
	if (!falls_back)
		return false;
	dataplane_say(LOG_WARNING, "%s", error);
	error[0] = '\0';
	close_ports(dataplane, true);
	fallback_choose(dataplane->configured, &reasons, dataplane->fallback);
	return true;
}

// The tables come after the buffers, because a pool may have to be one piece.
static int open_ports(
	struct dataplane *dataplane, const struct eal *eal, char error[static DATAPLANE_ERROR_SIZE])
{
	for (;;) {
		ports_init(dataplane);
		if (fall_back(dataplane, error))
			continue;
		int result = ports_make(dataplane, error);
		if (result == 0 && make_tables(dataplane, eal, error) != 0)
			return -ENOMEM;
		if (result == 0)
			result = ports_start(dataplane, error);
		if (!fall_back(dataplane, error))
			return result;
	}
}

int dataplane_open(
	struct dataplane *dataplane, const struct eal *eal, char error[static DATAPLANE_ERROR_SIZE])
{
	const struct config *config = dataplane->config = &dataplane->fallback->config;
	dataplane->configured = dataplane->fallback->configured;
	dataplane->hugepages = eal->hugepages;
	for (unsigned w = 0; w < config->dataplane.workers; w++)
		dataplane->lcores[w] = eal->worker_lcores[w];
	dataplane->started_ms = dataplane_now_ms();
	dataplane_take_addresses(&dataplane->publish.slots[0].addresses, config);
	dataplane->publish.slots[0].may_rest = config->dataplane.idle == CONFIG_IDLE_SLEEP;
	dataplane->publish.slots[0].latency_us = config->dataplane.latency;
	if (getrandom(&dataplane->instance, sizeof(dataplane->instance), 0) !=
			sizeof(dataplane->instance) ||
		getrandom(dataplane->tag_key, sizeof(dataplane->tag_key), 0) !=
			sizeof(dataplane->tag_key) ||
		getrandom(dataplane->secret, sizeof(dataplane->secret), 0) !=
			sizeof(dataplane->secret))
		return -EIO;
	int result = open_ports(dataplane, eal, error);
	nic_queues_restore_unused();
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		char text[PORT_ERROR_SIZE];
		if (fallback_describe(dataplane->fallback, p, text))
			dataplane_say(LOG_WARNING, "%s", text);
	}
	if (result == 0)
		result = xdp_cache_arrange(dataplane, error, DATAPLANE_ERROR_SIZE);
	if (result == 0 && (result = guard_start(dataplane, config)))
		snprintf(error, DATAPLANE_ERROR_SIZE, "setting the rules of [guard]: %s",
			strerror(-result));
	if (result == 0)
		result = make_native_tables(dataplane, error);
	if (result)
		return result;
	publish_start(dataplane);
	recovery_begin(dataplane);
	return 0;
}

void dataplane_close(struct dataplane *dataplane)
{
	xdp_cache_close(dataplane);
	const bool successor = dataplane->restart.calls_wait && nic_queues_may_stay();
	close_ports(dataplane, successor);
	if (!successor)
		nic_queues_restore_all();
	site_settings_close(dataplane);
	native_tables_close(dataplane);
	explicit_bzero(dataplane->tag_key, sizeof(dataplane->tag_key));
	explicit_bzero(dataplane->secret, sizeof(dataplane->secret));
}
