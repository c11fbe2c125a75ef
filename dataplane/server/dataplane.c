// SPDX-License-Identifier: BSD-3-Clause
// What all parts of the server ask of the dataplane; see dataplane.h.

#include "dataplane/server/dataplane.h"

#include "lib/wire/stun_ports.h"

#include <rte_launch.h>

#include <stdio.h>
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
