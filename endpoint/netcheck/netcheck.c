// SPDX-License-Identifier: BSD-3-Clause
// See netcheck.h: what is asked at the beginning, and what follows from the answers.
#include "endpoint/netcheck/private.h"

#include "endpoint/io/nat64.h"

#include <errno.h>
#include <stdlib.h>

int netcheck_create(struct netcheck **out, const struct netcheck_config *config,
	const struct netcheck_output *output)
{
	*out = NULL;
	if (config->address_count == 0 || config->address_count > ENDPOINT_RELAYS_MAX)
		return -EINVAL;
	struct netcheck *netcheck = calloc(1, sizeof(*netcheck));
	if (netcheck == NULL)
		return -ENOMEM;
	netcheck->config = *config;
	netcheck->output = *output;
	*out = netcheck;
	return 0;
}

void netcheck_free(struct netcheck *netcheck)
{
	if (netcheck == NULL)
		return;
	discover_free(netcheck->discoveries[0]);
	discover_free(netcheck->discoveries[1]);
	free(netcheck);
}

const struct endpoint_transport *netcheck_relay_address(
	const struct netcheck *netcheck, unsigned family)
{
	for (size_t i = 0; i < netcheck->config.address_count; i++)
		if ((netcheck->config.relay[i].family == 6) == family)
			return &netcheck->config.relay[i];
	return NULL;
}

// ---- the beginning ----

static void send_for_discovery(void *context, unsigned socket,
	const struct endpoint_transport *destination, const uint8_t *data, size_t size)
{
	const struct discovery_way *way = context;
	const struct netcheck_packet packet = {.socket = way->socket + socket,
		.destination = *destination,
		.data = data,
		.size = size};
	way->netcheck->output.send(way->netcheck->output.context, &packet);
}

static void begin_discovery(struct netcheck *netcheck, unsigned family)
{
	struct discovery_way *way = &netcheck->ways[family];
	const struct discover_output output = {way, send_for_discovery};
	struct discover_config config = {.local_port = netcheck->config.own[family].port,
		.ports = DISCOVER_PORTS,
		.filtering = true,
		.random = netcheck->config.random,
		.random_context = netcheck->config.random_context};
	unsigned servers = 0;
	for (size_t i = 0; i < netcheck->config.address_count && servers < 2; i++)
		if ((netcheck->config.relay[i].family == 6) == family)
			config.servers[servers++] = netcheck->config.relay[i];
	*way = (struct discovery_way){netcheck, family * NETCHECK_FAMILY_SOCKETS};
	discover_create(&netcheck->discoveries[family], &config, &output);
}

// A port of its own for each, since ICMP may tell nothing else of the datagram.
static void begin_hops(struct netcheck *netcheck, const struct endpoint_transport *relay)
{
	struct endpoint_transport to = *relay;
	for (unsigned ttl = 1; ttl <= HOPS; ttl++) {
		to.port = (uint16_t)(relay->port + 1 + ttl);
		struct probe *probe = probe_add(netcheck, PROBE_HOP, NETCHECK_PROBING, &to);
		if (probe != NULL)
			probe->ttl = (uint8_t)ttl;
	}
}

static void begin_sizes(
	struct netcheck *netcheck, unsigned socket, const struct endpoint_transport *relay)
{
	// Ethernet; PPPoE; less than that by a tunnel; what is left by most; IPv6's least.
	static const uint16_t sizes[] = {1500, 1492, 1472, 1400, 1280, 1200, 1000, 576};
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		struct probe *probe = probe_add(netcheck, PROBE_SIZE, socket, relay);
		if (probe != NULL)
			probe->size = sizes[i];
	}
}

static void begin_round_trips(struct netcheck *netcheck)
{
	for (size_t i = 0; i < netcheck->config.address_count; i++) {
		unsigned family = netcheck->config.relay[i].family == 6;
		if (netcheck->config.own[family].family != 0)
			probe_add(netcheck, PROBE_ROUND_TRIP,
				family * NETCHECK_FAMILY_SOCKETS + NETCHECK_PROBING,
				&netcheck->config.relay[i]);
	}
}

static void begin(struct netcheck *netcheck)
{
	static const struct endpoint_transport well_known = {6, {0, 0x64, 0xff, 0x9b}, 0};
	netcheck->begun = true;
	netcheck->until = netcheck->now + NETCHECK_LIMIT_MS;
	begin_round_trips(netcheck); // on a narrow line, all else would be in their way
	for (unsigned family = 0; family < 2; family++) {
		const struct endpoint_transport *relay = netcheck_relay_address(netcheck, family);
		if (netcheck->config.own[family].family == 0 || relay == NULL)
			continue;
		begin_discovery(netcheck, family);
		begin_sizes(netcheck, family * NETCHECK_FAMILY_SOCKETS + NETCHECK_PROBING, relay);
		if (family == 0)
			begin_hops(netcheck, relay);
	}
	netcheck_nat64_prefix(netcheck, &well_known, 96, netcheck->now);
}

void netcheck_nat64_prefix(struct netcheck *netcheck, const struct endpoint_transport *prefix,
	uint8_t length, uint64_t now)
{
	const struct endpoint_transport *relay = netcheck_relay_address(netcheck, 0);
	netcheck->now = now;
	if (relay == NULL || netcheck->config.own[1].family == 0 || netcheck->done)
		return;
	struct endpoint_transport to = nat64_address(prefix, length, relay);
	for (unsigned i = 0; i < netcheck->count; i++)
		if (netcheck->probes[i].kind == PROBE_NAT64 &&
			transport_same(&netcheck->probes[i].destination, &to))
			return;
	struct probe *probe =
		probe_add(netcheck, PROBE_NAT64, NETCHECK_FAMILY_SOCKETS + NETCHECK_PROBING, &to);
	if (probe != NULL)
		probe->length = length;
}

// ---- what follows ----

// Each socket sends to the other's outside address, so that a NAT that filters lets one of them in.
static void begin_hairpin(struct netcheck *netcheck, unsigned family)
{
	struct behaviour behaviour;
	unsigned first = family * NETCHECK_FAMILY_SOCKETS;
	if (netcheck->hairpinned[family] || !discover_done(netcheck->discoveries[family]))
		return;
	netcheck->hairpinned[family] = true;
	discover_result(netcheck->discoveries[family], &behaviour);
	if (behaviour.mapped.family == 0 ||
		transport_same(&behaviour.mapped, &netcheck->config.own[family]))
		return;
	for (unsigned i = 0; i < netcheck->count; i++) {
		struct endpoint_transport seen = netcheck->probes[i].seen;
		if (netcheck->probes[i].kind != PROBE_ROUND_TRIP ||
			netcheck->probes[i].socket != first + NETCHECK_PROBING || seen.family == 0)
			continue;
		probe_add(netcheck, PROBE_HAIRPIN, first + NETCHECK_PROBING, &behaviour.mapped);
		probe_add(netcheck, PROBE_HAIRPIN, first + NETCHECK_MAPPING, &seen);
		return;
	}
}

static bool finished(const struct netcheck *netcheck)
{
	for (unsigned family = 0; family < 2; family++)
		if (netcheck->discoveries[family] != NULL && !netcheck->hairpinned[family])
			return false;
	for (unsigned i = 0; i < netcheck->count; i++)
		if (netcheck->probes[i].state == PROBE_PENDING)
			return false;
	return !netcheck->others.pending;
}

uint64_t netcheck_tick(struct netcheck *netcheck, uint64_t now)
{
	uint64_t next = ENDPOINT_NEVER;
	netcheck->now = now;
	if (!netcheck->begun)
		begin(netcheck);
	if (netcheck->done)
		return ENDPOINT_NEVER;
	for (unsigned family = 0; family < 2; family++) {
		if (netcheck->discoveries[family] == NULL)
			continue;
		uint64_t at = discover_tick(netcheck->discoveries[family], now);
		next = at < next ? at : next;
		begin_hairpin(netcheck, family);
	}
	hops_follow(netcheck);
	uint64_t at = probe_tick(netcheck);
	next = at < next ? at : next;
	at = others_tick(netcheck);
	next = at < next ? at : next;
	if (finished(netcheck) || now >= netcheck->until) {
		netcheck->done = true;
		return ENDPOINT_NEVER;
	}
	return next < netcheck->until ? next : netcheck->until;
}

void netcheck_receive(struct netcheck *netcheck, unsigned socket,
	const struct endpoint_transport *source, const uint8_t *data, size_t size, uint64_t now)
{
	struct stun_message message;
	unsigned family = socket / NETCHECK_FAMILY_SOCKETS;
	netcheck->now = now;
	if (socket >= NETCHECK_SOCKETS ||
		(!netcheck->done && netcheck->discoveries[family] != NULL &&
			discover_receive(netcheck->discoveries[family],
				socket % NETCHECK_FAMILY_SOCKETS, source, data, size, now)))
		return;
	if (stun_parse(data, size, &message) == 0 && message.method == STUN_BINDING)
		probe_receive(netcheck, socket, source, &message);
	else if (!netcheck->done)
		others_receive(netcheck, socket, source, data, size);
}

void netcheck_reached_by_tcp(struct netcheck *netcheck, uint8_t family)
{
	netcheck->by_tcp[family == 6] = true;
}

bool netcheck_done(const struct netcheck *netcheck)
{
	return netcheck->done;
}
