// SPDX-License-Identifier: BSD-3-Clause
// Chooses the CPUs of the dataplane's threads, for choice_resources.c. It does no I/O.
//
// The choice follows from three properties of the dataplane:
// - The shared tables lie on the NUMA node of the main thread, and so do the packet buffers of the
//   workers there. That is called the buffer node here.
// - Each worker serves all ports, and gets an equal share of the packets.
// - The main thread mostly sleeps, so it can run on the SMT sibling of a worker.
//
// Add the NICs first. Then placement_limit tells how many workers fit, and placement_choose or
// placement_keep gives them their CPUs.
#pragma once

#include "controlplane/machine/machine.h"
#include "lib/config/config.h"

enum { PLACEMENT_NICS_MAX = 16 };

struct placement_nic {
	const char *name; // must outlive the placement
	int node;         // -1 if it is unknown
	bool whole;       // DPDK drives the NIC
};

enum placement_kind {
	PLACEMENT_DEFAULT, // the dataplane's own choice is as good as any, so `cores` is not needed
	PLACEMENT_SHARED,  // there are fewer CPUs than threads, which `cores` cannot express
	PLACEMENT_KEPT,    // the configuration has `cores` already
	PLACEMENT_CHOSEN,
};

struct placement {
	const struct topology *topology; // the caller sets it, and zeroes the rest
	struct placement_nic nics[PLACEMENT_NICS_MAX];
	unsigned nic_count;

	// The result.
	enum placement_kind kind;
	unsigned node;                    // the buffer node
	unsigned cores[CONFIG_CORES_MAX]; // the CPU of the main thread, then that of each worker
	unsigned core_count;
	unsigned far_workers;     // workers that are not on the buffer node
	unsigned sibling_workers; // workers on a physical core that an earlier worker has
	unsigned spare_cpus;      // CPUs without a thread, on physical cores without a worker
};

// Adds one NIC. Ignores NICs beyond PLACEMENT_NICS_MAX.
void placement_add_nic(struct placement *placement, struct placement_nic nic);
// Adds the NICs that carry an interface's packets: the interface itself, or the NICs below a VLAN,
// bond or bridge.
void placement_add_interface(struct placement *placement, const struct machine *machine,
	const struct machine_interface *interface, bool whole);

// Returns the NUMA nodes of the NICs, one bit for each. Returns 0 if none is known.
uint64_t placement_nic_nodes(const struct placement *placement);
// Counts the physical cores that this process may use on `nodes`, which has one bit for each node.
unsigned placement_count_cores(const struct placement *placement, uint64_t nodes);

// Returns how many of `workers` get a physical core of their own near the NICs, but at least 1.
unsigned placement_limit(const struct placement *placement, unsigned workers);
// Fills in the result. `workers` may exceed placement_limit, and is below CONFIG_CORES_MAX.
void placement_choose(struct placement *placement, unsigned workers);
// Fills in the result for the `cores` of an existing configuration.
void placement_keep(struct placement *placement, const struct config *config);
