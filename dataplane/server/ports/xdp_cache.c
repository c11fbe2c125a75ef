// SPDX-License-Identifier: BSD-3-Clause
// See xdp_cache.h.

#include "dataplane/server/ports/xdp_cache.h"

#include "dataplane/port/kind.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/say.h"
#include "dataplane/table/cached_channels.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

// A program does not learn that its frame was lost. So `auto` takes only the way that each driver
// with XDP has: back out of the same card. A veth loses frames unless its far end has NAPI.
static bool is_wanted(const struct dataplane *dataplane, const struct port *port)
{
	const enum config_switch asked = dataplane->config->dataplane.channel_cache;
	if (port->away || asked == CONFIG_NO || (asked == CONFIG_AUTO && !port->card))
		return false;
	// Generic XDP sends the received skb, with a VLAN tag or a checksum offset that is then
	// wrong.
	return port->kind->lends_pool && !(port->zero_copy & 1) &&
	       steer_runs_in_driver(port->interface_index);
}

static int load(struct dataplane *dataplane, const struct port *port)
{
	struct xdp_cache *cache = &dataplane->xdp_cache;
	const int result = cache->table.sets == NULL ? steer_cache_open(&cache->table) : 0;
	if (result)
		return result;
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct mappings *m = dataplane->workers[w]->mappings;
		if (m->cached == NULL)
			m->cached = cached_channels_create(
				&cache->table, (uint16_t)w, m->session_pool.size);
		if (m->cached == NULL)
			return -ENOMEM;
	}
	return steer_cache_load(&cache->table, &port->kept, &cache->programs[port->index]);
}

// Fills *exit if the port has the cache afterwards.
static int arrange_port(
	struct dataplane *dataplane, const struct port *port, struct cached_exit *exit)
{
	const unsigned place = port->index;
	const struct steer_cache_program *program = &dataplane->xdp_cache.programs[place];
	const bool is_first = dataplane->launches == 0; // later, the process may not load a program
	const bool wanted = is_wanted(dataplane, port);
	int result = wanted && is_first ? load(dataplane, port) : 0;
	if (result == 0 && program->loaded)
		result = steer_cache_switch(program, wanted);
	if (!wanted && !port->away && is_first &&
		dataplane->config->dataplane.channel_cache == CONFIG_YES)
		dataplane_say(LOG_NOTICE,
			"port %s: the channel cache is not used: it needs an af_xdp port whose "
			"driver supports XDP and copies packets",
			port->name);
	if (result || !wanted || !program->loaded)
		return result;
	*exit = (struct cached_exit){
		.ifindex = (uint32_t)port->interface_index,
		.tally = (uint8_t)place,
		.redirects = dataplane->config->dataplane.channel_cache == CONFIG_YES,
	};
	if (is_first)
		dataplane_say(LOG_NOTICE,
			"port %s: the driver lacks zero-copy, so TURN channels are relayed in the "
			"kernel by the XDP program",
			port->name);
	return 0;
}

static void set_exit(struct dataplane *dataplane, unsigned port, const struct cached_exit *exit)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct cached_channels *cached = dataplane->workers[w]->mappings->cached;
		if (cached != NULL)
			cached->exits[port] = *exit;
	}
}

static void warn(const struct port *port, int result)
{
	dataplane_say(LOG_WARNING,
		"port %s: loading the channel cache: %s; the workers relay all packets", port->name,
		strerror(-result));
}

void xdp_cache_follow(struct dataplane *dataplane, const struct port *port)
{
	struct cached_exit exit = {0};
	const int result = arrange_port(dataplane, port, &exit);
	if (result)
		warn(port, result);
	set_exit(dataplane, port->index, &exit);
}

int xdp_cache_arrange(struct dataplane *dataplane, char *error, size_t size)
{
	struct cached_exit exits[PORTS_MAX] = {0};
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		const int result = arrange_port(dataplane, port, &exits[p]);
		if (result == 0)
			continue;
		if (dataplane->config->dataplane.channel_cache == CONFIG_YES) {
			snprintf(error, size,
				"port %s: loading the channel cache: %s; set [dataplane] "
				"channel-cache = no",
				port->name, strerror(-result));
			return result;
		}
		warn(port, result);
	}
	for (unsigned p = 0; p < dataplane->port_count; p++)
		set_exit(dataplane, p, &exits[p]);
	return 0;
}

void xdp_cache_close(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < PORTS_MAX; p++)
		steer_cache_unload(&dataplane->xdp_cache.programs[p]);
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct mappings *m = dataplane->workers[w]->mappings;
		if (m != NULL) {
			cached_channels_free(m->cached);
			m->cached = NULL;
		}
	}
	steer_cache_close(&dataplane->xdp_cache.table);
}

// ---- counts ----

static struct cache_tally sum_of_programs(const struct dataplane *dataplane, uint32_t key)
{
	struct cache_tally sum = {0};
	for (unsigned p = 0; p < PORTS_MAX; p++)
		if (dataplane->xdp_cache.programs[p].loaded)
			steer_cache_tally(&dataplane->xdp_cache.programs[p], key, &sum);
	return sum;
}

uint64_t xdp_cache_event(const struct dataplane *dataplane, unsigned worker, enum stats_event event)
{
	const uint32_t to_peer = cache_tally_relayed(worker, CACHE_TO_PEER);
	const uint32_t to_client = cache_tally_relayed(worker, CACHE_TO_CLIENT);
	switch (event) {
	case EVENT_relayed_to_peer_packets:
		return sum_of_programs(dataplane, to_peer).packets;
	case EVENT_relayed_to_peer_bytes:
		return sum_of_programs(dataplane, to_peer).bytes;
	case EVENT_relayed_to_client_packets:
		return sum_of_programs(dataplane, to_client).packets;
	case EVENT_relayed_to_client_bytes:
		return sum_of_programs(dataplane, to_client).bytes;
	default:
		return 0;
	}
}

void xdp_cache_add_frames(
	const struct dataplane *dataplane, const struct port *port, struct api_port *out)
{
	const unsigned place = port->index;
	const struct steer_cache_program *program = &dataplane->xdp_cache.programs[place];
	struct cache_tally received = {0};
	if (!program->loaded)
		return;
	const struct cache_tally sent = sum_of_programs(dataplane, CACHE_TALLY_SENT + place);
	steer_cache_tally(program, CACHE_TALLY_RECEIVED, &received);
	out->rx_packets += received.packets;
	out->rx_bytes += received.bytes;
	out->tx_packets += sent.packets;
	out->tx_bytes += sent.bytes;
}
