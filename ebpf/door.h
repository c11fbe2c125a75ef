// SPDX-License-Identifier: BSD-3-Clause
// Loads the programs of the kernel's door (door.bpf.c) and puts them to work in this network
// namespace. Main lcore, at start: CAP_BPF, CAP_NET_ADMIN.
#pragma once

#include "ebpf/door_map.h"
#include "ebpf/load.h"

struct steer_door {
	int link; // holds the program in its place
	// A socket that drops everything. If another process holds it and the link, the kernel
	// sends no "port unreachable" after the dataplane has ended.
	int sink;
	// A filter for the sockets of AF_PACKET ports (SO_ATTACH_BPF), so that they do not get what
	// comes by the door.
	int one;
	struct steer_handles steering;      // for steer_relay_ports
	struct steer_door_workers *workers; // mapped
};

#define STEER_DOOR_NONE ((struct steer_door){-1, -1, -1, STEER_HANDLES_NONE, NULL})

// Has the kernel give the sockets every UDP datagram to the relay's addresses and ports that it
// would deliver itself. sockets: the main thread's, then one for each worker; all UDP and bound.
// IPv6's take both families. *door is STEER_DOOR_NONE before, but for one more such socket
// as its sink. The caller closes the door also after an error.
// Returns 0 or a negative errno: -EINVAL also from a kernel before 5.9, which knows no
// such program.
int steer_door_open(struct steer_door *door, const int *sockets, unsigned workers,
	const struct steer_config *config);
void steer_door_close(struct steer_door *door);
