// SPDX-License-Identifier: BSD-3-Clause
// Loads relayload's XDP program, and attaches it by a BPF link. So the kernel removes the program
// when the process ends, also after SIGKILL. Main thread.
#pragma once

#include "perf/relayload/sockets.h"
#include "perf/relayload/xdp_maps.h"

struct xdp_filter {
	struct bpf_object *object;
	int program, sockets, link;   // descriptors
	struct xdp_maps_ports *ports; // of each source: those of IPv4, then those of IPv6
	unsigned address_count;
	bool generic; // the driver has refused the program, and the kernel runs it
};

// Loads the program for a NIC with so many queues. Returns 0 or -errno.
int xdp_program_load(
	struct xdp_filter *filter, const struct sockets_sources sources[static 2], unsigned queues);

// Returns 0, -EBUSY if the interface has another XDP program, or another -errno.
int xdp_program_attach(struct xdp_filter *filter, unsigned interface);

// Names the AF_XDP socket of a queue. Returns 0 or -errno.
int xdp_program_add_socket(const struct xdp_filter *filter, uint32_t queue, int fd);

// Detaches and frees a program that was loaded.
void xdp_program_close(struct xdp_filter *filter);
