// SPDX-License-Identifier: BSD-3-Clause
// Keeps a connection's thread and its worker on one NUMA node. Each thread binds itself to a node
// that has workers, and gives its new connections to those workers. The nodes get threads in
// proportion to their workers, until one node has a thread for each CPU without a worker. Further
// threads run anywhere and use all workers, because a far CPU is better than a shared one.
#pragma once

#include "lib/host/topology.h"

struct front;

struct numa_place {
	cpu_set_t cpus;       // on which the thread may run
	uint64_t far_workers; // a bit for each worker that gets none of its new connections
};

// Reads the machine's topology. The main thread calls it before it enters the sandbox.
void numa_begin(void);

// Returns the place of thread `number`. `worker_cpus` has the CPU of each worker. If one of them is
// not below TOPOLOGY_CPUS_MAX, the thread is not bound.
struct numa_place numa_choose(const struct topology *topology, const unsigned *worker_cpus,
	unsigned workers, unsigned number);

// Binds the calling thread, which has just got its rings, and sets front->links.far_workers.
void numa_bind(struct front *front);
