// SPDX-License-Identifier: BSD-3-Clause
// Decides whether datagrams to unallocated relayed ports are dropped or passed to the kernel
// ([guard] unallocated). The kernel may give such ports to other programs, or by NAT to containers.
// With `auto`, the choice depends on whether IP forwarding is on. Main lcore.
#pragma once

#include "dataplane/table/limits.h"
#include "ebpf/maps.h"

#include <stdint.h>

struct config;
struct dataplane;

struct sharing {
	int events; // netlink, readable when forwarding may have changed; -1: none
	_Atomic uint64_t *mapped[PORTS_MAX + 1]; // the owned ports of tc programs and the door
	unsigned mapped_count;
};

// Returns where datagrams to unallocated relayed ports should go now.
enum steer_unallocated sharing_wanted(const struct config *config);
// Configures the BPF programs. Call it after all are attached and before the workers start. Returns
// 0 or -errno.
[[nodiscard]] int sharing_open(struct sharing *sharing, struct dataplane *dataplane);
// Applies a change of the kernel's IP forwarding setting. Call it when `events` is readable.
void sharing_follow(const struct sharing *sharing, struct dataplane *dataplane);
// Call it after the workers have ended.
void sharing_close(struct sharing *sharing);
