// SPDX-License-Identifier: BSD-3-Clause
// Chooses the workers, the front's threads and the memory for the chosen ports; see choice.h.
#include "controlplane/machine/choice.h"

#include "controlplane/machine/costs.h"
#include "lib/net/interface_queues.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

enum {
	WORKERS_MAX = 32,
	WORKERS_PLANNED = 16,     // the most that the RSS plan steers with a table of 512 entries
	IXGBE_INTERRUPTS = 15,    // with more queues, DPDK's driver has none
	LARGE_MEMORY_MIB = 49152, // more workers need it: buffers may take 850 MiB each
	THREAD_MEMORY_MIB = 1024, // for each thread of the front, whose rings take up to 64 MiB
	SMALL_MEMORY_MIB = 1500,
	SMALL_MIB = 256, // of [dataplane] memory there
	MEMORY_STEP_MIB = 64,
};

static unsigned most_threads(const struct machine *machine, const struct proposal_wish *wish)
{
	if (!wish->kept || !wish->kept->front.enabled)
		return 0;
	if (wish->keeps_threads)
		return wish->kept->front.threads;
	return (unsigned)MIN(
		MAX(machine->memory_mib / THREAD_MEMORY_MIB, 1), CONFIG_FRONT_THREADS_MAX);
}

// If only pci ports stay, the chosen interfaces do not become ports.
static unsigned count_new_ports(const struct proposal_wish *wish, const struct choice *choice)
{
	return !wish->kept_nic_count || wish->interface_count ? choice->port_count : 0;
}

// Returns the fewest workers that carry as much as `workers` do on a whole NIC. Above 8 workers,
// the RSS plan deals 32 shares of the clients, and the worker with the most shares sets the limit.
// Above WORKERS_PLANNED, rules steer the peers' packets. They are even for a power of two.
static unsigned evenly_loaded(unsigned workers)
{
	if (workers <= 8)
		return workers;
	const unsigned shares = 32, most = (shares + workers - 1) / workers;
	return (shares + most - 1) / most;
}

// Returns a worker's nanoseconds for 100 packets on a pci port.
static unsigned whole_cost(bool has_tap)
{
	return 100 * COST_WHOLE_NIC_NS + (has_tap ? COST_TLS_CLIENTS * COST_TAP_NS : 0);
}

// Returns a worker's nanoseconds for 100 packets, on the costliest port.
static unsigned worker_cost(const struct proposal_wish *wish, const struct choice *choice)
{
	unsigned most = wish->kept_nic_count ? whole_cost(true) : 0;
	for (unsigned i = 0; i < count_new_ports(wish, choice); i++) {
		const struct chosen_port *port = &choice->ports[i];
		const unsigned cost = choice->sockets ? 100 * COST_SOCKET_NS
				      : port->whole   ? whole_cost(!port->interface->bifurcated)
				      : port->use == INTERFACE_AF_XDP ? 100 * COST_AF_XDP_NS
								      : 100 * COST_AF_PACKET_NS;
		most = MAX(most, cost);
	}
	return most ? most : 100 * COST_SOCKET_NS;
}

// Returns how many workers the queues, the memory and the front leave room for.
static unsigned count_workers(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice)
{
	unsigned queues = 1, cpus = machine->cpus > 1 ? machine->cpus - 1 : 1;
	const unsigned front_cost = COST_TLS_CLIENTS * COST_FRONT_NS;
	const unsigned all_cost = front_cost + worker_cost(wish, choice);
	const unsigned for_front = MIN((cpus * front_cost + all_cost / 2) / all_cost, cpus - 1);
	cpus -= MIN(for_front, choice->threads_max);
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct chosen_port *port = &choice->ports[i];
		// Packet sockets and UDP sockets are spread over as many workers as there are.
		unsigned has = cpus;
		if (!choice->sockets && port->whole)
			has = interface_receive_queues(&port->interface->facts);
		else if (!choice->sockets && port->use == INTERFACE_AF_XDP)
			has = interface_queues_most(&port->interface->facts);
		if (port->whole && strcmp(port->interface->facts.driver, "ixgbe") == 0 &&
			cpus > IXGBE_INTERRUPTS)
			cpus = IXGBE_INTERRUPTS;
		queues = has > queues ? has : queues;
	}
	unsigned workers = queues < cpus ? queues : cpus;
	const unsigned most =
		machine->memory_mib < LARGE_MEMORY_MIB ? WORKERS_PLANNED : WORKERS_MAX;
	return workers < most ? workers : most;
}

static void fit_workers(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	bool whole = false;
	for (unsigned i = 0; i < choice->port_count; i++)
		whole |= choice->ports[i].whole;
	choice->workers = count_workers(machine, wish, choice);
	// After rounding down, a second NUMA node may no longer be worth using.
	for (unsigned before = 0; choice->workers != before;) {
		before = choice->workers;
		const unsigned fitting = placement_limit(&choice->placement, before);
		choice->workers =
			whole || fitting > WORKERS_PLANNED ? evenly_loaded(fitting) : fitting;
		if (choice->workers != before)
			choice->uneven_workers = choice->workers < fitting ? fitting : 0;
	}
}

static void choose_workers(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	struct placement *placement = &choice->placement;
	placement->topology = &machine->topology;
	choice->workers = wish->workers ? wish->workers : 1;
	if (choice->loopback)
		return;
	for (unsigned i = 0; i < wish->kept_nic_count; i++)
		placement_add_nic(placement, wish->kept_nics[i]);
	for (unsigned i = 0; i < count_new_ports(wish, choice); i++)
		placement_add_interface(
			placement, machine, choice->ports[i].interface, choice->ports[i].whole);
	if (!wish->workers)
		fit_workers(machine, wish, choice);
	if (wish->kept && wish->kept->dataplane.core_count)
		placement_keep(placement, wish->kept);
	else
		placement_choose(placement, choice->workers);
}

// Returns the front's threads, or 0 if its default fits.
static unsigned choose_threads(const struct machine *machine, const struct choice *choice)
{
	const unsigned taken = 1 + choice->workers;
	if (choice->loopback || choice->threads_max <= 1 || machine->cpus <= taken + 1)
		return 0;
	unsigned threads = machine->cpus - taken;
	// A thread on the SMT sibling of a worker slows that worker down. The front counts on such
	// CPUs only until it has as many threads as there are workers.
	if (choice->placement.core_count)
		threads = MIN(threads, MAX(choice->placement.spare_cpus, choice->workers));
	return MIN(threads, choice->threads_max);
}

// Chooses [dataplane] memory for the ports, workers and tables. 0: out of memory.
static unsigned choose_memory(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, struct footprint *need)
{
	struct config *config = config_usual();
	if (!config)
		return 0;
	if (wish->kept) {
		config->dataplane = wish->kept->dataplane;
		config->registration = wish->kept->registration;
		config->federation = wish->kept->federation;
		config->onion = wish->kept->onion;
	}
	config->dataplane.workers = choice->workers;
	config->dataplane.port_count = choice->port_count;
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct chosen_port *chosen = &choice->ports[i];
		struct config_port *port = &config->dataplane.ports[i];
		port->type = chosen->whole                     ? CONFIG_PORT_PCI
			     : chosen->use == INTERFACE_AF_XDP ? CONFIG_PORT_AF_XDP
							       : CONFIG_PORT_AF_PACKET;
		snprintf(port->target, sizeof(port->target), "%s", chosen->interface->facts.name);
	}
	if (choice->sockets) {
		config->dataplane.port_count = 1;
		config->dataplane.ports[0] = (struct config_port){.type = CONFIG_PORT_SOCKET};
	}
	*need = machine_footprint(machine, config);
	for (unsigned i = 0; i < choice->port_count; i++)
		if (choice->ports[i].whole)
			config->dataplane.ports[i].type = CONFIG_PORT_AF_XDP;
	const unsigned fallback_mib = machine_footprint(machine, config).ample_mib;
	const bool known = machine->memory_mib != 0;
	const unsigned usual = known && machine->memory_mib < SMALL_MEMORY_MIB
				       ? SMALL_MIB
				       : config->dataplane.memory;
	config_free(config);
	unsigned mib =
		known && machine->memory_mib < need->ample_mib ? need->least_mib : need->ample_mib;
	// If memory is plenty, leave enough for pci ports to fall back to af_xdp.
	if (fallback_mib > mib && fallback_mib < machine->memory_mib / 4)
		mib = fallback_mib;
	mib = (mib + MEMORY_STEP_MIB - 1) / MEMORY_STEP_MIB * MEMORY_STEP_MIB;
	return mib > usual ? mib : usual;
}

int choice_resources(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	choice->threads_max = most_threads(machine, wish);
	choose_workers(machine, wish, choice);
	if (!wish->keeps_threads)
		choice->threads = choose_threads(machine, choice);
	choice->memory_mib = choose_memory(machine, wish, choice, &choice->need);
	return choice->memory_mib ? 0 : -ENOMEM;
}
