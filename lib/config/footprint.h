// SPDX-License-Identifier: BSD-3-Clause
// Computes how much memory and how many packet buffers the dataplane (the daemon that forwards
// packets) needs for a configuration. The dataplane uses this to size its buffer pool. relayctl
// uses it to choose and check the setting `memory` in [dataplane]. No I/O.
//
// In this file, a port is a DPDK network device, and a worker is a thread that forwards packets.
#pragma once

#include "lib/config/config.h"
#include "lib/host/architecture.h"
#include "lib/net/interface_verdict.h"

// Buffer counts and sizes from which the memory need is computed. Assertions in the dataplane check
// that the counts match its real rings and caches.
enum {
	FOOTPRINT_XDP_QUEUE = 6400,   // packet buffers per AF_XDP queue, for RX and TX together
	FOOTPRINT_OTHER_QUEUE = 2304, // packet buffers per queue of a port that is not AF_XDP
	FOOTPRINT_DEEP_RING = 3072,   // further buffers of a pci queue with a deep receive ring
	// Packet buffers per worker, for packets that wait for ARP or ND, or that are queued to or
	// from the main thread or the kernel.
	FOOTPRINT_WORKER = 2432,
	FOOTPRINT_HANDOFF = 256,    // packet buffers per ring from one worker to another
	FOOTPRINT_HANDOFFS_MAX = 8, // so many rings of one worker may be backed up at a time
	FOOTPRINT_CACHE = 512,      // packet buffers in each lcore's mempool cache
	FOOTPRINT_BUFFER_HEAD = 128 + 2 * ARCHITECTURE_LINE, // bytes before a buffer's data area
	FOOTPRINT_PAGE = 4096,
	// With more AF_XDP queues than this, each worker has its own pool. For each queue, the
	// kernel keeps a record of every buffer in that queue's pool.
	FOOTPRINT_XDP_QUEUES_SHARED = 4,
};

struct footprint_port {
	enum config_port_type type;
	unsigned queues;
	unsigned mtu;
	// True if the port uses AF_XDP on a NIC, and not on a software interface such as veth. A
	// NIC's driver may support zero copy.
	bool card;
};

struct footprint {
	unsigned buffers;      // the least
	unsigned deep_buffers; // further ones, for deep receive rings
	bool pool_for_each_worker;
	unsigned room; // bytes of each buffer's data area, including its headroom
	// True if at least one port uses AF_XDP on a NIC, where zero copy may be possible.
	bool cards;
	unsigned least_mib; // the least memory that works, in MiB
	// The recommended memory in MiB. It exceeds the minimum in three ways:
	//
	// - Each registered client gets three leases (records of where to reach it), not one.
	// - With AF_XDP on a NIC, each packet buffer gets a whole page, as zero copy needs.
	// - Without AF_XDP and jumbo frames, each queue of a pci port gets a deep receive ring.
	unsigned ample_mib;
};

// Returns the type, queue count and MTU of the configured port number `index`, as input for
// footprint_of. `facts` describes the port's Linux network interface. Pass NULL if the port has no
// such interface.
struct footprint_port footprint_port_of(
	const struct config *config, unsigned index, const struct interface_facts *facts);

// Computes the packet buffers and memory that a configuration needs. `ports` has an element for
// each configured port.
struct footprint footprint_of(const struct config *config, const struct footprint_port *ports);

// Return the packet buffers that one of `workers` workers may hold, and those of one queue. A pool
// also needs FOOTPRINT_CACHE buffers for the main lcore.
unsigned footprint_worker_buffers(unsigned workers);
unsigned footprint_queue_buffers(enum config_port_type type);

// Returns the bytes that a port needs in each buffer's data area, including its headroom.
unsigned footprint_room(const struct footprint_port *port);

// Tells if AF_XDP can use buffers with a data area of `room` bytes. Each must fit into a page.
bool footprint_suits_xdp(unsigned room);

// Returns the size in bytes of one packet slot (tp_frame_size) in an AF_PACKET ring with this MTU.
unsigned footprint_packet_frame(unsigned mtu);
