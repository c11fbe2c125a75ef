// SPDX-License-Identifier: BSD-3-Clause
// See hugepages.h.

#include "dataplane/port/hugepages.h"

#include "dataplane/port/kind.h"
#include "lib/host/architecture.h"

#include <rte_config.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

enum {
	HUGEPAGE_MIB = 2,
	DRIVER_MIB = 16, // for a driver's rings and tables
	PATH_SIZE = 128,
};

#define NODE  "/sys/devices/system/node/node%d"
#define PAGES "/hugepages/hugepages-2048kB"

// Returns -1 if the file has no number.
static long read_number(const char *path)
{
	FILE *file = fopen(path, "re");
	long number;
	if (!file)
		return -1;
	if (fscanf(file, "%ld", &number) != 1)
		number = -1;
	fclose(file);
	return number;
}

// Reads a count of hugepages of a node, or of the machine if node is -1.
static long read_pages(int node, const char *name)
{
	char path[PATH_SIZE];
	if (node >= 0)
		snprintf(path, sizeof(path), NODE PAGES "/%s", node, name);
	else
		snprintf(path, sizeof(path), "/sys/kernel/mm" PAGES "/%s", name);
	const long pages = read_number(path);
	return pages < 0 ? 0 : pages;
}

static long free_mib(int node)
{
	return read_pages(node, "free_hugepages") * HUGEPAGE_MIB;
}

// Returns the nr_hugepages that leaves `mib` free. It includes the pages of other programs.
static long pages_to_reserve(int node, long mib)
{
	return read_pages(node, "nr_hugepages") - read_pages(node, "free_hugepages") +
	       (mib + HUGEPAGE_MIB - 1) / HUGEPAGE_MIB;
}

// Returns -1 if the kernel shows no nodes.
static int node_of_cpu(unsigned cpu)
{
	for (int node = 0; node < RTE_MAX_NUMA_NODES; node++) {
		char path[PATH_SIZE];
		snprintf(path, sizeof(path), NODE "/cpu%u", node, cpu);
		if (access(path, F_OK) == 0)
			return node;
	}
	return -1;
}

// Returns a node that lacks the pages which a port needs there, or -1.
static int find_short_node(const struct config *config, int home)
{
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const struct config_port *port = &config->dataplane.ports[i];
		char path[PATH_SIZE];
		if (free_mib(home) < (port_kind_of(port)->lends_pool
						     ? (long)config->dataplane.memory
						     : DRIVER_MIB))
			return home;
		snprintf(path, sizeof(path), "/sys/bus/pci/devices/%.32s/numa_node", port->target);
		const int node = port_kind_of(port)->on_bus ? (int)read_number(path) : -1;
		if (node >= 0 && free_mib(node) < DRIVER_MIB)
			return node;
	}
	return -1;
}

int hugepages_choose(
	const struct config *config, struct eal *eal, char error[static EAL_ERROR_SIZE])
{
	const long memory = config->dataplane.memory, all = free_mib(-1);
	const bool demanded = config->dataplane.hugepages == CONFIG_YES;
	eal->node = -1;
	if (demanded && all < memory) {
		snprintf(error, EAL_ERROR_SIZE,
			"hugepages = yes, but only %ld MiB of 2 MiB pages are free and memory = "
			"%ld; reserve them with \"" ARCHITECTURE_RESERVE_HUGEPAGES
			"\", or set hugepages = "
			"auto",
			all, memory, (unsigned)pages_to_reserve(-1, memory));
		return -ENOMEM;
	}
	if (config->dataplane.hugepages == CONFIG_NO || all < memory)
		return 0;
	// Sockets gain nothing by them, and an ordinary user may be refused them.
	if (!demanded && port_kind_of(config->dataplane.ports)->by_sockets)
		return 0;
	const int home = node_of_cpu(eal->main_core);
	int lacking = find_short_node(config, home);
	eal->hugepages = demanded || lacking < 0;
	if (free_mib(home) < memory)
		lacking = home;
	else if (eal->hugepages)
		eal->node = home;
	if (lacking >= 0)
		snprintf(eal->warning, sizeof(eal->warning),
			"NUMA node %d has only %ld MiB of free hugepages, so the relay uses %s; "
			"reserve more with \"echo %ld >" NODE PAGES "/nr_hugepages\"",
			lacking, free_mib(lacking),
			eal->hugepages ? "hugepages of other nodes" : "ordinary memory",
			pages_to_reserve(lacking, memory), lacking);
	return 0;
}
