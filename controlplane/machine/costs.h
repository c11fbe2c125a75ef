// SPDX-License-Identifier: BSD-3-Clause
// The measured costs by which `relayctl setup` divides the CPUs between the workers and the front.
// Only their ratios matter. Each comment names the scenario of perf/ that measures the cost.
#pragma once

// Nanoseconds of core time for a relayed packet.
enum {
	COST_WHOLE_NIC_NS = 330,  // a worker on a pci port, without the driver: `calls`
	COST_AF_XDP_NS = 3890,    // `browsers`
	COST_AF_PACKET_NS = 5410, // `browsers`
	COST_SOCKET_NS = 4880,    // `sockets`
	// Each client by TLS that the packet passes adds these:
	COST_FRONT_NS = 5000, // in relay-front, with the browsers' mix: `tls-cost`
	COST_TAP_NS = 4600,   // in a worker with a TAP: 1.5 frames, by a profile of `tcp`
};

// The clients by TLS that 100 packets pass. A fifth of the clients use TLS, and an average call has
// 1.5 clients. perf/report/sizing.py assumes the same.
enum { COST_TLS_CLIENTS = 30 };
