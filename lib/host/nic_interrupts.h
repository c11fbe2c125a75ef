// SPDX-License-Identifier: BSD-3-Clause
// Moves the interrupts of an af_xdp NIC's queues to the workers' cores, and back. The kernel runs
// the driver and the XDP program on the interrupt's CPU. On another worker's CPU, that work delays
// that worker, and each packet has to cross to another cache. Writing needs root.
#pragma once

#include "lib/host/topology.h"
#include "lib/net/interface_verdict.h"

enum {
	NIC_INTERRUPTS_MAX = 3 * INTERFACE_XDP_QUEUES_MAX, // gve has three for each queue
	NIC_INTERRUPTS_MASK_SIZE = TOPOLOGY_CPUS_MAX / 32 * sizeof("ffffffff,"),
};

// The affinities that interrupts had before they were moved.
struct nic_interrupts {
	uint32_t count;
	struct nic_affinity {
		uint32_t number;
		char mask[NIC_INTERRUPTS_MASK_SIZE]; // as in smp_affinity
	} own[NIC_INTERRUPTS_MAX];
};

// Returns the CPU for the interrupts of the worker on `cpu`: an SMT sibling that is not among the
// `busy` CPUs of the dataplane's threads, or else `cpu` itself.
[[nodiscard]] unsigned nic_interrupts_cpu(unsigned cpu, const cpu_set_t *busy);

// Gives the interrupts of queue q to cpus[q], and notes their affinities in *moved. Those of higher
// queues get their own affinities back, so `queues` = 0 restores all. Returns how many interrupts
// it has moved, or a negative errno if the kernel has refused one.
int nic_interrupts_place(const char *name, unsigned channels, const unsigned *cpus, unsigned queues,
	struct nic_interrupts *moved);
