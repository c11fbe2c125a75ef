// SPDX-License-Identifier: BSD-3-Clause
// See placement.h.
#include "controlplane/machine/placement.h"

#include <limits.h>
#include <string.h>
#include <sys/param.h>

enum {
	STACK_MAX = 4, // interfaces above a NIC, such as a bridge over a VLAN over a bond
	// The parts of a CPU's cost. Each outweighs all that follow, and any distance.
	COST_SIBLING = 1024,
	COST_NO_NIC = 512,
};

#define ALL_NODES UINT64_MAX

static uint64_t bit(unsigned node)
{
	return UINT64_C(1) << node;
}

// ---- NICs ----

void placement_add_nic(struct placement *placement, struct placement_nic nic)
{
	const struct topology *topology = placement->topology;

	if (!topology->numa || nic.node < 0 || nic.node >= TOPOLOGY_NODES_MAX ||
		!topology->nodes[nic.node].online)
		nic.node = -1;
	for (unsigned i = 0; i < placement->nic_count; i++)
		if (strcmp(placement->nics[i].name, nic.name) == 0)
			return;
	if (placement->nic_count < PLACEMENT_NICS_MAX)
		placement->nics[placement->nic_count++] = nic;
}

static bool carries(const struct machine *machine, const struct machine_interface *nic,
	const struct machine_interface *interface, unsigned depth)
{
	if (nic == interface)
		return true;
	for (size_t i = 0; depth > 0 && i < machine->interface_count; i++) {
		const struct machine_interface *below = &machine->interfaces[i];
		if ((below->master == interface->facts.index ||
			    below->facts.index == interface->lower) &&
			carries(machine, nic, below, depth - 1))
			return true;
	}
	return false;
}

void placement_add_interface(struct placement *placement, const struct machine *machine,
	const struct machine_interface *interface, bool whole)
{
	bool found = false;

	for (size_t i = 0; i < machine->interface_count; i++) {
		const struct machine_interface *nic = &machine->interfaces[i];
		if (nic->numa_node < 0 || !carries(machine, nic, interface, STACK_MAX))
			continue;
		placement_add_nic(
			placement, (struct placement_nic){nic->facts.name, nic->numa_node, whole});
		found = true;
	}
	if (!found)
		placement_add_nic(
			placement, (struct placement_nic){interface->facts.name, -1, whole});
}

uint64_t placement_nic_nodes(const struct placement *placement)
{
	uint64_t nodes = 0;

	for (unsigned i = 0; i < placement->nic_count; i++)
		if (placement->nics[i].node >= 0)
			nodes |= bit((unsigned)placement->nics[i].node);
	return nodes;
}

// ---- nodes ----

static bool is_allowed_on(const struct topology_cpu *cpu, uint64_t nodes)
{
	return cpu->allowed && (nodes & bit(cpu->node));
}

static unsigned count_cpus(const struct topology *topology, uint64_t nodes)
{
	unsigned count = 0;

	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++)
		count += is_allowed_on(&topology->cpus[i], nodes);
	return count;
}

unsigned placement_count_cores(const struct placement *placement, uint64_t nodes)
{
	cpu_set_t cores;

	CPU_ZERO(&cores);
	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++)
		if (is_allowed_on(&placement->topology->cpus[i], nodes))
			CPU_SET(placement->topology->cpus[i].core, &cores);
	return (unsigned)CPU_COUNT(&cores);
}

static unsigned distance_to_nics(const struct placement *placement, unsigned node)
{
	unsigned sum = 0;

	for (unsigned i = 0; i < placement->nic_count; i++)
		if (placement->nics[i].node >= 0)
			sum += placement->topology->nodes[node].distances[placement->nics[i].node];
	return sum;
}

// Prefers a node with memory, then the one nearest to the NICs, then the one with the most cores.
// Returns 0 if the kernel shows no nodes.
static unsigned choose_buffer_node(const struct placement *placement)
{
	unsigned best = 0, best_distance = UINT_MAX, best_cores = 0;

	for (unsigned node = 0; node < TOPOLOGY_NODES_MAX; node++) {
		if (!placement->topology->nodes[node].online)
			continue;
		const unsigned cores = placement_count_cores(placement, bit(node));
		const unsigned distance = distance_to_nics(placement, node) +
					  (placement->topology->nodes[node].has_memory
							  ? 0
							  : PLACEMENT_NICS_MAX * UINT8_MAX);
		if (cores == 0 || distance > best_distance ||
			(distance == best_distance && cores <= best_cores))
			continue;
		best = node;
		best_distance = distance;
		best_cores = cores;
	}
	return best;
}

// Returns the buffer node and the NICs' nodes. A node without memory is far from any buffer.
static uint64_t preferred_nodes(const struct placement *placement, unsigned buffer_node)
{
	uint64_t nodes = placement_nic_nodes(placement);

	for (unsigned node = 0; node < TOPOLOGY_NODES_MAX; node++)
		if (!placement->topology->nodes[node].has_memory)
			nodes &= ~bit(node);
	return nodes | bit(buffer_node);
}

unsigned placement_limit(const struct placement *placement, unsigned workers)
{
	const unsigned node = choose_buffer_node(placement);
	const unsigned own = placement_count_cores(placement, bit(node));
	const uint64_t nodes =
		placement_nic_nodes(placement) ? preferred_nodes(placement, node) : ALL_NODES;

	if (own == 0)
		return workers; // the affinity mask is unknown
	// Without an SMT sibling, the main thread takes a whole core.
	const unsigned for_main = count_cpus(placement->topology, bit(node)) == own;
	const unsigned near = own - for_main;
	workers = MIN(workers, placement_count_cores(placement, nodes) - for_main);
	// The slowest worker sets the limit for all, and a worker far from the buffers is slower.
	// So a second node must add at least half as many workers again. That share is an estimate.
	if (2 * workers < 3 * near)
		workers = MIN(workers, near);
	return MAX(workers, 1);
}

// ---- CPUs ----

static bool is_taken(const struct placement *placement, unsigned cpu)
{
	for (unsigned i = 0; i < placement->core_count; i++)
		if (placement->cores[i] == cpu)
			return true;
	return false;
}

// Counts the threads from `first` to before `end` that run on the physical core of `cpu`.
static unsigned count_on_core(
	const struct placement *placement, unsigned cpu, unsigned first, unsigned end)
{
	const struct topology_cpu *cpus = placement->topology->cpus;
	unsigned count = 0;

	for (unsigned i = first; i < end; i++)
		count += cpus[placement->cores[i]].core == cpus[cpu].core;
	return count;
}

// Returns the best free CPU for the next worker. A physical core without a worker comes first, then
// a node with a NIC, then the nearest node. The main thread's core is the last of its node.
static unsigned choose_worker_cpu(const struct placement *placement)
{
	const struct topology *topology = placement->topology;
	const uint64_t preferred = preferred_nodes(placement, placement->node);
	unsigned best = 0, best_cost = UINT_MAX;

	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++) {
		const struct topology_cpu *cpu = &topology->cpus[i];
		if (!cpu->allowed || is_taken(placement, i))
			continue;
		const unsigned cost =
			COST_SIBLING * count_on_core(placement, i, 1, placement->core_count) +
			(preferred & bit(cpu->node) ? 0 : COST_NO_NIC) +
			2u * topology->nodes[placement->node].distances[cpu->node] +
			count_on_core(placement, i, 0, 1);
		if (cost < best_cost) {
			best = i;
			best_cost = cost;
		}
	}
	return best;
}

// Without `cores`, the dataplane takes the allowed CPUs in order, and starts again if they run out.
static void place_in_order(struct placement *placement, unsigned workers)
{
	for (unsigned i = 0; placement->core_count <= workers; i = (i + 1) % TOPOLOGY_CPUS_MAX)
		if (placement->topology->cpus[i].allowed)
			placement->cores[placement->core_count++] = i;
}

// Prefers a CPU with an SMT sibling, because that leaves its core to a worker.
static unsigned choose_main_cpu(const struct topology *topology, unsigned node)
{
	unsigned first = UINT_MAX;

	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++) {
		if (!is_allowed_on(&topology->cpus[i], bit(node)))
			continue;
		first = MIN(first, i);
		for (unsigned j = i + 1; j < TOPOLOGY_CPUS_MAX; j++)
			if (topology->cpus[j].allowed &&
				topology->cpus[j].core == topology->cpus[i].core)
				return i;
	}
	return first;
}

static void place_near_nics(struct placement *placement, unsigned workers)
{
	placement->node = choose_buffer_node(placement);
	placement->cores[0] = choose_main_cpu(placement->topology, placement->node);
	for (placement->core_count = 1; placement->core_count <= workers; placement->core_count++)
		placement->cores[placement->core_count] = choose_worker_cpu(placement);
}

static void summarise(struct placement *placement, enum placement_kind kind)
{
	const struct topology_cpu *cpus = placement->topology->cpus;

	placement->kind = kind;
	placement->node = cpus[placement->cores[0]].node;
	placement->far_workers = placement->sibling_workers = placement->spare_cpus = 0;
	for (unsigned i = 1; i < placement->core_count; i++) {
		placement->far_workers += cpus[placement->cores[i]].node != placement->node;
		placement->sibling_workers +=
			count_on_core(placement, placement->cores[i], 1, i) > 0;
	}
	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++)
		placement->spare_cpus += cpus[i].allowed && i != placement->cores[0] &&
					 !count_on_core(placement, i, 1, placement->core_count);
}

void placement_choose(struct placement *placement, unsigned workers)
{
	const unsigned cpus = count_cpus(placement->topology, ALL_NODES);

	if (cpus == 0)
		return;
	place_in_order(placement, workers);
	summarise(placement, cpus <= workers ? PLACEMENT_SHARED : PLACEMENT_DEFAULT);
	// A file without `cores` still starts after a virtual machine has been given fewer CPUs.
	if (cpus <= workers || (!placement->topology->numa && placement->sibling_workers == 0))
		return;
	place_near_nics(placement, workers);
	summarise(placement, PLACEMENT_CHOSEN);
}

void placement_keep(struct placement *placement, const struct config *config)
{
	memcpy(placement->cores, config->dataplane.cores, sizeof(placement->cores));
	placement->core_count = config->dataplane.core_count;
	summarise(placement, PLACEMENT_KEPT);
}
