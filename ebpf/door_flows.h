// SPDX-License-Identifier: BSD-3-Clause
// A BPF hash table that tells which worker's socket receives a client's UDP flow. It applies only
// to datagrams that arrive through the kernel instead of DPDK (door.h).
//
// A flow's first datagram goes to the main thread, which adds the flow to the table. Later
// datagrams go straight to the worker. The entry also records whether a NAT rule of this host has
// redirected the flow to the listen port.
//
// An entry holds a keyed hash of the addresses, not the addresses themselves. A new flow never
// evicts another, so a flood cannot disturb running calls. If a flow's bucket is full, the main
// thread keeps receiving that flow.
#pragma once

#include "ebpf/door_map.h"
#include "lib/net/address.h"

// A flow is removed after this many idle seconds. The time must exceed ICE's keepalive interval of
// 15 s. It must stay below conntrack's timeout of 30 s, after which the flow's NAT mapping may
// change.
enum { DOOR_FLOW_IDLE_S = 20 };

// Assigns the flow from `client` to `server` to a worker, unless the flow's hash bucket is full.
// `redirected` is true if the kernel's NAT has redirected the flow. Main lcore.
void door_flows_add(struct steer_door_workers *map, const struct net_endpoint *client,
	const struct net_endpoint *server, unsigned worker, bool redirected);
// Removes idle flows, and returns true if any remain. Main lcore, once a second.
bool door_flows_age(struct steer_door_workers *map);
// Clears the worker assignment of every flow. Each flow's next datagram then goes to the main
// thread, which assigns the flow again. Main lcore.
void door_flows_recall(struct steer_door_workers *map);
// Returns true if the flow from `client` to `server` is in the table and is marked as redirected by
// the kernel's NAT. Any thread may call it.
bool door_flows_redirected(struct steer_door_workers *map, const struct net_endpoint *client,
	const struct net_endpoint *server);
