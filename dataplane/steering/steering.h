// SPDX-License-Identifier: BSD-3-Clause
// Which way each port brings what peers send to a relayed port to the worker that owns the mapping;
// see README.md here. Main lcore.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/steering/flow_rules.h"
#include "dataplane/steering/isolated_rules.h"
#include "dataplane/steering/ntuple.h"
#include "dataplane/steering/rss_plan.h"
#include "dataplane/table/limits.h"
#include "dataplane/table/spread_ports.h"
#include "dataplane/table/steering_audit.h"

struct config;
struct node_addresses; // table/own_addresses.h
struct relay_ports;    // table/relay_ports.h

// Of one port. [0] IPv4, [1] IPv6.
struct port_steering {
	uint8_t way[2]; // enum api_steering_way; 0: the relay has no address of the family
	bool planned;   // plan is to be configured; whether it is in force, way tells
	struct rss_plan plan;
	struct spread_ports tcp; // of a pci port; workers: ro
	struct flow_rules flows[2];
	struct ntuple_rules ntuple;
	struct isolated_rules isolated;
	struct steering_audit audit; // workers: rw
};

// How a port's NIC is told where packets go.
enum steering_means : uint8_t { STEERING_BY_DPDK, STEERING_BY_ETHTOOL, STEERING_BY_NOTHING };

// What of a port decides its way.
struct steering_port {
	uint16_t id; // DPDK's
	uint16_t queues;
	bool made, started;
	const uint16_t *queue_owner; // the worker of each queue
	enum steering_means means;
	const char *interface; // for STEERING_BY_ETHTOOL
	struct port_steering *ways;
};

// The relay, as its main lcore describes it for each of the calls below.
struct steering_relay {
	const struct config *config;
	const struct node_addresses *addresses;
	const struct relay_ports *relay_ports;
	struct steering_homes *homes; // [0] IPv4, [1] IPv6
	unsigned workers;
	unsigned port_count;
	struct steering_port ports[PORTS_MAX];
};

// Ports are made, not yet configured: which of them get a key and table of ours.
void steering_plan(const struct steering_relay *relay);
// Gives a port the plan of another one, or of its predecessor, so that the homes stay.
void steering_copy_plan(struct port_steering *to, const struct port_steering *from);
// Ports are started and every queue has its worker: sets tables and rules, and with them the homes
// of relayed ports. What a device does not do, another way does; the last one, handing packets from
// worker to worker, always works.
void steering_apply(const struct steering_relay *relay);
// Sets the table of one port that has started after the others. No worker may poll it yet. Call
// steering_range_changed afterwards, for its rules and its audit.
void steering_apply_rss(const struct steering_relay *relay, unsigned port);
// The range of relayed ports is another one: rules are made anew. Control planes should ask for the
// homes again.
void steering_range_changed(const struct steering_relay *relay);
// Updates the rules of a port in isolated mode, whose MAC addresses have changed.
void steering_update_isolated(const struct steering_relay *relay, unsigned port);
// Tells if received packets show that the port does not steer a family as it has promised.
bool steering_has_failed(const struct port_steering *steering);
// Gives up the methods of this port that have failed, and returns to plain RSS with hand-off. The
// homes stay. No worker may run, because mlx5 restarts the device for a new table.
void steering_give_up(const struct steering_relay *relay, unsigned port);
// Takes out the rules that were made for this port, except those of isolated mode.
void steering_leave(struct port_steering *steering);
