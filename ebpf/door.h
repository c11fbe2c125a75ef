// SPDX-License-Identifier: BSD-3-Clause
// Loads the BPF programs of the slow path through the kernel (door.bpf.c), and attaches them in
// this network namespace. That path, the "door", carries datagrams that no DPDK port delivers, such
// as fragments. The main lcore calls this at the start, with CAP_BPF and CAP_NET_ADMIN.
#pragma once

#include "ebpf/door_map.h"
#include "ebpf/load.h"

struct steer_door {
	int link; // the BPF link that keeps the sk_lookup program attached
	// A socket that drops every datagram. Another process can keep this socket and `link` open
	// while the dataplane restarts. The kernel then answers clients with no "port unreachable".
	int sink;
	// A BPF socket filter for AF_PACKET ports (SO_ATTACH_BPF). It keeps these ports from
	// receiving a second copy of the slow path's datagrams.
	int one;
	struct steer_handles steering;      // the BPF maps that say which UDP ports are the relay's
	struct steer_door_workers *workers; // a mapped BPF map: which worker gets a datagram
};

#define STEER_DOOR_NONE ((struct steer_door){-1, -1, -1, STEER_HANDLES_NONE, NULL})

// Makes the kernel deliver its UDP datagrams for the relay's addresses and ports to `sockets`.
// These are bound UDP sockets: the main thread's, then one for each worker. IPv6 sockets take both
// families. Before the call, set *door to STEER_DOOR_NONE, and door->sink to a further bound UDP
// socket, which drops all datagrams. Call steer_door_close even after an error. Returns 0 or a
// negative errno. A kernel before 5.9 has no sk_lookup programs, and causes -EINVAL.
int steer_door_open(struct steer_door *door, const int *sockets, unsigned workers,
	const struct steer_config *config);
void steer_door_close(struct steer_door *door);
