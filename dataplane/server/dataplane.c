// SPDX-License-Identifier: BSD-3-Clause
// Making the dataplane and taking it down; see dataplane.h.

#include "dataplane/server/dataplane.h"

#include "dataplane/port/eal.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/server/requests/guard_requests.h"
#include "dataplane/server/port_fallback.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/mesh/site_settings.h"
#include "dataplane/table/client_index.h"
#include "dataplane/table/guard_rules.h"
#include "dataplane/table/next_hops.h"
#include "lib/wire/stun_ports.h"
#include "dataplane/table/ciphers.h"

#include <rte_common.h>
#include <rte_launch.h>
#include <rte_lcore.h>
#include <rte_memory.h>

#include <sys/random.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint32_t dataplane_drain_left(const struct dataplane *dataplane)
{
	const struct drain *drain = &dataplane->drain;
	if (!drain->on || !drain->has_deadline)
		return UINT32_MAX;
	uint64_t now = dataplane_now_ms();
	return now >= drain->deadline_ms ? 0 : (uint32_t)(drain->deadline_ms - now);
}

void dataplane_take_addresses(struct node_addresses *out, const struct config *config)
{
	out->listen_count = config->address.listen_count;
	out->shared_count = (uint16_t)(out->listen_count - config_own_count(config));
	out->entrance_count = (uint16_t)config->address.entrance_count;
	for (unsigned i = 0; i < out->listen_count; i++) {
		out->listen[i] = config->address.listen[i];
		if (!config_is_native(config, i))
			out->turn_only |= (uint16_t)(1u << i);
		if (config_role_of(config, i) == CONFIG_ROLE_UNLISTED)
			out->unlisted |= (uint16_t)(1u << i);
	}
	own_addresses_index(out);
	out->port = config->address.port;
	out->alternate_port = config->address.alternate_port;
	out->second_port = config->address.alternate_port != CONFIG_ALTERNATE_PORT;
	out->stun_ports = (uint16_t)config->address.stun_ports;
	out->relay_first = config->address.relay_first;
	out->channel_last = config->turn.channel_last;
	out->no_stun_by_udp = !config->turn.stun || !config->turn.udp;
	out->no_stun_by_front = !config->turn.stun;
	out->relay_last = config->address.relay_last;
	for (unsigned i = 0; i < out->listen_count; i++)
		out->behaviour_discovery |= own_address_other(out, i) != OWN_ADDRESS_NONE;
}

struct steer_config dataplane_steering(const struct dataplane *dataplane)
{
	const struct node_addresses *addresses = &publish_current(dataplane)->addresses;
	struct steer_config out = {
		.address_count = addresses->listen_count,
		.listen_port = addresses->port,
		.alternate_port = own_has_alternate(addresses) ? addresses->alternate_port : 0,
		.stun_first = (uint16_t)stun_ports_first(addresses->port),
		.stun_count = addresses->stun_ports,
		.relay_first = addresses->relay_first,
		.relay_last = addresses->relay_last,
	};
	memcpy(out.addresses, addresses->listen,
		addresses->listen_count * sizeof(*addresses->listen));
	return out;
}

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
		ports_footprint(dataplane).ample_mib);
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

enum tables { TABLES_NONE, TABLES_MADE, TABLES_FAILED };

// Opens the ports. The tables are made once, after the first buffers.
static int open_ports(struct dataplane *dataplane, const struct eal *eal, enum tables *tables,
	char error[static DATAPLANE_ERROR_SIZE])
{
	int result = ports_make(dataplane, error);
	if (result == 0 && *tables == TABLES_NONE) {
		result = make_tables(dataplane, eal, error);
		*tables = result ? TABLES_FAILED : TABLES_MADE;
	}
	if (result == 0)
		result = ports_start(dataplane, error);
	return result ? result : ports_share(dataplane, error);
}

static int open_ports_or_fall_back(
	struct dataplane *dataplane, const struct eal *eal, char error[static DATAPLANE_ERROR_SIZE])
{
	enum tables tables = TABLES_NONE;
	port_fallback_if_due(dataplane);
	const int result = open_ports(dataplane, eal, &tables, error);
	if (tables == TABLES_FAILED)
		return result;
	if (result ? !port_fallback_after_failure(dataplane, error)
		   : !port_fallback_if_due(dataplane))
		return result;
	error[0] = '\0';
	ports_close(dataplane);
	memset(dataplane->ports, 0, sizeof(dataplane->ports));
	dataplane->port_count = 0;
	buffers_free(&dataplane->buffers);
	return open_ports(dataplane, eal, &tables, error);
}

int dataplane_open(struct dataplane *dataplane, const struct config *config, const struct eal *eal,
	char error[static DATAPLANE_ERROR_SIZE])
{
	dataplane->config = config;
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
	nic_queues_begin(config->node.run);
	int result = open_ports_or_fall_back(dataplane, eal, error);
	nic_queues_restore_unused();
	if (result == 0 && (result = guard_start(dataplane, config)))
		snprintf(error, DATAPLANE_ERROR_SIZE, "setting the rules of [guard]: %s",
			strerror(-result));
	if (result == 0)
		result = make_native_tables(dataplane, error);
	if (result == 0)
		publish_start(dataplane);
	return result;
}

static int run_worker(void *worker)
{
	return worker_run(worker);
}

int dataplane_launch(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	dataplane->launched = true;
	dataplane->launches++;
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		int result = rte_eal_remote_launch(
			run_worker, dataplane->workers[w], dataplane->lcores[w]);
		if (result) {
			snprintf(error, DATAPLANE_ERROR_SIZE, "starting worker %u: %s", w,
				strerror(-result));
			return result;
		}
	}
	return 0;
}

void dataplane_stop(struct dataplane *dataplane)
{
	if (!dataplane->launched)
		return;
	atomic_store(&dataplane->stop, true);
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		doorbell_ring(&dataplane->workers[w]->machine->rest.bell);
	rte_eal_mp_wait_lcore();
	atomic_store(&dataplane->stop, false);
	dataplane->launched = false;
}

void dataplane_close(struct dataplane *dataplane)
{
	xdp_cache_close(dataplane);
	ports_close(dataplane);
	nic_queues_restore_all();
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
	site_settings_close(dataplane);
	guard_rules_free(dataplane->guard_rules);
	native_tables_close(dataplane);
	buffers_free(&dataplane->buffers);
	explicit_bzero(dataplane->tag_key, sizeof(dataplane->tag_key));
	explicit_bzero(dataplane->secret, sizeof(dataplane->secret));
}
