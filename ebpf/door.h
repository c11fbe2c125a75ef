// SPDX-License-Identifier: BSD-3-Clause
// Loads the programs of the slow path through the kernel
// (door.bpf.c), and attaches them in this network namespace. Main lcore, at start: CAP_BPF,
// CAP_NET_ADMIN.
#pragma once

#include "ebpf/door_map.h"
#include "ebpf/load.h"

struct steer_door {
	int link; // keeps the program attached
	// A socket that drops everything. If another process holds it and the link, the kernel
	// sends no "port unreachable" after the dataplane has ended.
	int sink;
	// A filter for the sockets of AF_PACKET ports (SO_ATTACH_BPF), so that they do not get a
	// second copy of the slow path's datagrams.
	int one;
	struct steer_handles steering;      // for steer_relay_ports
	struct steer_door_workers *workers; // mapped
};

#define STEER_DOOR_NONE ((struct steer_door){-1, -1, -1, STEER_HANDLES_NONE, NULL})

// Makes the kernel deliver its UDP datagrams for the relay's addresses and ports to `sockets`.
// These are bound UDP sockets: the main thread's, then one for each worker. IPv6 sockets take both
// families. Set *door to STEER_DOOR_NONE first, and door->sink to one more such socket. The caller
// closes the door also after an error. Returns 0 or a negative errno: -EINVAL also from a kernel
// before 5.9, which knows no such program.
int steer_door_open(struct steer_door *door, const int *sockets, unsigned workers,
	const struct steer_config *config);
void steer_door_close(struct steer_door *door);
