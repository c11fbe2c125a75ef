// SPDX-License-Identifier: BSD-3-Clause
// The frames of a modelled NIC. Its cable is a TAP descriptor, whose interface belongs to the test.
// A thread reads the cable, puts each frame into a receive queue, and raises that queue's
// interrupt.
#pragma once

#include "tests/nic/nic.h"

#include <pthread.h>

enum { CABLE_QUEUES = 64, CABLE_SLOTS = 256, CABLE_FRAME_MAX = 10240 };

struct cable_queue {
	const struct nic *nic;
	int tap, interrupt;
	struct rte_mempool *pool;
	_Atomic unsigned written; // cable thread: rw, worker: ro
	_Atomic unsigned taken;   // cable thread: ro, worker: rw
	struct cable_frame {
		uint16_t length;
		uint8_t bytes[CABLE_FRAME_MAX];
	} frames[CABLE_SLOTS];
};

struct cable {
	int tap;
	pthread_mutex_t lock; // of `nic`
	struct nic nic;
	_Atomic bool started;
	struct cable_queue queues[CABLE_QUEUES];
	void *handles[CABLE_QUEUES]; // the queues, as DPDK passes them to the burst functions
};

// Starts the thread, which runs until the process ends. Returns 0 or a negative errno.
int cable_plug(struct cable *cable, int tap);

// DPDK's burst functions. `handle` is one of cable.handles.
uint16_t cable_receive(void *handle, struct rte_mbuf **buffers, uint16_t most);
uint16_t cable_transmit(void *handle, struct rte_mbuf **buffers, uint16_t count);
