// SPDX-License-Identifier: BSD-3-Clause
// Decides whether the relay can use a Linux network interface through AF_XDP or AF_PACKET. "Port"
// in this file means the DPDK device that the relay opens on the interface. These functions do no
// I/O: the caller queries the kernel and passes in the results. So all programs reach the same
// verdict.
#pragma once

#include "lib/host/architecture.h"

#include <stdint.h>

enum {
	// IFNAMSIZ. Also the buffer size for the name of an interface type, such as "bond".
	INTERFACE_NAME_SIZE = 16,
	INTERFACE_DRIVER_SIZE = 32,
	INTERFACE_TEXT_SIZE = 384,
	INTERFACE_COMMAND_SIZE = 128,
	// The largest MTU for AF_XDP. A packet buffer (the frame plus the buffer's metadata and
	// headroom) must fit into one memory page.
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

// The settings and the state of a bond, from its IFLA_INFO_DATA.
struct interface_bond {
	uint8_t mode;        // BOND_MODE_* of <linux/if_bonding.h>
	uint16_t aggregator; // 802.3ad: the id of the active aggregator; 0: none
};

// The state of a bond's member, from its IFLA_INFO_SLAVE_DATA.
struct interface_member {
	bool active;         // not a backup, and not disabled by LACP
	bool link_up;        // as the bond's monitor sees it, after updelay
	uint16_t aggregator; // 802.3ad: the id of its aggregator; 0: none
};

// What the kernel reports about an interface. The caller leaves unknown facts zero or "".
struct interface_facts {
	char name[INTERFACE_NAME_SIZE];
	int index;
	bool up;
	bool carrier; // IFF_LOWER_UP
	uint32_t mtu;
	uint64_t tx_dropped; // the counter from IFLA_STATS64
	uint64_t rx_missed;  // the same: frames for which the NIC had no buffer
	uint8_t mac[6];
	// Link type (ARPHRD_* of <linux/if_arp.h>), from ifi_type or SIOCGIFHWADDR.
	uint16_t hardware;
	char kind[INTERFACE_NAME_SIZE];        // IFLA_INFO_KIND: "bond", "veth"; "" for a NIC
	char master[INTERFACE_NAME_SIZE];      // name of the master interface (IFLA_MASTER), or ""
	char master_kind[INTERFACE_NAME_SIZE]; // the master's IFLA_INFO_KIND
	char master_driver[INTERFACE_DRIVER_SIZE];
	// The bridge above the master, or "".
	char master_bridge[INTERFACE_NAME_SIZE];
	struct interface_bond bond; // of the interface if it is a bond, otherwise of its master
	struct interface_member member;
	// The current and maximum queue counts, from ETHTOOL_GCHANNELS. All are 0 if the driver
	// does not report them. The interface then counts as having one queue.
	unsigned rx_queues, tx_queues, combined_queues, combined_queues_max;
	unsigned rx_queues_max, tx_queues_max;
	unsigned rss_entries; // of the RSS indirection table; 0: the driver shows none
	// The ethtool features rx-udp-gro-forwarding and rx-gro-list; both false if GRO is off.
	// With either one, the kernel merges UDP datagrams before an AF_PACKET socket sees them.
	bool rx_udp_gro_forwarding, rx_gro_list;
	char driver[INTERFACE_DRIVER_SIZE];
	bool rx_lro, rx_gro_hw; // offload features by which the NIC merges packets
	// True for a virtio NIC whose receive offloads (packet merging or partial checksums) cannot
	// be turned off.
	bool fixed_offloads;
	// Containers or tunnels of this machine may rely on an MTU above 1500. Only relayctl and
	// the control plane find that out, so the dataplane obeys a port that the operator has
	// written.
	bool needs_jumbo;
};

// The conditions on which a NIC's driver takes an XDP program. The dataplane meets those that the
// NIC's defaults break, because an operator's command would last only until the next boot.
struct interface_xdp_rules {
	const char *driver;
	uint32_t mtu_max;
	bool lowers_mtu;  // a cloud's DHCP server sets the MTU, so the dataplane may lower it
	bool half_queues; // each channel needs a receive queue and two transmit queues
	bool no_merging;  // LRO and hardware GRO must be off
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
	// A shell command that fixes the interface's problem, or "". `text` contains it too.
	char command[INTERFACE_COMMAND_SIZE];
};

// Checks whether a port of the type `use` can work on the interface, and returns the first finding
// of its rules. The rules are ordered gravest first. `queues` is the port's configured number of
// queues, or 0.
struct interface_verdict interface_verdict(
	const struct interface_facts *facts, enum interface_use use, unsigned queues);

// Returns the rules of the interface's driver. An unknown driver has only the relay's MTU limit.
const struct interface_xdp_rules *interface_xdp_rules(const struct interface_facts *facts);
// Returns the MTU that the interface has while an af_xdp port serves it.
uint32_t interface_xdp_mtu(const struct interface_facts *facts);

// Predicts whether XDP will work once the dataplane has set the NIC up. It assumes a driver version
// that has native XDP. The prediction can be wrong, so the dataplane tries XDP anyway. Two results
// mean trouble:
//  - INTERFACE_REFUSED: the driver will refuse the XDP program.
//  - INTERFACE_WARNING: packets may bypass the XDP program.
struct interface_verdict interface_predict_xdp(const struct interface_facts *facts);

// Tells if the interface is a NIC, real or emulated.
bool interface_is_nic(const struct interface_facts *facts);

// Copies the facts about an interface's master into *facts. `above` is the master's own master, or
// NULL.
void interface_set_master(struct interface_facts *facts, const struct interface_facts *master,
	const struct interface_facts *above);
// Tells if the interface is a member of a bond.
bool interface_is_bonded(const struct interface_facts *facts);
// Tells if the interface is a member of a bond that would send by it now. Returns false in the
// modes that the relay cannot follow.
bool interface_bond_sends(const struct interface_facts *facts);

// Returns the number of receive queues, which is at least 1.
unsigned interface_receive_queues(const struct interface_facts *facts);
