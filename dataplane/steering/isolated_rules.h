// SPDX-License-Identifier: BSD-3-Clause
// The flow rules of a port in isolated mode (rte_flow_isolate). The port receives only what a rule
// takes, and the kernel gets all else. A rule takes whole UDP datagrams to one MAC address, one
// listen address, and one aligned block of the relay's ports. See README.md. Main lcore.
#pragma once

#include <stdint.h>

struct isolated_rule;
struct node_addresses;
struct relay_ports;
struct steering_homes;

enum { ISOLATED_MACS_MAX = 8 };

struct isolated_rules {
	bool on; // the port is in isolated mode
	// The interface's own address is the first. The port sets these.
	uint8_t macs[ISOLATED_MACS_MAX][6];
	unsigned mac_count;

	uint16_t port; // DPDK's
	struct isolated_rule *rules;
	unsigned count;
	char refusal[160]; // why the last update has failed; "": it has not
};

struct isolated_wish {
	uint16_t port, queues;
	const struct node_addresses *addresses;
	const struct relay_ports *relay_ports;
	// [0] IPv4, [1] IPv6. NULL: peers' packets spread as those of clients do.
	const struct steering_homes *homes[2];
	const uint16_t *queue_of_worker;
};

// Gives a started port the rules for `wish`. Rules that it has already stay, so their packets see
// no gap. If the NIC refuses a rule, `refusal` says why, and the kernel gets some of the packets.
void isolated_rules_update(struct isolated_rules *set, const struct isolated_wish *wish);
// Removes all rules. Safe when there are none.
void isolated_rules_destroy(struct isolated_rules *set);
