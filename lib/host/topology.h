// SPDX-License-Identifier: BSD-3-Clause
// Describes the machine's CPUs, physical cores and NUMA nodes, as sysfs shows them. Any thread may
// call these functions.
#pragma once

#include "lib/net/port_set.h"

#include <sched.h>
#include <stdint.h>

enum { TOPOLOGY_CPUS_MAX = CPU_SETSIZE, TOPOLOGY_NODES_MAX = 64 };

struct topology_cpu {
	bool online;
	bool allowed;  // by the affinity mask, which a cpuset narrows too
	bool isolated; // by the kernel parameter isolcpus
	uint8_t node;
	uint16_t core; // the lowest CPU of the same physical core
};

struct topology_node {
	bool online;
	bool has_memory;
	unsigned free_pages, used_pages;       // hugepages of 2 MiB
	uint8_t distances[TOPOLOGY_NODES_MAX]; // to each node, as in ACPI's SLIT: 10 is local
};

// The kernel's numbers of CPUs and nodes are the indexes.
struct topology {
	struct topology_cpu cpus[TOPOLOGY_CPUS_MAX];
	struct topology_node nodes[TOPOLOGY_NODES_MAX];
	bool numa; // there are several nodes
};

// Copies the first line of a file into `text`. If the file cannot be read, `text` is empty.
typedef void topology_reader(const char *path, char *text, int size);
topology_reader topology_read_line; // reads the real file

// Reads /sys/devices/system through `read`. `allowed` is the affinity mask. If files are missing,
// each CPU counts as a core of its own, on node 0.
void topology_read(struct topology *out, const cpu_set_t *allowed, topology_reader *read);
// Reads the online CPUs of the physical core that `cpu` is on.
void topology_read_siblings(topology_reader *read, unsigned cpu, struct port_set *out);
