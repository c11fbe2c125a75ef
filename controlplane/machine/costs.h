// SPDX-License-Identifier: BSD-3-Clause
// The measured costs by which `relayctl setup` divides the CPUs between the workers and the front.
// Only their ratios matter. Each comment names the scenario of perf/ that measures the cost.
#pragma once

// Nanoseconds of core time for a relayed packet.
enum {
	COST_WHOLE_NIC_NS = 266,  // a worker on a pci port, without the driver: `calls`
	COST_AF_XDP_NS = 1730,    // `browsers`
	COST_AF_PACKET_NS = 2560, // `browsers`
	COST_SOCKET_NS = 2310,    // `sockets`, scaled to the same machine as af_packet
	// Each client by TLS that the packet passes adds these:
	COST_FRONT_NS = 3740, // in relay-front, with the browsers' mix: `tls-cost`
	COST_TAP_NS = 2950,   // in a worker with a TAP, for 1.5 frames: `tcp`
};

// The clients by TLS that 100 packets pass. A fifth of the clients use TLS, and an average call has
// 1.5 clients. perf/report/sizing.py assumes the same.
enum { COST_TLS_CLIENTS = 30 };
