// SPDX-License-Identifier: BSD-3-Clause
// See topology.h. The kernel lists CPUs and nodes in the same format as ports.
#include "lib/host/topology.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CPUS  "/sys/devices/system/cpu/"
#define NODES "/sys/devices/system/node/"

enum {
	PATH_SIZE = 128,
	LIST_SIZE = TOPOLOGY_CPUS_MAX * sizeof("1023"), // some firmware numbers a node "0,2,4,..."
	LOCAL_DISTANCE = 10,
	REMOTE_DISTANCE = 20,
};

void topology_read_line(const char *path, char *text, int size)
{
	FILE *file = fopen(path, "re");
	if (!file || !fgets(text, size, file))
		text[0] = 0; // NOLINT(clang-analyzer-core.NullDereference): fgets has failed
	if (file)
		fclose(file);
	text[strcspn(text, "\n")] = 0;
}

static void read_list(topology_reader *read, const char *path, struct port_set *out)
{
	char text[LIST_SIZE];

	read(path, text, sizeof(text));
	memset(out, 0, sizeof(*out));
	port_set_parse(out, text);
}

void topology_read_siblings(topology_reader *read, unsigned cpu, struct port_set *out)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), CPUS "cpu%u/topology/thread_siblings_list", cpu);
	read_list(read, path, out);
}

static unsigned read_core(topology_reader *read, unsigned cpu)
{
	struct port_set siblings;
	unsigned first = 0;

	topology_read_siblings(read, cpu, &siblings);
	while (first < cpu && !port_set_has(&siblings, first))
		first++;
	return first;
}

static void read_cpus(struct topology *out, const cpu_set_t *allowed, topology_reader *read)
{
	struct port_set online, isolated;

	read_list(read, CPUS "online", &online);
	read_list(read, CPUS "isolated", &isolated);
	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++) {
		struct topology_cpu *cpu = &out->cpus[i];
		cpu->allowed = CPU_ISSET(i, allowed);
		cpu->online = cpu->allowed || port_set_has(&online, i);
		cpu->isolated = port_set_has(&isolated, i);
		cpu->core = (uint16_t)(cpu->allowed ? read_core(read, i) : i);
	}
}

static unsigned read_pages(topology_reader *read, unsigned node, const char *name)
{
	char path[PATH_SIZE], text[32];

	snprintf(path, sizeof(path), NODES "node%u/hugepages/hugepages-2048kB/%s", node, name);
	read(path, text, sizeof(text));
	return (unsigned)strtoul(text, NULL, 10);
}

// The file has one number for each online node, so a gap in the nodes' numbers has no column.
static void read_distances(struct topology *out, topology_reader *read, unsigned node)
{
	char path[PATH_SIZE], text[TOPOLOGY_NODES_MAX * sizeof("255")], *at = text;

	snprintf(path, sizeof(path), NODES "node%u/distance", node);
	read(path, text, sizeof(text));
	for (unsigned i = 0; i < TOPOLOGY_NODES_MAX; i++) {
		const unsigned long distance = out->nodes[i].online ? strtoul(at, &at, 10) : 0;
		const bool is_valid = distance > LOCAL_DISTANCE && distance <= UINT8_MAX;
		out->nodes[node].distances[i] = is_valid ? (uint8_t)distance : REMOTE_DISTANCE;
	}
	out->nodes[node].distances[node] = LOCAL_DISTANCE;
}

static void read_node(struct topology *out, topology_reader *read, unsigned number)
{
	struct topology_node *node = &out->nodes[number];
	char path[PATH_SIZE];
	struct port_set cpus;

	snprintf(path, sizeof(path), NODES "node%u/cpulist", number);
	read_list(read, path, &cpus);
	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++)
		if (port_set_has(&cpus, i))
			out->cpus[i].node = (uint8_t)number;
	const unsigned pages = read_pages(read, number, "nr_hugepages");
	node->free_pages = read_pages(read, number, "free_hugepages");
	node->used_pages = pages > node->free_pages ? pages - node->free_pages : 0;
	read_distances(out, read, number);
}

void topology_read(struct topology *out, const cpu_set_t *allowed, topology_reader *read)
{
	struct port_set online, with_memory;
	unsigned count = 0;

	memset(out, 0, sizeof(*out));
	read_cpus(out, allowed, read);
	read_list(read, NODES "online", &online);
	read_list(read, NODES "has_memory", &with_memory);
	const bool knows_memory =
		port_set_lacking(&with_memory, 0, TOPOLOGY_NODES_MAX - 1) < TOPOLOGY_NODES_MAX;
	for (unsigned i = 0; i < TOPOLOGY_NODES_MAX; i++) {
		out->nodes[i].online = port_set_has(&online, i);
		out->nodes[i].has_memory = !knows_memory || port_set_has(&with_memory, i);
		count += out->nodes[i].online;
	}
	for (unsigned i = 0; i < TOPOLOGY_NODES_MAX; i++)
		if (out->nodes[i].online)
			read_node(out, read, i);
	out->numa = count > 1;
}
