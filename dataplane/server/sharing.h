// SPDX-License-Identifier: BSD-3-Clause
// Relayed ports that no allocation has: whether datagrams to them are dropped or left to the kernel
// ([guard] unallocated). The kernel gives such ports to other programs, and its NAT to containers.
// With `auto` the dataplane follows whether the kernel forwards. Main lcore.
#pragma once

#include "dataplane/table/limits.h"
#include "ebpf/maps.h"

#include <stdint.h>

struct dataplane;

struct sharing {
	int events; // netlink, readable when forwarding may have changed; -1: none
	_Atomic uint64_t *mapped[PORTS_MAX + 1]; // the owned ports of tc programs and the door
	unsigned mapped_count;
};

// Tells the programs, after they are all in place and before the workers start. 0 or -errno.
int sharing_open(struct sharing *sharing, struct dataplane *dataplane);
// Follows a change, when `events` is readable.
void sharing_follow(const struct sharing *sharing, struct dataplane *dataplane);
// Call it after the workers have ended.
void sharing_close(struct sharing *sharing);
