// SPDX-License-Identifier: BSD-3-Clause
// A BPF table that assigns client flows to workers. It serves the slow path, on which datagrams
// come through kernel sockets (door.h). A flow's first datagram goes to the main thread. That
// thread checks whether the kernel's NAT has redirected the flow, and adds the flow to the table.
// Later datagrams go straight to the worker.
//
// An entry holds a keyed hash and no address. No flow replaces another, so a flood cannot take a
// running call off its worker. A flow whose bucket is full stays with the main thread.
#pragma once

#include "ebpf/door_map.h"
#include "lib/net/address.h"

// A flow is removed after this many idle seconds. That is longer than ICE's keepalive interval of
// 15 s. It is shorter than the 30 s after which the connection tracking forgets a flow, and may
// translate it differently.
enum { DOOR_FLOW_IDLE_S = 20 };

// Assigns the flow from `client` to `server` to a worker, unless the flow's hash bucket is full.
// `redirected` is true if the kernel's NAT has redirected the flow. Main lcore.
void door_flows_add(struct steer_door_workers *map, const struct net_endpoint *client,
	const struct net_endpoint *server, unsigned worker, bool redirected);
// Removes idle flows, and returns true if any remain. Main lcore, once a second.
bool door_flows_age(struct steer_door_workers *map);
// Sends the datagrams of all flows to the main thread again, which then adds each flow anew. Main
// lcore.
void door_flows_recall(struct steer_door_workers *map);
// Returns true if the table has the flow from `client` to `server`, and says that the kernel's NAT
// has redirected this flow. Any thread may call it.
bool door_flows_redirected(struct steer_door_workers *map, const struct net_endpoint *client,
	const struct net_endpoint *server);
