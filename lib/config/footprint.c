// SPDX-License-Identifier: BSD-3-Clause
// See footprint.h. tests/unit/config/test_footprint.c holds these figures against what the tables
// take.
#include "lib/config/footprint.h"

#include "lib/net/interface_queues.h"

#include <stdint.h>

enum {
	MIB = 1 << 20,
	HEADROOM = 128,
	XDP_HEADROOM = 256,
	FRAME_HEADERS = 22, // Ethernet and two VLAN tags
	// Of an AF_PACKET frame, for the ring's header, a VLAN tag and alignment.
	PACKET_OVERHEAD = 128,
	FRAME_MIN = 2048,
	FRAME_STEP = 128, // Intel's cards use whole steps of a buffer only
	// ixgbe and igb use whole KiB of a buffer only, and count the CRC and two more VLAN tags.
	PCI_STEP = 1024,
	PCI_HEADERS = FRAME_HEADERS + 12,
	LINE = 64,

	// Bytes of the tables, without their indexes.
	FIXED = 11 * MIB, // next hops, DPDK's own, and buffers of the host's traffic
	WORKER = 2 * MIB + MIB / 8,
	POOL = MIB + MIB / 4, // a further pool: DPDK gives it a cache for each of 128 lcores
	MAPPING = 120,
	ALLOCATION = 136,
	SHARED_ALLOCATION = 24, // in the index of all workers' clients
	LEASE = 172,
	HANDLE = 104,
	LEASES_OF_CLIENT = 3,
	LEASES_MOST = 1 << 24,
};

static unsigned in_steps(unsigned bytes)
{
	return (bytes + FRAME_STEP - 1) / FRAME_STEP * FRAME_STEP;
}

unsigned footprint_packet_frame(unsigned mtu)
{
	unsigned frame = in_steps(mtu + PACKET_OVERHEAD);
	return frame < FRAME_MIN ? FRAME_MIN : frame;
}

struct footprint_port footprint_port_of(
	const struct config *config, unsigned index, const struct interface_facts *facts)
{
	const struct config_port *port = &config->dataplane.ports[index];
	struct footprint_port out = {.type = port->type,
		.queues = port->queues ? port->queues : config->dataplane.workers,
		.mtu = facts ? facts->mtu : 1500};
	if (port->type == CONFIG_PORT_AF_XDP) {
		out.queues = facts ? interface_queues_plan(facts, out.queues).served : 1;
		out.card = facts && interface_is_nic(facts);
		out.mtu = facts ? interface_xdp_mtu(facts) : out.mtu;
	}
	return out;
}

unsigned footprint_room(const struct footprint_port *port)
{
	// The AF_PACKET driver copies whole frames of its ring.
	if (port->type == CONFIG_PORT_AF_PACKET)
		return HEADROOM + footprint_packet_frame(port->mtu);
	if (port->type == CONFIG_PORT_PCI)
		return HEADROOM + (port->mtu + PCI_HEADERS + PCI_STEP - 1) / PCI_STEP * PCI_STEP;
	return HEADROOM + (port->type == CONFIG_PORT_AF_XDP ? XDP_HEADROOM : 0u) +
	       in_steps(port->mtu + FRAME_HEADERS);
}

bool footprint_suits_xdp(unsigned room)
{
	const struct footprint_port largest = {
		.type = CONFIG_PORT_AF_XDP, .mtu = INTERFACE_XDP_MTU_MAX};
	return room <= footprint_room(&largest);
}

// Computes the bytes of an index: a power of two of lines, of which each has 7.75 entries.
static uint64_t index_of(uint64_t entries)
{
	uint64_t lines = 2;
	while (lines * 31 / 4 < entries)
		lines *= 2;
	return lines * LINE;
}

static uint64_t tables_of(const struct config *config, unsigned leases_of_client)
{
	const uint64_t mappings = config->dataplane.mappings, workers = config->dataplane.workers,
		       allocations = config->dataplane.allocations,
		       handles = config->registration.handles;
	uint64_t leases = (uint64_t)config->registration.leases * leases_of_client;
	leases = leases < LEASES_MOST ? leases : LEASES_MOST;
	const uint64_t worker =
		WORKER + mappings * MAPPING + 3 * index_of(mappings) +
		allocations * (ALLOCATION + (workers > 1 ? SHARED_ALLOCATION : 0u)) +
		2 * index_of(allocations);
	return FIXED + index_of(config->dataplane.routes) + workers * worker + leases * LEASE +
	       handles * HANDLE + index_of(handles / 2);
}

static unsigned in_mib(uint64_t bytes)
{
	return (unsigned)((bytes + MIB - 1) / MIB);
}

unsigned footprint_worker_buffers(unsigned workers)
{
	const unsigned rings =
		workers > FOOTPRINT_HANDOFFS_MAX ? FOOTPRINT_HANDOFFS_MAX : workers - 1;
	return FOOTPRINT_WORKER + rings * FOOTPRINT_HANDOFF + FOOTPRINT_CACHE;
}

unsigned footprint_queue_buffers(enum config_port_type type)
{
	return type == CONFIG_PORT_AF_XDP ? FOOTPRINT_XDP_QUEUE : FOOTPRINT_OTHER_QUEUE;
}

struct footprint footprint_of(const struct config *config, const struct footprint_port *ports)
{
	const unsigned workers = config->dataplane.workers;
	struct footprint out = {.room = HEADROOM + FRAME_MIN,
		.buffers = workers * footprint_worker_buffers(workers)};
	unsigned xdp_queues = 0, pci_queues = 0;
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const unsigned room = footprint_room(&ports[i]);
		out.buffers += ports[i].queues * footprint_queue_buffers(ports[i].type);
		xdp_queues += ports[i].type == CONFIG_PORT_AF_XDP ? ports[i].queues : 0;
		pci_queues += ports[i].type == CONFIG_PORT_PCI ? ports[i].queues : 0;
		out.room = room > out.room ? room : out.room;
		out.cards |= ports[i].card;
	}
	if (xdp_queues == 0 && out.room == HEADROOM + FRAME_MIN)
		out.deep_buffers = pci_queues * FOOTPRINT_DEEP_RING;
	out.pool_for_each_worker = xdp_queues > FOOTPRINT_XDP_QUEUES_SHARED;
	const unsigned pools = out.pool_for_each_worker ? workers : 1;
	const uint64_t further_pools = (uint64_t)(pools - 1) * POOL;
	out.buffers += pools * FOOTPRINT_CACHE;
	// A line lies between two buffers, and the pool's ring has up to two places for each.
	const uint64_t place = 2 * sizeof(void *),
		       dense = FOOTPRINT_BUFFER_HEAD + out.room + ARCHITECTURE_LINE;
	const uint64_t roomy = out.cards && dense < FOOTPRINT_PAGE ? FOOTPRINT_PAGE : dense;
	out.least_mib =
		in_mib(tables_of(config, 1) + further_pools + out.buffers * (dense + place));
	const uint64_t ample = further_pools + (out.buffers + out.deep_buffers) * (roomy + place);
	out.ample_mib = in_mib(tables_of(config, LEASES_OF_CLIENT) + ample);
	return out;
}
