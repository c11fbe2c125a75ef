// SPDX-License-Identifier: BSD-3-Clause
// See mapping_world.h.
#include "perf/world/mapping_world.h"

#include "dataplane/stage/datagram.h"
#include "dataplane/stage/install.h"
#include "dataplane/table/client_index.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/relay_ports.h"
#include "lib/wire/channel_data.h"
#include "lib/wire/checksum.h"
#include "lib/wire/headers.h"
#include "lib/wire/stun.h"
#include "perf/world/carrier.h"
#include "perf/world/native_world.h"

#include <rte_cycles.h>
#include <rte_mbuf.h>

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { IFINDEX = 5, CHANNELS_USUAL = 4, LIFETIME_MS = 3600 * 1000, INSTALLS_PER_SECOND = 10000 };
enum { PAYLOAD_MAX = 1472 };

static const uint8_t own_mac[6] = {2, 0, 0, 0, 0, 1}, gateway_mac[6] = {2, 0, 0, 0, 0, 0xFE};

static void need(bool held, const char *what)
{
	if (held)
		return;
	fprintf(stderr, "mapping_world: %s\n", what);
	exit(1);
}

static struct net_address ipv4(uint32_t host_order)
{
	uint32_t wire = htonl(host_order);
	return net_address_v4((const uint8_t *)&wire);
}

static struct world_mapping parts_of(const struct mapping_world *world, unsigned worker, uint32_t i)
{
	uint32_t allocation = i / world->channels;
	// The workers take the relayed ports in turn.
	uint32_t port = allocation * world->worker_count + worker;
	struct world_mapping p = {
		.client = ipv4(0xC6120000u + (worker << 17) + (allocation & 0xFFFF)),
		.client_port = (uint16_t)(20000 + (allocation >> 16)),
		.number = i,
		.relayed_port = (uint16_t)(WORLD_RELAY_FIRST + port % WORLD_RELAY_COUNT),
		.peer = ipv4(0xC6130000u + (worker << 17) + (i & 0xFFFF)),
		.peer_port = (uint16_t)(30000 + (i >> 16)),
		.channel = world->kind == WORLD_PERMISSIONS
				   ? 0
				   : (uint16_t)(CHANNEL_NUMBER_FIRST + i % world->channels),
	};
	p.relay = ipv4(0xC0000201u + port / WORLD_RELAY_COUNT);
	p.server = world->addresses.listen[0];
	if (world->carrier != NULL) {
		p.client = carrier_host(world->carrier, CARRIER_HOSTS / 2 + port);
		p.peer = carrier_host(world->carrier, worker * world->mappings + i);
		p.server = p.relay =
			carrier_listen(world->carrier, allocation + port / WORLD_RELAY_COUNT);
	} else if (world->kind == WORLD_HAIRPINS) {
		const uint32_t other = allocation ^ (1 + i % world->channels);
		p.peer = ipv4(0xC0000201u + other / WORLD_RELAY_COUNT);
		p.peer_port = (uint16_t)(WORLD_RELAY_FIRST + other % WORLD_RELAY_COUNT);
	}
	return p;
}

static void open_route(struct mapping_world *world, uint16_t port)
{
	struct api_link_set link = {.ifindex = IFINDEX + port, .mtu = 1500, .up = true};
	struct api_route route = {.count = 1};
	struct api_neighbour neighbour = {.ifindex = link.ifindex, .address = ipv4(0xC00002FE)};
	memcpy(link.mac, own_mac, 6);
	snprintf(link.port_interface, sizeof(link.port_interface), "wire%u", port);
	route.prefix.address = ipv4(0xC6120000u + ((uint32_t)port << 17));
	route.prefix.length = 15;
	route.hops[0].ifindex = link.ifindex;
	route.hops[0].gateway = neighbour.address;
	memcpy(neighbour.mac, gateway_mac, 6);
	need(!next_hops_port(world->next_hops, port, link.port_interface) &&
			!next_hops_link_set(world->next_hops, &link) &&
			!next_hops_route_set(world->next_hops, &route) &&
			!next_hops_neighbour_set(world->next_hops, &neighbour),
		"routes refused");
}

static void install(struct mapping_world *world, struct worker *worker, uint32_t type,
	const void *payload, uint32_t size)
{
	int result = install_execute(worker, type, payload, size, world->now);
	if (result == 0)
		return;
	fprintf(stderr, "mapping_world: install %u: %s\n", type, strerror(-result));
	exit(1);
}

void world_install(struct mapping_world *world, struct worker *worker,
	const struct world_mapping *p, uint32_t number, bool is_first)
{
	uint64_t id = (uint64_t)(worker->id + 1u) << 32 | (number + 1);
	if (is_first) {
		struct api_allocation_install allocation = {
			.allocation_id = id,
			.client = {.address = p->client, .port = p->client_port},
			.server = {.address = p->server, .port = 3478},
			.lifetime_ms = LIFETIME_MS,
			.worker = worker->id,
		};
		allocation.relayed[p->relay.family == NET_IPV6] =
			(struct net_endpoint){.address = p->relay, .port = p->relayed_port};
		// The flood rule's pace, on a clock of our own.
		world->now += rte_get_tsc_hz() / INSTALLS_PER_SECOND;
		install(world, worker, API_ALLOCATION_INSTALL, &allocation, sizeof(allocation));
	}
	if (p->channel == 0) {
		struct {
			struct api_permissions_install head;
			struct net_address peer;
		} permit = {.head = {.allocation_id = id,
				    .lifetime_ms = LIFETIME_MS,
				    .worker = worker->id,
				    .count = 1},
			.peer = p->peer};
		install(world, worker, API_PERMISSIONS_INSTALL, &permit,
			sizeof(permit.head) + sizeof(permit.peer));
		return;
	}
	struct api_channel_bind bind = {
		.allocation_id = id,
		.lifetime_ms = LIFETIME_MS,
		.permission_lifetime_ms = LIFETIME_MS,
		.peer = {.address = p->peer, .port = p->peer_port},
		.worker = worker->id,
		.channel = p->channel,
	};
	install(world, worker, API_CHANNEL_BIND, &bind, sizeof(bind));
}

static struct worker *open_worker(
	struct mapping_world *world, uint16_t id, struct rte_mempool *pool)
{
	struct worker *worker = aligned_alloc(64, sizeof(*worker));
	need(worker != NULL, "no memory for a worker");
	*worker = (struct worker){
		.id = id,
		.addresses = &world->addresses,
		.mappings =
			mappings_create((world->mappings + world->channels - 1) / world->channels,
				world->mappings, -1),
		.relay_ports = world->relay_ports,
		.next_hops = world->next_hops,
		.client_index = world->client_index,
		.guard = guard_create(1, -1),
		.pool = pool,
	};
	need(worker->mappings != NULL && worker->guard != NULL,
		"the mapping tables do not fit into EAL's memory");
	for (unsigned p = 0; p < WORLD_PORTS; p++)
		worker->port_has_kernel[p] = worker->port_checksums_whole[p] = true;
	return worker;
}

void world_open(
	struct mapping_world *world, unsigned workers, uint32_t mappings, struct rte_mempool *pool)
{
	world_open_kind(world, WORLD_CHANNELS, workers, mappings, pool);
}

// Returns the fewest channels an allocation with which the relayed ports suffice.
static unsigned count_channels(const struct mapping_world *world)
{
	const unsigned ports =
		WORLD_RELAY_COUNT * (world->carrier ? carrier_listen_count(world->carrier) : 1);
	unsigned channels = CHANNELS_USUAL;
	while (channels < MAPPINGS_PEERS_USUAL &&
		(world->mappings + channels - 1) / channels * world->worker_count > ports)
		channels *= 2;
	return world->kind == WORLD_EMPTY ? 1 : channels;
}

static void fill(struct mapping_world *world, struct rte_mempool *pool)
{
	struct node_addresses *a = &world->addresses;
	const unsigned workers = world->worker_count, mappings = world->mappings;
	world->channels = count_channels(world);
	unsigned ports = (mappings + world->channels - 1) / world->channels * workers;
	unsigned listen = (ports + WORLD_RELAY_COUNT - 1) / WORLD_RELAY_COUNT;
	need(listen <= WORLD_LISTEN, "more mappings than relayed ports have channels");
	*a = (struct node_addresses){.port = 3478,
		.alternate_port = 3479,
		.channel_last = CHANNEL_NUMBER_LAST,
		.relay_first = WORLD_RELAY_FIRST,
		.relay_last = WORLD_RELAY_FIRST + WORLD_RELAY_COUNT - 1,
		.listen_count = listen};
	for (unsigned i = 0; i < listen; i++)
		a->listen[i] = ipv4(0xC0000201u + i);
	world->next_hops = next_hops_create_for(FIB_ROUTES);
	need(world->next_hops != NULL, "no memory for routes");
	if (world->carrier != NULL)
		need(carrier_open(world->carrier, a, world->next_hops),
			"the carrier's server refused");
	else
		for (uint16_t w = 0; w < workers; w++)
			open_route(world, w);
	own_addresses_index(a);
	world->relay_ports = relay_ports_create(a);
	need(world->relay_ports != NULL, "no memory for relayed ports");
	if (workers > 1) {
		world->client_index = client_index_create(workers, ports / workers, -1);
		need(world->client_index != NULL, "no memory for the index of clients");
	}
	world->now = rte_rdtsc();
	for (uint16_t w = 0; w < workers; w++) {
		world->workers[w] = open_worker(world, w, pool);
		for (uint32_t i = 0; i < mappings && world->kind != WORLD_EMPTY; i++) {
			const struct world_mapping p = parts_of(world, w, i);
			world_install(world, world->workers[w], &p, i / world->channels,
				i % world->channels == 0);
		}
	}
}

void world_open_kind(struct mapping_world *world, enum world_kind kind, unsigned workers,
	uint32_t mappings, struct rte_mempool *pool)
{
	*world =
		(struct mapping_world){.kind = kind, .worker_count = workers, .mappings = mappings};
	fill(world, pool);
}

void world_open_carrier(struct mapping_world *world, enum world_kind kind, struct carrier *carrier,
	unsigned workers, uint32_t mappings, struct rte_mempool *pool)
{
	*world = (struct mapping_world){
		.kind = kind, .worker_count = workers, .mappings = mappings, .carrier = carrier};
	fill(world, pool);
	for (unsigned w = 0; w < workers; w++)
		carrier_equip(carrier, world->workers[w]);
	// On such a server, routes have changed since any install.
	need(carrier_change_route(carrier, world->next_hops), "routes refused");
}

void world_close(struct mapping_world *world)
{
	if (world->carrier != NULL)
		carrier_close(world->carrier);
	for (unsigned w = 0; w < world->worker_count; w++) {
		mappings_free(world->workers[w]->mappings);
		guard_free(world->workers[w]->guard);
		free(world->workers[w]);
	}
	client_index_free(world->client_index);
	relay_ports_free(world->relay_ports);
	next_hops_free(world->next_hops);
	free(world->flow);
}

void world_ends(const struct mapping_world *world, unsigned worker, uint32_t i,
	struct net_endpoint *client, struct net_endpoint *peer)
{
	struct world_mapping parts = parts_of(world, worker, i);
	*client = (struct net_endpoint){.address = parts.client, .port = parts.client_port};
	*peer = (struct net_endpoint){.address = parts.peer, .port = parts.peer_port};
}

// Writes a whole Send indication, with its attributes in the order of browsers.
static unsigned send_make(
	const struct world_mapping *parts, enum world_way way, unsigned size, uint8_t *out)
{
	static const uint8_t zeros[PAYLOAD_MAX];
	const struct net_endpoint peer = {.address = parts->peer, .port = parts->peer_port};
	struct stun_builder b = stun_begin(out, PAYLOAD_MAX, STUN_SEND, STUN_INDICATION, zeros);
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	stun_add(&b, STUN_DATA_ATTRIBUTE, zeros, size);
	if (way == WORLD_SEND_FINGERPRINT)
		stun_add_fingerprint(&b);
	return (unsigned)stun_finish(&b);
}

// What stands before the application's bytes.
static unsigned header_make(const struct mapping_world *world, const struct world_mapping *parts,
	enum world_way way, unsigned size, uint8_t *out)
{
	switch (way) {
	case WORLD_CLIENT_TO_PEER:
		channel_data_write_header(out, parts->channel, (uint16_t)size);
		return CHANNEL_DATA_HEADER_LENGTH;
	case WORLD_PEER_TO_CLIENT:
		return 0;
	default:
		return native_world_header(world->native, world, parts->number, way,
			parts->client.bytes, parts->client_port, out);
	}
}

// Begins a frame with its Ethernet and IP headers. Returns the place of the UDP header.
static uint8_t *frame_begin(
	struct rte_mbuf *mbuf, bool is_tagged, const struct datagram *d, unsigned udp_length)
{
	const bool is_ipv4 = d->family == NET_IPV4;
	const unsigned tag = is_tagged ? HEADERS_VLAN_LENGTH : 0;
	const unsigned ethernet = HEADERS_ETHERNET_LENGTH + tag;
	const unsigned ip = is_ipv4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH;
	const uint16_t vlan[] = {htons(HEADERS_ETHERTYPE_VLAN), htons(CARRIER_VLAN)};
	const uint16_t type = htons(is_ipv4 ? HEADERS_ETHERTYPE_IPV4 : HEADERS_ETHERTYPE_IPV6);
	rte_pktmbuf_reset(mbuf);
	uint8_t *p = (uint8_t *)rte_pktmbuf_append(mbuf, (uint16_t)(ethernet + ip + udp_length));
	memcpy(p, own_mac, 6);
	memcpy(p + 6, gateway_mac, 6);
	memcpy(p + 12, vlan, tag);
	memcpy(p + 12 + tag, &type, 2);
	datagram_write_ip(p + ethernet, d, IPPROTO_UDP, ip + udp_length);
	return p + ethernet + ip;
}

void world_frame(const struct mapping_world *world, unsigned worker, uint32_t i, enum world_way way,
	unsigned size, struct rte_mbuf *mbuf)
{
	struct world_mapping parts = parts_of(world, worker, i);
	world_frame_of(world, &parts, way, size, mbuf);
}

void world_frame_of(const struct mapping_world *world, const struct world_mapping *parts,
	enum world_way way, unsigned size, struct rte_mbuf *mbuf)
{
	bool client = way != WORLD_PEER_TO_CLIENT;
	uint8_t header_bytes[PAYLOAD_MAX];
	const bool send = way == WORLD_SEND || way == WORLD_SEND_FINGERPRINT;
	unsigned header = send ? send_make(parts, way, size, header_bytes)
			       : header_make(world, parts, way, size, header_bytes);
	if (send)
		size = 0;
	const unsigned udp_length = HEADERS_UDP_LENGTH + header + size;
	const struct datagram d = {
		.source = client ? parts->client.bytes : parts->peer.bytes,
		.destination = client ? parts->server.bytes : parts->relay.bytes,
		.source_port = client ? parts->client_port : parts->peer_port,
		.destination_port = client ? 3478 : parts->relayed_port,
		.family = client ? parts->client.family : parts->peer.family,
		.ttl = DATAGRAM_TTL,
	};
	uint8_t *udp = frame_begin(mbuf, world->carrier != NULL, &d, udp_length);
	datagram_write_udp(udp, &d, udp_length, 0);
	memcpy(udp + HEADERS_UDP_LENGTH, header_bytes, header);
	// Whole: the payload is zeros, so the headers make it.
	memset(udp + HEADERS_UDP_LENGTH + header, 0, size);
	uint64_t pseudo = datagram_pseudo_sum(d.source, d.destination, d.family, udp_length);
	uint64_t all = pseudo + checksum_sum(udp, HEADERS_UDP_LENGTH + header);
	uint16_t sum = (uint16_t)~checksum_fold(all);
	// Once in 65536 it would look like a partial one, which takes another way.
	if (sum == checksum_fold(pseudo) && !send) {
		uint16_t one = 1;
		memcpy(udp + HEADERS_UDP_LENGTH + header, &one, 2);
		sum = (uint16_t)~checksum_fold(all + one);
	}
	datagram_write_udp(udp, &d, udp_length, sum ? sum : 0xFFFF);
}
