// SPDX-License-Identifier: BSD-3-Clause
// See numa.h.
#include "front/numa.h"

#include "front/private.h"

enum { NO_NODE = TOPOLOGY_NODES_MAX };

static struct topology machine; // written before the other threads start

struct node {
	unsigned workers, free_cpus, threads;
};

void numa_begin(void)
{
	cpu_set_t allowed;
	if (sched_getaffinity(0, sizeof(allowed), &allowed) == 0)
		topology_read(&machine, &allowed, topology_read_line);
}

// Gives the next thread to the node that then has the fewest threads for a worker. Returns NO_NODE
// if that node is full, because more threads on the others would load their workers unevenly.
static unsigned deal_thread(struct node *nodes)
{
	unsigned best = 0;
	for (unsigned i = 1; i < TOPOLOGY_NODES_MAX; i++)
		if ((nodes[i].threads + 1) * nodes[best].workers <
			(nodes[best].threads + 1) * nodes[i].workers)
			best = i;
	if (nodes[best].threads == nodes[best].free_cpus)
		return NO_NODE;
	nodes[best].threads++;
	return best;
}

struct numa_place numa_choose(const struct topology *topology, const unsigned *worker_cpus,
	unsigned workers, unsigned number)
{
	const struct topology_cpu *cpus = topology->cpus;
	struct node nodes[TOPOLOGY_NODES_MAX] = {0};
	struct numa_place anywhere = {0};
	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++)
		if (cpus[i].allowed)
			CPU_SET(i, &anywhere.cpus);
	struct numa_place place = anywhere;
	for (unsigned w = 0; w < workers; w++) {
		if (worker_cpus[w] >= TOPOLOGY_CPUS_MAX)
			return anywhere;
		nodes[cpus[worker_cpus[w]].node].workers++;
		CPU_CLR(worker_cpus[w], &place.cpus);
	}
	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++)
		nodes[cpus[i].node].free_cpus += CPU_ISSET(i, &place.cpus) != 0;
	unsigned node = NO_NODE;
	for (unsigned thread = 0; thread <= number; thread++)
		node = deal_thread(nodes);
	if (node == NO_NODE)
		return anywhere;
	for (unsigned i = 0; i < TOPOLOGY_CPUS_MAX; i++)
		if (cpus[i].node != node)
			CPU_CLR(i, &place.cpus);
	for (unsigned w = 0; w < workers; w++)
		place.far_workers |= (uint64_t)(cpus[worker_cpus[w]].node != node) << w;
	return place;
}

void numa_bind(struct front *front)
{
	struct links *links = &front->links;
	unsigned cpus[FRONT_WORKERS_MAX] = {0};
	if (!machine.numa)
		return;
	for (unsigned w = 0; w < links->workers; w++)
		cpus[w] = links->worker[w].rings.ring[FRONT_TO_WORKER].ends->worker_cpu - 1;
	const struct numa_place place = numa_choose(&machine, cpus, links->workers, front->number);
	if (sched_setaffinity(0, sizeof(place.cpus), &place.cpus) == 0)
		links->far_workers = place.far_workers;
}
