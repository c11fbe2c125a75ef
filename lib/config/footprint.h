// SPDX-License-Identifier: BSD-3-Clause
// Computes how much memory the dataplane (the daemon that forwards packets) needs for a
// configuration. That is the value for the key `memory` in [dataplane]. The dataplane sizes its
// pool of packet buffers by the result. `relayctl setup` and `relayctl config check` use it, too. A
// port is a DPDK network device. No I/O.
#pragma once

#include "lib/config/config.h"
#include "lib/host/architecture.h"
#include "lib/net/interface_verdict.h"

#include <stdbool.h>

// The first five constants are numbers of packet buffers, and the last two are bytes. The dataplane
// asserts that the numbers match its rings and caches.
enum {
	FOOTPRINT_XDP_QUEUE = 6400,   // for receiving and sending on one AF_XDP queue
	FOOTPRINT_OTHER_QUEUE = 2304, // for one queue of any other port
	FOOTPRINT_WORKER = 2432,      // for a worker's rings, and packets that wait for ARP or ND
	FOOTPRINT_HANDOFF = 256,      // for the ring from one worker to another
	FOOTPRINT_CACHE = 512,        // for the buffer cache of each lcore
	FOOTPRINT_BUFFER_HEAD = 128 + 2 * ARCHITECTURE_LINE, // bytes before a buffer's data area
	FOOTPRINT_PAGE = 4096,
};

struct footprint_port {
	enum config_port_type type;
	unsigned queues;
	unsigned mtu;
	bool card; // true for af_xdp on a NIC, whose driver may support zero copy
};

struct footprint {
	unsigned buffers;
	unsigned room;      // bytes of each buffer's data area, including its headroom
	bool cards;         // at least one port is af_xdp on a NIC (footprint_port.card)
	unsigned least_mib; // the least memory that works, in MiB
	// The recommended memory in MiB. It has room for three address registrations (leases) of
	// each client. If `cards` is set, it also gives each buffer a whole page, without which the
	// NIC's driver must copy each packet.
	unsigned ample_mib;
};

// Returns the input for footprint_of about the configured port with this index. `facts` describes
// the port's network interface, or is NULL if it has none.
struct footprint_port footprint_port_of(
	const struct config *config, unsigned index, const struct interface_facts *facts);

// Computes the packet buffers and memory that a configuration needs. `ports` has an element for
// each configured port.
struct footprint footprint_of(const struct config *config, const struct footprint_port *ports);

// Computes the bytes of a frame in the rings of an AF_PACKET socket.
unsigned footprint_packet_frame(unsigned mtu);
