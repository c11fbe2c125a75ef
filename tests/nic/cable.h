// SPDX-License-Identifier: BSD-3-Clause
// The frames of a modelled NIC. Its cable is a TAP descriptor, whose interface belongs to the test.
// A thread reads the cable, puts each frame into a receive queue, and raises that queue's
// interrupt. A bifurcated NIC has a second TAP, which is the interface of its kernel driver.
#pragma once

#include "tests/nic/keep_alive.h"
#include "tests/nic/nic.h"

#include <net/if.h>
#include <pthread.h>

enum { CABLE_QUEUES = 64, CABLE_SLOTS = 256, CABLE_FRAME_MAX = 10240, CABLE_RING = 1024 };

struct cable_queue {
	struct cable *cable;
	int interrupt;
	_Atomic uint64_t sent;   // worker: rw, others: ro
	_Atomic bool hangs;      // the NIC takes nothing out of the transmit ring
	_Atomic bool is_stopped; // the NIC drops what it would put into the receive ring
	unsigned stuck;          // packets in that ring
	struct rte_mempool *pool;
	_Atomic unsigned written; // cable thread: rw, worker: ro
	_Atomic unsigned taken;   // cable thread: ro, worker: rw
	struct cable_frame {
		uint16_t length;
		uint8_t bytes[CABLE_FRAME_MAX];
	} frames[CABLE_SLOTS];
	struct rings *rings; // rings.h; NULL: the queue holds no buffers
};

struct cable {
	int tap, kernel;             // kernel: -1 unless the NIC is bifurcated
	char interface[IF_NAMESIZE]; // of `kernel`
	pthread_mutex_t lock;        // of `nic`
	struct nic nic;
	struct keep_alive keep_alive;
	_Atomic bool started;
	_Atomic uint64_t missed;      // frames that no receive ring has taken
	uint64_t of_bmc;              // frames that a BMC has sent
	_Atomic bool held;            // the transmit queues take nothing
	bool has_hung;                // a queue hangs only once
	_Atomic bool reports_removal; // the configuration has asked for that event
	// Linux has merged both NICs (bus.h): function 0 has the queues for both cables.
	struct cable *_Atomic owner;  // of function 1: function 0, or NULL
	struct cable *_Atomic second; // of function 0: function 1, or NULL
	struct cable_queue queues[CABLE_QUEUES];
	void *handles[CABLE_QUEUES]; // the queues, as DPDK passes them to the burst functions
};

// Starts the threads, which run until the process ends. Returns 0 or a negative errno.
int cable_plug(struct cable *cable, int tap, int kernel);

// Tells if the kernel's interface of a bifurcated NIC has a link.
bool cable_has_link(const struct cable *cable);

// Moves the queue's oldest frame to an empty buffer. Returns false if no frame waits.
bool cable_take(struct cable_queue *queue, struct rte_mbuf *buffer);

// DPDK's burst functions. `handle` is one of cable.handles.
uint16_t cable_receive(void *handle, struct rte_mbuf **buffers, uint16_t most);
uint16_t cable_transmit(void *handle, struct rte_mbuf **buffers, uint16_t count);
