// SPDX-License-Identifier: BSD-3-Clause
// Loads the BPF programs of the slow path through the kernel (door.bpf.c), and attaches them in
// this network namespace. That path, the "door", carries datagrams that no DPDK port delivers, such
// as fragments. The main lcore calls this at the start, with CAP_BPF and CAP_NET_ADMIN.
#pragma once

#include "ebpf/door_map.h"
#include "ebpf/load.h"

struct steer_door {
	int link; // the BPF link that keeps the sk_lookup program attached
	// A socket that discards the clients' datagrams while the dataplane restarts, so that the
	// kernel sends no ICMP "port unreachable". The control plane keeps this socket and `link`
	// open during the restart.
	int sink;
	// A BPF filter to attach to AF_PACKET sockets (SO_ATTACH_BPF). It drops GSO packets
	// (several datagrams merged into one), because the slow path already delivers those.
	int one;
	struct steer_handles steering;      // the BPF maps that say which UDP ports are the relay's
	struct steer_door_workers *workers; // a mapped BPF map: which worker gets a datagram
};

#define STEER_DOOR_NONE ((struct steer_door){-1, -1, -1, STEER_HANDLES_NONE, NULL})

// Makes the kernel deliver UDP datagrams for the relay's addresses and ports to `sockets`. These
// are bound UDP sockets: first the main thread's, then one for each worker. An IPv6 socket also
// receives IPv4.
//
// Before the call, set *door to STEER_DOOR_NONE. Then store a separate bound UDP socket in
// door->sink.
//
// Returns 0 or a negative errno: -EINVAL on kernels before 5.9, which lack sk_lookup. Call
// steer_door_close even after an error.
int steer_door_open(struct steer_door *door, const int *sockets, unsigned workers,
	const struct steer_config *config);
void steer_door_close(struct steer_door *door);
