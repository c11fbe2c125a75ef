// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a port (a DPDK device of the relay) can work on a network interface of the
// kernel. The caller supplies facts from the kernel, so all programs reach the same verdict. No
// I/O.
#pragma once

#include "lib/host/architecture.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	INTERFACE_NAME_SIZE = 16, // IFNAMSIZ; also the size of a link kind's name
	INTERFACE_DRIVER_SIZE = 32,
	INTERFACE_TEXT_SIZE = 384,
	INTERFACE_COMMAND_SIZE = 128,
	// The largest MTU for AF_XDP. An Ethernet frame and the headers of its packet buffer must
	// fit into one page together.
	INTERFACE_XDP_MTU_MAX = 3528 - 2 * ARCHITECTURE_LINE,
	INTERFACE_XDP_QUEUES_MAX = 64,
	// The largest MTU for AF_PACKET: a buffer's length has 16 bits.
	INTERFACE_PACKET_MTU_MAX = 65000,
};

// The dataplane's port types that use a network interface of the kernel.
enum interface_use {
	INTERFACE_AF_XDP,
	INTERFACE_AF_PACKET,
};

// What the kernel reports about an interface. The caller leaves unknown facts zero or "".
struct interface_facts {
	char name[INTERFACE_NAME_SIZE];
	int index;
	bool up;
	uint32_t mtu;
	uint64_t tx_dropped; // the counter from IFLA_STATS64
	uint8_t mac[6];
	// Link type (ARPHRD_* of <linux/if_arp.h>), from ifi_type or SIOCGIFHWADDR.
	uint16_t hardware;
	char kind[INTERFACE_NAME_SIZE];        // IFLA_INFO_KIND: "bond", "veth"; "" for a NIC
	char master[INTERFACE_NAME_SIZE];      // name of the master interface (IFLA_MASTER), or ""
	char master_kind[INTERFACE_NAME_SIZE]; // the master's IFLA_INFO_KIND
	char master_driver[INTERFACE_DRIVER_SIZE];
	// The queue counts that ETHTOOL_GCHANNELS reports now. If all are 0, the driver does not
	// report them, and there is one queue.
	unsigned rx_queues, tx_queues, combined_queues, combined_queues_max, tx_queues_max;
	// Offload features by which the kernel merges datagrams before an AF_PACKET socket sees
	// them. Both take effect only while generic-receive-offload is on, too.
	bool rx_udp_gro_forwarding, rx_gro_list;
	char driver[INTERFACE_DRIVER_SIZE];
	bool rx_lro, rx_gro_hw; // offload features by which the NIC merges packets
	// Set for virtio if the hypervisor merges packets or leaves checksums unfinished, and this
	// cannot be turned off.
	bool fixed_offloads;
};

enum interface_judgement {
	INTERFACE_FINE,
	INTERFACE_WARNING, // the port works, but not as well as it could
	INTERFACE_DOWN,    // the port will work once the interface is up and has a queue
	INTERFACE_REFUSED,
};

struct interface_verdict {
	enum interface_judgement judgement;
	char text[INTERFACE_TEXT_SIZE]; // the fault and its remedy, to print after "port NAME: "
	// The shell command from `text` that fixes the fault, or "".
	char command[INTERFACE_COMMAND_SIZE];
};

// Checks whether a port of the type `use` can work on the interface, and returns the most severe
// finding. `queues` is the port's configured number of queues, or 0 for all queues.
struct interface_verdict interface_verdict(
	const struct interface_facts *facts, enum interface_use use, unsigned queues);

// Predicts whether XDP will fail with the interface's current settings, based on the drivers'
// source code. INTERFACE_REFUSED means that the driver refuses the XDP program, unless the driver
// is too old to have native XDP. INTERFACE_WARNING means that packets may bypass the program. This
// is only a prediction, so the dataplane tries XDP in any case.
struct interface_verdict interface_predict_xdp(const struct interface_facts *facts);

// Tells if the interface is a NIC, real or emulated.
bool interface_is_nic(const struct interface_facts *facts);

// Returns the number of receive queues, which is at least 1.
unsigned interface_receive_queues(const struct interface_facts *facts);
