// SPDX-License-Identifier: BSD-3-Clause
// Computes how much [dataplane] memory a configuration needs. The dataplane sizes its pool of
// packet buffers by it. `relayctl setup` and `relayctl config check` use it, too. No I/O.
#pragma once

#include "lib/config/config.h"
#include "lib/host/architecture.h"
#include "lib/net/interface_verdict.h"

#include <stdbool.h>

// Numbers of packet buffers, and sizes in bytes. The dataplane asserts that the numbers match its
// rings and caches.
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
	unsigned room; // bytes of each buffer's data area, including its headroom
	bool cards;    // at least one port has `card` set
	unsigned least_mib;
	// MiB that are enough for three leases for each client. If `cards` is set, it also allows a
	// whole page for each buffer. With smaller buffers, the NICs' drivers have to copy.
	unsigned ample_mib;
};

// Describes the configured port with this index. `facts` describes the port's network interface, or
// is NULL if it has none.
struct footprint_port footprint_port_of(
	const struct config *config, unsigned index, const struct interface_facts *facts);

// Computes the packet buffers and memory that a configuration needs. `ports` has an element for
// each configured port.
struct footprint footprint_of(const struct config *config, const struct footprint_port *ports);

// Computes the bytes of a frame in the rings of an AF_PACKET socket.
unsigned footprint_packet_frame(unsigned mtu);
